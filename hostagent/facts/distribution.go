package facts

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"volant/controller/project/compat"
	"volant/internal/py/value"
)

func distributionFacts(r *run) (*value.Dict, error) { return r.system.distribution() }

// osFamilies maps distributions to their family, ansible-core's OS_FAMILY_MAP.
var osFamilies = func() map[string]string {
	names := map[string]string{}
	for family, list := range map[string][]string{
		"RedHat": {"RedHat", "RHEL", "Fedora", "CentOS", "Scientific", "SLC", "Ascendos", "CloudLinux", "PSBM", "OracleLinux",
			"OVS", "OEL", "Amazon", "Amzn", "Virtuozzo", "XenServer", "Alibaba", "EulerOS", "openEuler", "AlmaLinux", "Rocky",
			"TencentOS", "EuroLinux", "Kylin Linux Advanced Server", "MIRACLE"},
		"Debian": {"Debian", "Ubuntu", "Raspbian", "Neon", "KDE neon", "Linux Mint", "SteamOS", "Devuan", "Kali", "Cumulus Linux",
			"Pop!_OS", "Parrot", "Pardus GNU/Linux", "Uos", "Deepin", "OSMC", "Linux Mint Debian Edition"},
		"Suse": {"SuSE", "SLES", "SLED", "openSUSE", "openSUSE Tumbleweed", "SLES_SAP", "SUSE_LINUX", "openSUSE Leap",
			"ALP-Dolomite", "SL-Micro", "openSUSE MicroOS"},
		"Archlinux": {"Archlinux", "Antergos", "Manjaro"},
		"Mandrake":  {"Mandrake", "Mandriva"},
		"Slackware": {"Slackware"}, "Altlinux": {"Altlinux"}, "SMGL": {"SMGL"}, "Gentoo": {"Gentoo", "Funtoo"},
		"Alpine": {"Alpine"}, "ClearLinux": {"Clear Linux OS", "Clear Linux Mix"},
	} {
		for _, n := range list {
			names[n] = family
		}
	}
	return names
}()

// distFile is a file that tells which distribution this is. They are tried in order. An
// empty file counts only if empty is set.
type distFile struct {
	path, name string
	empty      bool
	parse      func(d *distro, data string) (*value.Dict, bool)
}

// distFiles in ansible-core's order. A nil parse searches the file for the
// distribution's words.
var distFiles = []distFile{
	{path: "/etc/altlinux-release", name: "Altlinux"},
	{path: "/etc/oracle-release", name: "OracleLinux"},
	{path: "/etc/slackware-version", name: "Slackware", parse: parseSlackware},
	{path: "/etc/centos-release", name: "CentOS", parse: parseCentOS},
	{path: "/etc/redhat-release", name: "UnionTech", parse: parseUnionTech},
	{path: "/etc/redhat-release", name: "RedHat"},
	{path: "/etc/vmware-release", name: "VMwareESX", empty: true},
	{path: "/etc/openwrt_release", name: "OpenWrt", parse: parseOpenWrt},
	{path: "/etc/os-release", name: "Amazon", parse: parseAmazon},
	{path: "/etc/system-release", name: "Amazon", parse: parseAmazon},
	{path: "/etc/alpine-release", name: "Alpine", parse: parseAlpine},
	{path: "/etc/arch-release", name: "Archlinux", empty: true},
	{path: "/etc/os-release", name: "Archlinux", parse: parseArch},
	{path: "/etc/os-release", name: "SUSE", parse: parseSUSE},
	{path: "/etc/SuSE-release", name: "SUSE", parse: leaveToPython},
	{path: "/etc/gentoo-release", name: "Gentoo", parse: nobody},
	{path: "/etc/os-release", name: "UnionTech", parse: parseUnionTech},
	{path: "/etc/os-release", name: "Debian", parse: parseDebian},
	{path: "/etc/lsb-release", name: "Debian", parse: parseDebian},
	{path: "/etc/lsb-release", name: "Mandriva", parse: parseMandriva},
	{path: "/etc/sourcemage-release", name: "SMGL"},
	{path: "/usr/lib/os-release", name: "ClearLinux", parse: parseClear},
	{path: "/etc/coreos/update.conf", name: "Coreos", parse: nobody},
	{path: "/etc/os-release", name: "Flatcar", parse: parseFlatcar},
	{path: "/etc/os-release", name: "NA", parse: parseNA},
}

// searchWords are the words that tell a distribution in its release file.
var searchWords = map[string]string{
	"OracleLinux": "Oracle Linux", "RedHat": "Red Hat", "Altlinux": "ALT", "SMGL": "Source Mage GNU/Linux",
}

// distro is what is known of the distribution so far, while the files are tried.
type distro struct {
	run    *run
	path   string
	facts  *value.Dict
	handed string
}

// leaveToPython is for rare and old distributions: Python reads their files.
func leaveToPython(d *distro, _ string) (*value.Dict, bool) {
	d.handed = "the distribution of " + d.path + " is read by Python"
	return nil, false
}

func nobody(*distro, string) (*value.Dict, bool) { return nil, false }

func distribution(r *run) (*value.Dict, error) {
	u, err := uname()
	if err != nil {
		return nil, err
	}
	facts := value.DictOf("distribution", u.system, "distribution_release", u.release, "distribution_version", u.version)
	if err := guess(r, facts); err != nil {
		return nil, err
	}
	d := &distro{run: r, facts: facts}
	for _, f := range distFiles {
		info, err := os.Stat(f.path)
		if err != nil || !info.Mode().IsRegular() || info.Size() == 0 && !f.empty {
			continue
		}
		if f.empty {
			facts.Update(value.DictOf("distribution", f.name, "distribution_file_path", f.path, "distribution_file_variety", f.name))
			break
		}
		d.path = f.path
		data := strings.Trim(read(f.path, ""), `\'"`)
		var got *value.Dict
		ok := false
		if f.parse == nil {
			got, ok = bySearch(f.name, data), true
		} else {
			got, ok = f.parse(d, data)
		}
		if d.handed != "" {
			if err := r.incomplete("distribution", &HandBack{Reason: d.handed}); err != nil {
				return nil, err
			}
			break
		}
		if ok {
			facts.Update(value.DictOf("distribution", f.name, "distribution_file_path", f.path,
				"distribution_file_variety", f.name, "distribution_file_parsed", true))
			facts.Update(got)
			break
		}
	}
	name, _ := facts.Str("distribution")
	family := osFamilies[name]
	if name == "Univention Corporate Server" && r.host.Core.Has(compat.DistributionNames) {
		family = "Debian"
	}
	if name == "UnionTech" && r.host.Core.Has(compat.DistributionCPEName) {
		family = "RedHat"
	}
	if family == "" {
		family = name
	}
	facts.Set("os_family", family)
	if r.host.Core.Has(compat.DistributionCPEName) {
		rel, err := osRelease()
		if err != nil {
			return nil, err
		}
		facts.Set("distribution_cpe_name", nil)
		if cpe := rel["cpe_name"]; cpe != "" {
			facts.Set("distribution_cpe_name", cpe)
		}
	}
	return facts, nil
}

func bySearch(name, data string) *value.Dict {
	if words := searchWords[name]; strings.Contains(data, words) {
		return value.DictOf("distribution", name, "distribution_file_search_string", words)
	}
	first := ""
	if f := strings.Fields(data); len(f) > 0 {
		first = f[0]
	}
	return value.DictOf("distribution", first)
}

// find returns the first group of pattern in data.
func find(pattern, data string) (string, bool) {
	m := regexp.MustCompile(pattern).FindStringSubmatch(data)
	if m == nil {
		return "", false
	}
	return m[1], true
}

func parseCentOS(_ *distro, data string) (*value.Dict, bool) {
	switch {
	case strings.Contains(data, "CentOS Stream"):
		return value.DictOf("distribution_release", "Stream"), true
	case strings.Contains(data, "TencentOS Server"):
		return value.DictOf("distribution", "TencentOS"), true
	}
	return nil, false
}

// parseUnionTech leaves UnionTech OS Server to Python.
func parseUnionTech(d *distro, data string) (*value.Dict, bool) {
	if d.run.host.Core.Has(compat.DistributionCPEName) && (strings.Contains(data, "OS Server release") || strings.Contains(data, "platform:uel")) {
		return leaveToPython(d, data)
	}
	return nil, false
}

func parseAmazon(d *distro, data string) (*value.Dict, bool) {
	if !strings.Contains(data, "Amazon") {
		return nil, false
	}
	out := value.DictOf("distribution", "Amazon")
	if d.path == "/etc/os-release" {
		if v, ok := find(`VERSION_ID="(.*)"`, data); ok {
			major, minor, has := strings.Cut(v, ".")
			if !has {
				minor = "NA"
			}
			out.Update(value.DictOf("distribution_version", v, "distribution_major_version", major, "distribution_minor_version", minor))
		}
		return out, true
	}
	version := "NA"
	for _, w := range strings.Fields(data) {
		if strings.Trim(w, "0123456789") == "" {
			version = w
			break
		}
	}
	out.Set("distribution_version", version)
	return out, true
}

func parseSlackware(_ *distro, data string) (*value.Dict, bool) {
	out := value.NewDict(1)
	if v, ok := find(`(\w+\.\w+\+?)`, data); ok {
		out.Set("distribution_version", v)
	}
	return out, strings.Contains(data, "Slackware")
}

func parseOpenWrt(_ *distro, data string) (*value.Dict, bool) {
	out := value.NewDict(2)
	if v, ok := find(`DISTRIB_RELEASE="(.*)"`, data); ok {
		out.Set("distribution_version", v)
	}
	if v, ok := find(`DISTRIB_CODENAME="(.*)"`, data); ok {
		out.Set("distribution_release", v)
	}
	return out, strings.Contains(data, "OpenWrt")
}

func parseAlpine(_ *distro, data string) (*value.Dict, bool) {
	return value.DictOf("distribution", "Alpine", "distribution_version", data), true
}

func parseArch(_ *distro, data string) (*value.Dict, bool) {
	if strings.Contains(data, "Arch Linux") {
		return value.DictOf("distribution", "Archlinux"), true
	}
	return nil, false
}

func parseSUSE(_ *distro, data string) (*value.Dict, bool) {
	low := strings.ToLower(data)
	if !strings.Contains(low, "suse") {
		return nil, false
	}
	out := value.NewDict(4)
	for _, line := range strings.Split(data, "\n") {
		if v, ok := find(`^NAME=(.*)`, line); ok {
			out.Set("distribution", strings.Trim(v, `"`))
		}
		if v, ok := find(`^VERSION_ID="?([0-9]+\.?[0-9]*)"?`, line); ok {
			major, _, _ := strings.Cut(v, ".")
			out.Set("distribution_version", v)
			out.Set("distribution_major_version", major)
		}
		minor, ok := find(`^VERSION_ID="?[0-9]+\.?([0-9]*)"?`, line)
		switch {
		case strings.Contains(low, "open"):
			if ok {
				out.Set("distribution_release", minor)
			}
		case strings.Contains(low, "enterprise") && ok:
			if minor == "" {
				minor = "0"
			}
			out.Set("distribution_release", minor)
		}
	}
	if variant, ok := find(`(?m)^VARIANT_ID="?([^"\n]*)"?`, data); ok {
		switch variant {
		case "server-sap", "sles-sap":
			out.Set("distribution", "SLES_SAP")
		case "transactional":
			out.Set("distribution", "SL-Micro")
		}
	} else if target, err := filepath.EvalSymlinks("/etc/products.d/baseproduct"); err == nil {
		switch {
		case strings.HasSuffix(target, "SLES_SAP.prod"):
			out.Set("distribution", "SLES_SAP")
		case strings.HasSuffix(target, "SL-Micro.prod"):
			out.Set("distribution", "SL-Micro")
		}
	}
	return out, true
}

// parseDebian reads the files of Debian and of distributions that are based on it.
func parseDebian(_ *distro, data string) (*value.Dict, bool) {
	out := value.NewDict(4)
	has := func(words ...string) bool {
		for _, w := range words {
			if strings.Contains(data, w) {
				return true
			}
		}
		return false
	}
	set := func(fact, pattern string) string {
		v, ok := find(pattern, data)
		if ok {
			out.Set(fact, v)
		}
		return v
	}
	major := func(v string) {
		if v != "" {
			m, _, _ := strings.Cut(v, ".")
			out.Set("distribution_major_version", m)
		}
	}
	switch {
	case has("Debian", "Raspbian"):
		out.Set("distribution", "Debian")
		set("distribution_release", `PRETTY_NAME=[^(]+ \(?([^)]+?)\)`)
		for _, line := range lines("/etc/debian_version") {
			if minor, ok := find(`\d+\.(\d+)`, line); ok {
				out.Set("distribution_minor_version", minor)
			}
		}
	case has("Ubuntu"):
		out.Set("distribution", "Ubuntu")
	case has("SteamOS"):
		out.Set("distribution", "SteamOS")
	case has("Kali", "Parrot"):
		name := "Parrot"
		if has("Kali") {
			name = "Kali"
		}
		out.Set("distribution", name)
		set("distribution_release", `DISTRIB_RELEASE=(.*)`)
	case has("Devuan"):
		out.Set("distribution", "Devuan")
		set("distribution_release", `PRETTY_NAME="?[^("]+ \(?([^) "]+)\)?`)
		if v := set("distribution_version", `VERSION_ID="(.*)"`); v != "" {
			out.Set("distribution_major_version", v)
		}
	case has("Cumulus"):
		out.Set("distribution", "Cumulus Linux")
		major(set("distribution_version", `VERSION_ID=(.*)`))
		set("distribution_release", `VERSION="(.*)"`)
	case has("Mint"):
		out.Set("distribution", "Linux Mint")
		major(set("distribution_version", `VERSION_ID="(.*)"`))
	case has("UOS", "Uos", "uos"), has("Deepin", "deepin"):
		out.Set("distribution", "Deepin")
		if has("UOS", "Uos", "uos") {
			out.Set("distribution", "Uos")
		}
		set("distribution_release", `VERSION_CODENAME="?([^"]+)"?`)
		major(set("distribution_version", `VERSION_ID="(.*)"`))
	case has("LMDE"):
		out.Set("distribution", "Linux Mint Debian Edition")
	default:
		return nil, false
	}
	return out, true
}

func parseMandriva(_ *distro, data string) (*value.Dict, bool) {
	if !strings.Contains(data, "Mandriva") {
		return nil, false
	}
	out := value.DictOf("distribution", "Mandriva")
	if v, ok := find(`DISTRIB_RELEASE="(.*)"`, data); ok {
		out.Set("distribution_version", v)
	}
	if v, ok := find(`DISTRIB_CODENAME="(.*)"`, data); ok {
		out.Set("distribution_release", v)
	}
	return out, true
}

func parseClear(d *distro, data string) (*value.Dict, bool) {
	out := value.NewDict(4)
	if name, ok := find(`NAME="(.*)"`, data); ok {
		if !strings.Contains(name, "Clear Linux") {
			return nil, false
		}
		out.Set("distribution", name)
	} else if d.run.host.Core.Has(compat.DistributionNames) {
		return nil, false
	}
	if v, ok := find(`VERSION_ID=(.*)`, data); ok {
		out.Set("distribution_major_version", v)
		out.Set("distribution_version", v)
	}
	if v, ok := find(`ID=(.*)`, data); ok {
		out.Set("distribution_release", v)
	}
	return out, true
}

func parseFlatcar(_ *distro, data string) (*value.Dict, bool) {
	if rel, err := osRelease(); err != nil || rel["id"] != "flatcar" {
		return nil, false
	}
	out := value.NewDict(2)
	if v, ok := find(`VERSION=(.*)`, data); ok {
		v = strings.Trim(v, `"`)
		major, _, _ := strings.Cut(v, ".")
		out.Set("distribution_major_version", major)
		out.Set("distribution_version", v)
	}
	return out, true
}

func parseNA(d *distro, data string) (*value.Dict, bool) {
	out := value.NewDict(2)
	quotes := `"`
	if d.run.host.Core.Has(compat.DistributionNames) {
		quotes = `\'"`
	}
	for _, line := range strings.Split(data, "\n") {
		if v, ok := find(`^NAME=(.*)`, line); ok {
			out.Set("distribution", strings.Trim(v, quotes))
		}
		if v, ok := find(`^VERSION=(.*)`, line); ok {
			if have, _ := d.facts.Str("distribution_version"); have == "NA" {
				out.Set("distribution_version", strings.Trim(v, quotes))
			}
		}
	}
	return out, true
}
