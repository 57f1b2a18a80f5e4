package facts

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"volant/hostagent/proc"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// The ids that Python's distro library replaces, by source.
var (
	osReleaseIDs = map[string]string{"ol": "oracle", "opensuse-leap": "opensuse"}
	lsbIDs       = map[string]string{
		"enterpriseenterpriseas": "oracle", "enterpriseenterpriseserver": "oracle",
		"redhatenterpriseworkstation": "rhel", "redhatenterpriseserver": "rhel", "redhatenterprisecomputenode": "rhel",
	}
	releaseFileIDs = map[string]string{"redhat": "rhel"}
)

// codeName is a code name in a version such as "12 (bookworm)".
var codeName = lazyregexp.New(`\((\D+)\)|,\s*(\D+)`)

// identity has the sources of Python's distro library, best first. The last two are read on demand.
type identity struct {
	os   map[string]string
	lsb  func() map[string]string
	file func() release
}

// guess sets the name, version and code name of the distribution, before its own files refine them.
func guess(r *run, facts *value.Dict) error {
	rel, err := osRelease()
	if err != nil {
		return err
	}
	s := identity{os: rel, lsb: sync.OnceValue(r.lsbFields), file: sync.OnceValue(func() release { return firstReleaseFile("/etc") })}
	id := s.id()
	name := map[string]string{"amzn": "Amazon", "rhel": "Redhat", "": "OtherLinux"}[id]
	if name == "" {
		name = strings.ToUpper(id[:1]) + id[1:]
	}
	version := s.version(id)
	major, _, _ := strings.Cut(version, ".")
	facts.Update(value.DictOf("distribution", name, "distribution_version", cmp.Or(version, "NA"),
		"distribution_release", s.codeName(id), "distribution_major_version", cmp.Or(major, "NA")))
	return nil
}

func (s identity) id() string {
	normal := func(id string, aliases map[string]string) string {
		id = strings.ReplaceAll(strings.ToLower(id), " ", "_")
		return cmp.Or(aliases[id], id)
	}
	if id := s.os["id"]; id != "" {
		return normal(id, osReleaseIDs)
	}
	if id := s.lsb()["distributor_id"]; id != "" {
		return normal(id, lsbIDs)
	}
	return normal(s.file().id, releaseFileIDs)
}

// version is the first one that a source has. For CentOS and Debian it is the most precise one.
func (s identity) version(id string) string {
	precise := id == "centos" || id == "debian"
	version := s.os["version_id"]
	if version != "" && !precise {
		return version
	}
	others := []string{s.lsb()["release"], s.file().version, parseRelease(s.os["pretty_name"]).version, parseRelease(s.lsb()["description"]).version}
	if id == "debian" || slices.Contains(strings.Fields(s.os["id_like"]), "debian") {
		first, _, _ := strings.Cut(readAll("/etc/debian_version"), "\n")
		others = append(others, strings.TrimRight(first, " \t\r"))
	}
	for _, v := range others {
		if version == "" || precise && strings.Count(v, ".") > strings.Count(version, ".") {
			version = v
		}
	}
	if parts := strings.Split(version, "."); id == "centos" && len(parts) > 2 {
		return parts[0] + "." + parts[1]
	}
	return version
}

// codeName may be empty, if os-release says so.
func (s identity) codeName(id string) string {
	for _, key := range []string{"version_codename", "ubuntu_codename"} {
		if name, ok := s.os[key]; ok {
			return name
		}
	}
	if id == "ubuntu" {
		if name, ok := s.lsb()["codename"]; ok {
			return name
		}
	}
	if m := codeName.FindStringSubmatch(s.os["version"]); m != nil {
		return m[1] + m[2]
	}
	if name, ok := s.os["codename"]; ok {
		return cmp.Or(name, "NA")
	}
	return cmp.Or(s.lsb()["codename"], s.file().codeName, "NA")
}

// lsbFields is the output of lsb_release by label. The distro library looks for the program on PATH only.
func (r *run) lsbFields() map[string]string {
	if _, err := proc.Find("lsb_release", cmp.Or(r.getenv("PATH"), "/bin:/usr/bin")); err != nil {
		return nil
	}
	fields := map[string]string{}
	for line := range strings.Lines(r.system.lsb()) {
		if k, v, ok := strings.Cut(line, ":"); ok {
			fields[strings.ToLower(strings.ReplaceAll(k, " ", "_"))] = strings.TrimSpace(v)
		}
	}
	return fields
}

var (
	releaseFile = lazyregexp.New(`^(\w+)[-_](?:release|version)$`)
	// releaseLine matches a reversed line such as "openEuler release 22.03 (LTS-SP4)".
	releaseLine = lazyregexp.New(`^(?:[^)]*\)(.*)\()? *(?:STL )?([\d.+\-a-z]*\d) *(?:esaeler *)?(.+)`)
)

// otherReleaseFiles are named like release files but are not.
var otherReleaseFiles = []string{
	"debian_version", "lsb-release", "oem-release", "os-release", "system-release", "plesk-release",
	"iredmail-release", "board-release", "ec2_version",
}

// release is the content of a file such as /etc/centos-release.
type release struct{ id, name, version, codeName string }

func parseRelease(line string) release {
	line = strings.TrimSpace(line)
	m := releaseLine.FindStringSubmatch(reversed(line))
	if m == nil {
		return release{name: line}
	}
	return release{name: reversed(m[3]), version: reversed(m[2]), codeName: reversed(m[1])}
}

// firstReleaseFile reads the first release file of a directory that is not empty.
func firstReleaseFile(dir string) release {
	entries, _ := os.ReadDir(dir) // sorted
	for _, e := range entries {
		m := releaseFile.FindStringSubmatch(e.Name())
		if m == nil || slices.Contains(otherReleaseFiles, e.Name()) {
			continue
		}
		path := filepath.Join(dir, e.Name())
		if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() {
			continue
		}
		for line := range strings.Lines(readAll(path)) {
			rel := parseRelease(line)
			rel.id = m[1]
			if strings.Contains(strings.ToLower(rel.name), "cloudlinux") {
				rel.id = "cloudlinux"
			}
			return rel
		}
	}
	return release{}
}

func reversed(s string) string {
	r := []rune(s)
	slices.Reverse(r)
	return string(r)
}
