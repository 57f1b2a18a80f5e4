// Package migration finds the names that a database migration removes or renames.
package migration

import (
	"path"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

// sqlName matches a name that may be quoted and qualified. Its group is the last part.
const sqlName = `(?:[\x60'"]?[\w-]+[\x60'"]?\.)*[\x60'"]?(\w[\w-]+)`

var (
	// The group of each statement is the name that it ends.
	statements = []*lazyregexp.Pattern{
		lazyregexp.New(`(?i)\b(?:drop|rename|change)\s+(?:column|database|function|procedure|role|schema|table|user|view)\s+` +
			`(?:if\s+exists\s+)?` + sqlName),
		lazyregexp.New(`(?i)\balter\s+(?:database|role|schema|table|user|view)\s+` + sqlName + `\S*\s+rename\s+to\b`),
		// The word COLUMN is optional.
		lazyregexp.New(`(?:(?i:\balter\s+table\s+\S+\s+(?:drop|rename|change))|,\s*(?:DROP|CHANGE))\s+` + sqlName),
	}
	keywords = []string{
		"as", "check", "column", "constraint", "default", "foreign", "if", "index", "key", "partition", "primary", "to",
	}

	// The group of each call has its arguments. These are the forms of Rails, Django, Laravel,
	// Alembic, Knex and Sequelize.
	calls = []*lazyregexp.Pattern{
		lazyregexp.New(`(?i)\b(?:delete|drop|remove|rename)_?(?:column|field|ifexists|model|table|tableifexists)s?(\([^)]*|[ \t]+:.*)`),
		lazyregexp.New(`\bSchema::(?:drop|rename)(\([^)]*)`),
		lazyregexp.New(`\balter_column(\([^)]*)new_column_name`),
	}
	argument = lazyregexp.New(`['":](\w\w+)`)

	// reverseStep matches the start of the part that takes a migration back.
	reverseStep = lazyregexp.New(`(?i)\b(?:def|function|async)\s+(?:self\.)?down(?:grade)?\b|\bexports\.down\b|\bdown\s*:|--.*\b(?:goose|migrate)[ :]down\b`)

	migrationPath = lazyregexp.New(`(?i)migrat|alembic|upgrade|[.]sql$`)
	reverseFile   = lazyregexp.New(`(?i)(?:\b|_)(?:down|downgrade|revert|rollback|undo)(?:\b|_)`)
)

// IsFile reports whether a path is a usual one for a migration, other than one that goes back.
func IsFile(name string) bool {
	return migrationPath.MatchString(name) && !reverseFile.MatchString(path.Base(name))
}

// AltersTable reports whether a line has an ALTER TABLE statement.
func AltersTable(line string) bool { return strings.Contains(strings.ToLower(line), "alter table") }

// Statements returns the part of a file that may migrate a database: all of a migration, and of
// other code the lines that alter a table, as in an application that does so when it starts.
func Statements(name, content string) string {
	if IsFile(name) {
		return content
	}
	var lines strings.Builder
	for line := range strings.Lines(content) {
		if AltersTable(line) {
			lines.WriteString(line)
		}
	}
	return lines.String()
}

// RemovedNames returns up to limit names that a command or a migration removes or renames. A
// framework's call also yields its other names, such as that of the table.
func RemovedNames(text string, limit int) (names []string) {
	if at := reverseStep.Regexp().FindStringIndex(text); at != nil {
		text = text[:at[0]]
	}
	add := func(matches [][]string) {
		for _, match := range matches {
			isKeyword := slices.Contains(keywords, strings.ToLower(match[1]))
			if !isKeyword && len(names) < limit && !slices.Contains(names, match[1]) {
				names = append(names, match[1])
			}
		}
	}

	for _, statement := range statements {
		add(statement.FindAllStringSubmatch(text, limit))
	}
	for _, call := range calls {
		for _, match := range call.FindAllStringSubmatch(text, limit) {
			add(argument.FindAllStringSubmatch(match[1], limit))
		}
	}
	return names
}
