package py

import "strings"

// Join is os.path.join: an absolute part starts over, and nothing is cleaned.
func Join(parts ...string) string {
	out := ""
	for i, p := range parts {
		switch {
		case i == 0 || strings.HasPrefix(p, "/"):
			out = p
		case out == "" || strings.HasSuffix(out, "/"):
			out += p
		default:
			out += "/" + p
		}
	}
	return out
}

// Dirname is os.path.dirname.
func Dirname(p string) string {
	head := p[:strings.LastIndexByte(p, '/')+1]
	if dir := strings.TrimRight(head, "/"); dir != "" {
		return dir
	}
	return head
}

// Ext is the extension that os.path.splitext splits off.
func Ext(p string) string {
	base := p[strings.LastIndexByte(p, '/')+1:]
	dot := strings.LastIndexByte(base, '.')
	if dot < 0 || strings.Trim(base[:dot], ".") == "" {
		return ""
	}
	return base[dot:]
}

// ExpandUser is os.path.expanduser. home returns the home directory of a user, or of the current user for "".
func ExpandUser(s string, home func(user string) (string, bool)) string {
	if !strings.HasPrefix(s, "~") {
		return s
	}
	name, rest, below := strings.Cut(s[1:], "/")
	dir, ok := home(name)
	if !ok {
		return s
	}
	dir = strings.TrimRight(dir, "/")
	switch {
	case below:
		return dir + "/" + rest
	case dir == "":
		return "/"
	}
	return dir
}

// ExpandVars is os.path.expandvars: it replaces $NAME and ${NAME}, and leaves variables
// that are not set.
func ExpandVars(s string, getenv func(name string) (string, bool)) string {
	if !strings.Contains(s, "$") {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '$' {
			b.WriteByte(s[i])
			continue
		}
		name, end := "", i+1
		if end < len(s) && s[end] == '{' {
			if j := strings.IndexByte(s[end:], '}'); j > 0 {
				name, end = s[end+1:end+j], end+j+1
			}
		} else {
			for end < len(s) && isWord(s[end]) {
				end++
			}
			name = s[i+1 : end]
		}
		if v, ok := getenv(name); name != "" && ok {
			b.WriteString(v)
			i = end - 1
			continue
		}
		b.WriteByte('$')
	}
	return b.String()
}

func isWord(c byte) bool {
	return c == '_' || c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
}
