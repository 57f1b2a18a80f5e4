package system

import (
	"context"
	"maps"
	"os"
	"strings"
	"sync"

	"volant/hostagent/undo/resource"
	"volant/internal/lazyregexp"
)

// The files in which package managers note why a package was installed. That of dnf 4 is a
// database, so dnf is asked.
const (
	aptMarks  = "/var/lib/apt/extended_states"
	dnf5Marks = "/usr/lib/sysimage/libdnf5/packages.toml"
	dnf4Marks = "/var/lib/dnf/history.sqlite"
)

// dependencyKey is set in the Extra of a package that was installed as a dependency. The other keys
// are absolute paths.
const dependencyKey = "dependency"

var dnf5Dependency = lazyregexp.New(`"([^"\s]+)"[\]\s={]*reason\s*=\s*"(?:Weak )?Dependency"`)

// Dependencies are the packages that are marked as installed only for others.
type Dependencies map[string]bool

// ReadDependencies returns the marks of apt and dnf. It returns nil if they cannot be read.
func ReadDependencies() Dependencies {
	apt, errApt := readSmall(aptMarks)
	dnf, errDNF := readSmall(dnf5Marks)
	if errApt != nil || errDNF != nil {
		return nil
	}

	marked := parseDependencies(string(apt.Data), string(dnf.Data))
	// A host that was upgraded to dnf 5 still has the old database.
	if _, err := os.Stat(dnf4Marks); err == nil && !dnf.Exists && installed("dnf") {
		if marked.addDNF4() != nil {
			return nil
		}
	}
	return marked
}

// addDNF4 adds the marks of dnf 4. It reads no repository, and loads no plugin that might.
func (d Dependencies) addDNF4() error {
	out, err := query(context.Background(), "dnf", "repoquery", "--installed", "--quiet", "--noplugins", "--cacheonly", "--disablerepo=*",
		"--disableexcludes=all", "--queryformat=%{name}.%{arch} %{reason}")
	for _, line := range lines(out) {
		if name, reason, _ := strings.Cut(line, " "); reason == "dependency" || reason == "weak-dependency" {
			d[name] = true
		}
	}
	return err
}

// markDependencies notes in the states of new packages which of them are dependencies.
func markDependencies(packages []resource.Observation) {
	dependencies := sync.OnceValue(ReadDependencies)
	for i, o := range packages {
		if o.Unrestorable != "" || Installed(o.Before) || !dependencies()[o.Name] {
			continue
		}

		extra := map[string]string{dependencyKey: "yes"}
		digests, _ := decode[map[string]string](o.After.Extra) // comparePackages has encoded them
		maps.Copy(extra, digests)
		packages[i].After.Extra = encode(extra)
	}
}

func parseDependencies(apt, dnf string) Dependencies {
	marked := Dependencies{}
	for paragraph := range strings.SplitSeq(apt, "\n\n") {
		for name, fields := range controlFields(paragraph) {
			if fields["Auto-Installed"] == "1" {
				marked[name] = true
				marked[name+":"+fields["Architecture"]] = true
			}
		}
	}
	for _, match := range dnf5Dependency.FindAllStringSubmatch(dnf, -1) {
		marked[match[1]] = true
	}
	return marked
}

// MarkedManual reports whether a package was a dependency in a state, and is no longer marked so.
func (d Dependencies) MarkedManual(name string, installed resource.State) bool {
	extra, _ := decode[map[string]string](installed.Extra) // without it, the mark is unknown
	return d != nil && extra[dependencyKey] != "" && !d[name]
}
