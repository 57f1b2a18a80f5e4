package importer

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

var (
	// secretNames are those of variables that hold passwords and keys.
	secretNames = lazyregexp.New(`(?i)passw|passphrase|secret|token|credential|(api|access|private|auth|encryption|host_config)_?key|(^|[_-])(pass|pwd|pw|psk)([_-]|$)`)
	// secretLocations matches the names of variables that hold the location of a secret, not its value.
	secretLocations = lazyregexp.New(`(?i)[_-](file|path|dir|url|name|id|ttl|length)$`)
	// secretValues matches passwords in URLs and commands, keys, and the placeholders that other programs write
	// for a secret.
	secretValues = lazyregexp.New(`PRIVATE KEY-----|\$encrypted\$|\$ANSIBLE_VAULT|://[^/\s@]*:[^/\s@]+@|sshpass\s+-p|(?i:bearer|basic)\s+[\w.=+/-]{16}|\b(gh[pousr]_|github_pat_|glpat-|xox[abprs]-|AKIA|hvs\.)\w`)
	// reference is a template that only names another variable.
	reference = lazyregexp.New(`^\s*\{\{[\w\s.\[\]]+\}\}\s*$`)
)

// holdsSecret reports whether a variable holds a secret, by its name or its value.
func holdsSecret(name string, v any) bool {
	switch v := v.(type) {
	case nil, bool:
		return false
	case encrypted:
		return true
	case string:
		if secretValues.MatchString(v) {
			return true
		}
		if v == "" || reference.MatchString(v) {
			return false
		}
	case []any:
		return slices.ContainsFunc(v, func(e any) bool { return holdsSecret(name, e) })
	case map[string]any:
		return false
	}
	return secretNames.MatchString(name) && !secretLocations.MatchString(name)
}

// removed is a variable that was removed.
type removed struct {
	path   string
	nested bool // within another, or of several values
}

// strip removes secrets from variables, in place.
func strip(vars map[string]any, within string) []removed {
	var out []removed
	for _, name := range sortedKeys(vars) {
		path := strings.TrimPrefix(within+"."+name, ".")
		v := vars[name]
		if holdsSecret(name, v) {
			_, text := v.(string)
			_, cipher := v.(encrypted)
			_, several := v.([]any)
			out = append(out, removed{path: path, nested: within != "" || cipher || several || text && !variableName.MatchString(name)})
			delete(vars, name)
			continue
		}
		out = append(out, stripWithin(v, path)...)
	}
	return out
}

var variableName = lazyregexp.New(`^[A-Za-z_]\w*$`)

func stripWithin(v any, path string) []removed {
	switch v := v.(type) {
	case map[string]any:
		return strip(v, path)
	case []any:
		var out []removed
		for i, e := range v {
			out = append(out, stripWithin(e, fmt.Sprintf("%s[%d]", path, i))...)
		}
		return out
	}
	return nil
}

// gitURL returns a URL without its password.
func gitURL(text string) (clean string, hadPassword bool) {
	text = line(text)
	if !strings.Contains(text, "://") { // a path, or USER@HOST:PATH
		if user, _, ok := strings.Cut(text, "@"); ok && strings.Contains(user, ":") {
			return "", true
		}
		return text, false
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" && u.Scheme != "file" {
		return "", true
	}
	_, hadPassword = u.User.Password()
	if u.Scheme == "http" || u.Scheme == "https" {
		hadPassword = hadPassword || u.User != nil || u.RawQuery != ""
		u.User = nil
	} else if u.User != nil {
		u.User = url.User(u.User.Username())
	}
	u.RawQuery, u.Fragment = "", ""
	return u.String(), hadPassword
}

// gitUser returns the user name of an AWX credential for git. It returns "" if the name may be a
// token: there is no password, or the name is as long as one.
func gitUser(credential *object) string {
	if credential == nil {
		return ""
	}
	inputs := credential.object("inputs")
	if name := line(inputs.word("username")); !empty(inputs.fields["password"]) && len(name) <= 32 && !holdsSecret("username", name) {
		return name
	}
	return ""
}
