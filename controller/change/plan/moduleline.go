package plan

import (
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/internal/lazyregexp"
)

// subjectOptions are the options that say what a module acts on, in the order of a ModuleLine. Any
// other may have a secret under a name that does not show it.
var subjectOptions = []string{
	"name", "state", "user", "host", "db", "database", "login_db", "schema", "table", "role", "vhost",
	"priv", "privs", "variable", "version", "path", "dest", "target", "virtualenv", "query",
}

var (
	// sqlLiteral matches the text values of a statement, also one that does not end.
	sqlLiteral = lazyregexp.New(`(?s)'(?:[^'\\]|\\.)*'?|"(?:[^"\\]|\\.)*"?|\$\w*\$.*`)
	// onlyNames matches a single statement in which only names are quoted.
	onlyNames = lazyregexp.New(`(?i)^\s*(drop|rename)\s[^;]*;?\s*$`)
)

// ModuleLine describes what a module other than a command acts on, such as
// "mysql_user name=app state=absent". It is "" if no argument says that, and for package managers,
// whose changes are listed. The values may hold secrets that only a record knows.
func (it *Item) ModuleLine() string {
	if commands[it.short()] || slices.Contains([]string{"apt", "package"}, it.short()) {
		return ""
	}

	var words []string
	for _, option := range subjectOptions {
		values := playbook.TextList(it.Args.Lookup(option))
		values = slices.DeleteFunc(values, isCollection)
		text := strings.Join(values, ",")
		if option == "query" {
			text = withoutLiterals(strings.Join(values, "; "))
		}
		if strings.ContainsAny(text, " \t\n") {
			text = "(" + strings.Join(strings.Fields(text), " ") + ")"
		}
		if text != "" {
			words = append(words, option+"="+text)
		}
	}
	if words == nil {
		return ""
	}
	return it.Module[strings.LastIndexByte(it.Module, '.')+1:] + " " + strings.Join(words, " ")
}

// isCollection reports whether a text is that of a mapping or a list, whose keys may be any.
func isCollection(text string) bool {
	return strings.HasPrefix(text, "[") || (strings.HasPrefix(text, "{") && !strings.HasPrefix(text, "{{"))
}

func withoutLiterals(query string) string {
	if onlyNames.MatchString(query) {
		return query
	}
	return sqlLiteral.ReplaceAllString(query, "'...'")
}
