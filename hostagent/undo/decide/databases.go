package decide

import (
	"cmp"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

// databaseSetting matches an option or URL that selects a database.
var databaseSetting = lazyregexp.New(`(?i)(?:(?:db_?name|database(?:_name)?)["']?[ \t]*[=:,][ \t>"']*|(?:mysql|mariadb)[\w+]*://[^/\s]*/)(\w+)`)

// databaseUser matches an option or URL that selects the account of a database.
var databaseUser = lazyregexp.New(`(?i)(?:(?:db|database|mysql|mariadb|pg|postgres)[_.]?user(?:name)?["']?[ \t]*[=:,][ \t>"']*|(?:mysql|mariadb|postgres)[\w+]*://)([\w.-]+)`)

// redisDatabase matches an option or URL that selects a database of Redis. A URL may omit the
// number.
var redisDatabase = lazyregexp.New(`(?i)redis\w*[_.]db["']?[ \t]*[=:,][ \t>"']*(\d+)|\brediss?://[^/\s]*(?:/(\d+))?`)

// findRedisDatabases returns each setting of a line that selects a database of Redis, followed by a
// name for that database.
func findRedisDatabases(line string, limit int) (found [][]string) {
	for _, match := range redisDatabase.FindAllStringSubmatch(line, limit) {
		found = append(found, []string{match[0], "redis:" + cmp.Or(match[1], match[2], "0")})
	}
	return found
}

// SwitchesLogin reports whether a file has another password, database or database user than before.
func SwitchesLogin(old, now []byte) bool {
	_, replaced := NewPasswords(old, now)
	users := switched(old, now, databaseUser.FindAllStringSubmatch)
	return replaced || len(users) > 0 || len(SwitchedDatabases(old, now)) > 0
}

// SwitchedDatabases returns the databases that a file selects in place of others.
func SwitchedDatabases(old, now []byte) []string {
	return switched(old, now, databaseSetting.FindAllStringSubmatch)
}

// switched returns the values of a setting that have taken the place of others.
func switched(old, now []byte, find func(line string, limit int) [][]string) []string {
	before, after := settingValues(old, find), settingValues(now, find)
	if !slices.ContainsFunc(before, func(name string) bool { return !slices.Contains(after, name) }) {
		return nil
	}
	return slices.DeleteFunc(after, func(name string) bool { return slices.Contains(before, name) })
}

func settingValues(content []byte, find func(line string, limit int) [][]string) (names []string) {
	const limit = 100
	for line := range strings.Lines(string(content)) {
		if isComment(strings.TrimSpace(line)) || len(names) >= limit {
			continue
		}
		for _, match := range find(line, limit) {
			names = append(names, match[1])
		}
	}
	return names
}
