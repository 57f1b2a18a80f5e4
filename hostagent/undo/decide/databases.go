package decide

import (
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

// databaseSetting matches an option or URL that selects a database.
var databaseSetting = lazyregexp.New(`(?i)(?:(?:db_?name|database(?:_name)?)["']?[ \t]*[=:,][ \t>"']*|(?:mysql|mariadb)[\w+]*://[^/\s]*/)(\w+)`)

// SwitchedDatabases returns the databases that a file selects in place of others.
func SwitchedDatabases(old, now []byte) []string {
	before, after := databases(old), databases(now)
	if !slices.ContainsFunc(before, func(name string) bool { return !slices.Contains(after, name) }) {
		return nil
	}
	return slices.DeleteFunc(after, func(name string) bool { return slices.Contains(before, name) })
}

func databases(content []byte) (names []string) {
	const limit = 100
	for line := range strings.Lines(string(content)) {
		if isComment(strings.TrimSpace(line)) || len(names) >= limit {
			continue
		}
		for _, match := range databaseSetting.FindAllStringSubmatch(line, limit) {
			names = append(names, match[1])
		}
	}
	return names
}
