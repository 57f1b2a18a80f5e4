package system

import (
	"context"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
)

// Package has the relations of an installed package.
type Package struct {
	RPM   bool
	Paths []string // of its files and directories
	// Since is when its installation began, or zero.
	Since time.Time
	// Conffiles are those of Paths that remain when it is removed.
	Conffiles map[string]bool
	// Depends are the packages that it needs, among those that were asked for.
	Depends []string

	provides []string
}

// Installed reports whether the state of a package is that of one with more than its configuration files.
func Installed(s resource.State) bool {
	p, _ := decode[packageState](s.Data)
	return p.Status != "" && p.Status != statusConfig
}

// ReadPackages returns the relations of the named packages, as far as they can be read.
func ReadPackages(ctx context.Context, names []string) map[string]*Package {
	all := map[string]*Package{}
	debs, _ := readDpkg()
	status, _ := readSmall(dpkgStatus)
	fields, depends := controlFields(string(status.Data)), map[string][]string{}
	for _, name := range names {
		if ofOtherManager(name) {
			all[name] = readOtherPackage(name)
			continue
		}
		deb, ok := debs[name]
		if !ok {
			all[name], depends[name] = readRPMPackage(ctx, name)
			continue
		}
		base, _, _ := strings.Cut(name, ":")
		f := fields[base]
		info := "/var/lib/dpkg/info/" + name
		if _, err := os.Stat(info + ".list"); err != nil {
			info = "/var/lib/dpkg/info/" + base + ":" + f["Architecture"]
		}
		list, _ := readSmall(info + ".list")
		p := &Package{
			Paths: lines(string(list.Data)), Conffiles: map[string]bool{},
			provides: append(relations(f["Provides"]), base),
		}
		for _, suffix := range []string{".list", ".postinst", ".md5sums"} { // the last ones are created first
			if found, err := files.Find(info + suffix); err == nil {
				p.Since = found.Born
			}
		}
		for file := range deb.conffiles {
			p.Conffiles[file] = true
		}
		all[name], depends[name] = p, relations(f["Depends"]+","+f["Pre-Depends"])
	}
	providers := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		for _, provided := range all[name].provides {
			providers[provided] = append(providers[provided], name)
		}
	}
	for name, p := range all {
		for _, needed := range depends[name] {
			p.Depends = append(p.Depends, providers[needed]...)
		}
	}
	return all
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

func readRPMPackage(ctx context.Context, name string) (p *Package, requires []string) {
	const format = `T %{INSTALLTIME}\n[F %{FILENAMES}\n][P %{PROVIDENAME}\n][R %{REQUIRENAME}\n]`
	out, _ := query(ctx, "rpm", "-q", "--qf", format, "--", name) // it fails for a package that is gone
	tagged := map[string][]string{}
	for _, line := range lines(out) {
		tag, text, _ := strings.Cut(line, " ")
		tagged[tag] = append(tagged[tag], text)
	}
	p = &Package{RPM: true, Paths: tagged["F"], provides: slices.Concat(tagged["P"], tagged["F"])}
	for _, text := range tagged["T"] {
		if seconds, err := strconv.ParseInt(text, 10, 64); err == nil {
			p.Since = time.Unix(seconds, 0)
		}
	}
	return p, tagged["R"]
}

// controlFields returns the one-line fields of each paragraph of dpkg's database or of apt's output, by package.
func controlFields(text string) map[string]map[string]string {
	all := map[string]map[string]string{}
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		fields := map[string]string{}
		for _, line := range lines(paragraph) {
			if name, value, ok := strings.Cut(line, ": "); ok && line[0] != ' ' {
				fields[name] = value
			}
		}
		all[fields["Package"]] = fields
	}
	return all
}

// relations returns the package names in a field such as Depends.
func relations(field string) (names []string) {
	for relation := range strings.FieldsFuncSeq(field, func(r rune) bool { return r == ',' || r == '|' }) {
		if words := strings.FieldsFunc(relation, func(r rune) bool { return r == ' ' || r == '(' || r == ':' }); len(words) > 0 {
			names = append(names, words[0])
		}
	}
	return names
}

// PackageRecords returns the databases and logs of this host's package manager, and the caches that it and its triggers build.
func PackageRecords() []string {
	return slices.DeleteFunc([]string{
		"/etc/ld.so.cache", "/usr/lib/sysimage/rpm", "/usr/share/info/dir", "/usr/share/mime",
		"/var/cache/apt", "/var/cache/debconf", "/var/cache/dnf", "/var/cache/ldconfig", "/var/cache/man",
		"/lib/apk", "/usr/lib/sysimage/libdnf5", "/var/cache/libdnf5", "/var/cache/zypp", "/var/lib/pacman", "/var/lib/zypp",
		"/var/log/dnf.librepo.log", "/var/log/dnf.rpm.log", "/var/log/dnf5.log", "/var/log/hawkey.log", "/var/log/zypp", "/var/log/zypper.log",
		"/var/lib/apt", "/var/lib/dnf", "/var/lib/dpkg", "/var/lib/rpm", "/var/lib/systemd/deb-systemd-helper-enabled",
		"/var/lib/systemd/deb-systemd-user-helper-enabled", "/var/lib/ucf", "/var/log/alternatives.log", "/var/log/apt", "/var/log/dnf.log", "/var/log/dpkg.log",
	}, func(path string) bool {
		_, err := os.Lstat(path)
		return err != nil
	})
}
