package template

import (
	"os"
	"os/user"
	"strings"

	"volant/internal/lazyregexp"
	"volant/internal/py"
)

// pathResolver has the functions of os.path that depend on the working directory or the environment.
type pathResolver struct {
	dir    string
	getenv func(name string) (string, bool)
}

// absPath is os.path.abspath.
func (r pathResolver) absPath(p string) string { return normPath(py.Join(r.dir, p)) }

// realPath is os.path.realpath: links are followed as far as things exist.
func (r pathResolver) realPath(p string) string {
	p = py.Join(r.dir, p)
	rest := strings.Split(p, "/")
	out := "/"
	for links := 0; len(rest) > 0; {
		part := rest[0]
		rest = rest[1:]
		switch part {
		case "", ".":
			continue
		case "..":
			out, _ = splitPath(out)
			if out == "" {
				out = "/"
			}
			continue
		}
		next := py.Join(out, part)
		target, err := os.Readlink(next)
		if err != nil {
			out = next
			continue
		}
		if links++; links > 40 {
			return py.Join(append([]string{next}, rest...)...)
		}
		if strings.HasPrefix(target, "/") {
			out = "/"
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return out
}

// home returns the home directory of a user, or of the current user for "".
func (r pathResolver) home(name string) (string, bool) {
	if name == "" {
		if h, ok := r.getenv("HOME"); ok {
			return h, true
		}
		u, err := user.Current()
		if err != nil {
			return "", false
		}
		return u.HomeDir, true
	}
	u, err := user.Lookup(name)
	if err != nil {
		return "", false
	}
	return u.HomeDir, true
}

// expandUser is os.path.expanduser.
func (r pathResolver) expandUser(p string) string {
	if !strings.HasPrefix(p, "~") {
		return p
	}
	i := strings.IndexByte(p, '/')
	if i < 0 {
		i = len(p)
	}
	h, ok := r.home(p[1:i])
	if !ok {
		return p
	}
	if out := strings.TrimRight(h, "/") + p[i:]; out != "" {
		return out
	}
	return "/"
}

var envPattern = lazyregexp.New(`\$(\w+|\{[^}]*\})`)

// expandVars is os.path.expandvars.
func (r pathResolver) expandVars(p string) string {
	return envPattern.ReplaceAllStringFunc(p, func(m string) string {
		name := strings.Trim(m[1:], "{}")
		if v, ok := r.getenv(name); ok {
			return v
		}
		return m
	})
}

// unfrack is ansible-core's unfrackpath without following links: user and
// variables expanded, made absolute below base.
func (r pathResolver) unfrack(p, base string) string {
	p = r.expandUser(r.expandVars(p))
	if !strings.HasPrefix(p, "/") {
		if base == "" {
			return r.absPath(p)
		}
		p = py.Join(base, p)
	}
	return normPath(p)
}
