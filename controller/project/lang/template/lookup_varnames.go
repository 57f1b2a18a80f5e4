package template

import (
	"strings"

	"volant/internal/py/pyregexp"
	"volant/internal/py/value"
)

// NameSearcher is Vars that searches its names without listing all of them.
type NameSearcher interface {
	// SearchNames returns the names that start with prefix and that match accepts, in ansible-core's
	// order. Unlike Names, it includes hostvars, vars and the variables of the connection.
	SearchNames(prefix string, match func(name string) bool) []string
}

func searchNames(vars Vars, prefix string, match func(name string) bool) []string {
	if s, ok := vars.(NameSearcher); ok {
		return s.SearchNames(prefix, match)
	}
	var found []string
	for name := range vars.Names() {
		if match(name) {
			found = append(found, name)
		}
	}
	return found
}

// SearchNames implements NameSearcher.
func (l layered) SearchNames(prefix string, match func(name string) bool) []string {
	found := searchNames(l.Vars, prefix, match)
	for k := range l.top.All() {
		name, _ := value.Text(k)
		if _, _, below := l.Vars.Lookup(name); !below && match(name) {
			found = append(found, name)
		}
	}
	return found
}

func varnames(l *LookupCall) ([]any, error) {
	var out []any
	for _, term := range l.Terms {
		pattern, ok := value.Text(term)
		if !ok {
			return nil, failf("Invalid setting identifier, \"%s\" is not a string, it is a %s", value.Str(term), typeRepr(term))
		}
		re, err := pyregexp.Compile(pattern, 0)
		if err != nil {
			return nil, failWhile("Unable to use \"%s\" as a search parameter: %s", pattern, err)
		}
		found := searchNames(l.Scope.vars, anchoredPrefix(pattern), func(name string) bool {
			if err != nil {
				return false
			}
			var m *pyregexp.Match
			m, err = re.Search(name)
			return m != nil
		})
		if err != nil {
			return nil, err
		}
		out = append(out, value.Strings(found...).Items...)
	}
	return out, nil
}

// anchoredPrefix returns text that every name which matches the pattern starts with.
func anchoredPrefix(pattern string) string {
	literal, anchored := strings.CutPrefix(pattern, "^")
	if !anchored || strings.Contains(pattern, "|") || strings.Contains(pattern, "(?") {
		return ""
	}
	rest := strings.TrimLeft(literal, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_")
	n := len(literal) - len(rest)
	if n > 0 && strings.IndexAny(rest, "*?{") == 0 { // the last character is optional
		n--
	}
	return literal[:n]
}
