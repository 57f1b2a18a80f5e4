package hostenv

import (
	"os"
	"strings"
)

// Sources returns the sources and actions that nsswitch.conf(5) has for a database.
func Sources(database string) []string {
	conf, _ := os.ReadFile("/etc/nsswitch.conf") // without it, the default holds
	return sources(string(conf), database)
}

func sources(conf, database string) []string {
	found := []string{"files"}
	for line := range strings.Lines(conf) {
		line, _, _ = strings.Cut(line, "#")
		if name, rest, _ := strings.Cut(line, ":"); strings.TrimSpace(name) == database {
			found = strings.Fields(rest)
		}
	}
	return found
}

// FilesFirst reports whether an entry in the file of passwd, group or shadow is the name service's
// answer, given the sources of that database.
func FilesFirst(sources []string) bool {
	if len(sources) > 1 && strings.HasPrefix(sources[1], "[") && sources[1] != "[SUCCESS=merge]" && sources[1] != "[NOTFOUND=return]" {
		return false
	}
	return len(sources) > 0 && (sources[0] == "files" || sources[0] == "compat")
}
