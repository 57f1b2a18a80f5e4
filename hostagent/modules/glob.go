package modules

import (
	"os"
	"strings"

	"volant/hostagent/modules/native"
	"volant/internal/py"
)

// globMatches reports whether Python's glob.glob(pattern) finds anything when
// the working directory is dir. Names that begin with a dot are only matched by
// a pattern that does; ** is as * without recursive=True.
func globMatches(dir, pattern string) bool {
	if !strings.ContainsAny(pattern, "*?[") {
		return native.Lexists(py.Join(dir, pattern))
	}
	at := dir
	if strings.HasPrefix(pattern, "/") {
		at = "/"
		pattern = strings.TrimLeft(pattern, "/")
	}
	if at == "" {
		at = "."
	}
	return globIn(at, strings.Split(pattern, "/"))
}

func globIn(dir string, parts []string) bool {
	for len(parts) > 1 && parts[0] == "" {
		parts = parts[1:]
	}
	part, rest := parts[0], parts[1:]
	last := len(rest) == 0
	if part == "" && last { // a trailing slash: directories only
		return native.IsDir(dir)
	}
	if !strings.ContainsAny(part, "*?[") {
		p := dir + "/" + part
		if last {
			return native.Lexists(p)
		}
		return native.IsDir(p) && globIn(p, rest)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return false
	}
	for _, e := range entries {
		name := e.Name()
		if strings.HasPrefix(name, ".") && !strings.HasPrefix(part, ".") || !py.Fnmatch(part, name) {
			continue
		}
		if last || native.IsDir(dir+"/"+name) && globIn(dir+"/"+name, rest) {
			return true
		}
	}
	return false
}
