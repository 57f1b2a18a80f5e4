package system

import (
	"strings"

	"volant/hostagent/undo/resource"
	"volant/internal/lazyregexp"
)

// The files in which package managers note why a package was installed. dnf 4 has a SQLite
// database instead, which is not read.
const (
	aptMarks  = "/var/lib/apt/extended_states"
	dnf5Marks = "/usr/lib/sysimage/libdnf5/packages.toml"
)

// dependencyKey is set in the Extra of a package that was installed as a dependency. The other keys
// are absolute paths.
const dependencyKey = "dependency"

var dnf5Dependency = lazyregexp.New(`"([^"\s]+)"[\]\s={]*reason\s*=\s*"(?:Weak )?Dependency"`)

// Dependencies are the packages that are marked as installed only for others.
type Dependencies map[string]bool

// ReadDependencies returns the marks of apt and dnf 5. It returns nil if they cannot be read.
func ReadDependencies() Dependencies {
	apt, errApt := readSmall(aptMarks)
	dnf, errDNF := readSmall(dnf5Marks)
	if errApt != nil || errDNF != nil {
		return nil
	}
	return parseDependencies(string(apt.Data), string(dnf.Data))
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
