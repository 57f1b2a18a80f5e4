package sshconfig

import (
	"crypto/sha1" //nolint:gosec // the hash of ssh_config's %C
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"volant/internal/shorten"
)

// Machine describes the local machine and account, as far as ssh_config can refer to them.
type Machine struct {
	Home   string // of the account: ~ and %d
	User   string // name of the account: %u
	UID    int
	Name   string                           // of the machine: %l
	Getenv func(name string) (string, bool) // nil: nothing is set
}

// Tokens are what the percent tokens of a value stand for.
type Tokens struct {
	Machine
	Original string // host name as it was given: %n
	Host     string // host name to connect to: %h
	Port     int
	User     string // to log in as: %r
	KeyAlias string // HostKeyAlias: %k
	Jump     string // the jump host: %j
}

// Expand replaces ~, environment variables and tokens in a path.
func (t Tokens) Expand(path string) (string, error) {
	path, err := t.env(t.Tilde(path))
	if err != nil {
		return "", err
	}
	return t.Percent(path)
}

// Tilde replaces a leading ~.
func (t Tokens) Tilde(path string) string {
	if path == "~" || strings.HasPrefix(path, "~/") {
		return t.Home + path[1:]
	}
	if name, rest, _ := strings.Cut(path, "/"); len(name) > 1 && name[0] == '~' {
		if home := homeOf(name[1:]); home != "" {
			return home + strings.TrimSuffix("/"+rest, "/")
		}
	}
	return path
}

func (t Tokens) env(s string) (string, error) {
	var out strings.Builder
	for {
		before, rest, found := strings.Cut(s, "${")
		out.WriteString(before)
		name, after, closed := strings.Cut(rest, "}")
		switch {
		case !found:
			return out.String(), nil
		case !closed:
			return "", fmt.Errorf("environment variable %q in ssh_config is not terminated", clip(rest))
		}
		value, ok := "", false
		if t.Getenv != nil {
			value, ok = t.Getenv(name)
		}
		if !ok {
			return "", fmt.Errorf("environment variable %s in ssh_config is not set", clip(name))
		}
		out.WriteString(value)
		s = after
	}
}

// Percent replaces the tokens of a value.
func (t Tokens) Percent(s string) (string, error) {
	var out strings.Builder
	for {
		i := strings.IndexByte(s, '%')
		if i < 0 {
			out.WriteString(s)
			return out.String(), nil
		}
		if i+1 == len(s) {
			return "", fmt.Errorf("%q in ssh_config ends with %%", clip(s))
		}
		out.WriteString(s[:i])
		v, ok := t.token(s[i+1])
		if !ok {
			return "", fmt.Errorf("unknown key %%%c in ssh_config", s[i+1])
		}
		out.WriteString(v)
		s = s[i+2:]
	}
}

func (t Tokens) token(c byte) (string, bool) {
	switch c {
	case '%':
		return "%", true
	case 'C':
		sum := sha1.Sum([]byte(t.Name + t.Host + strconv.Itoa(t.Port) + t.User + t.Jump)) //nolint:gosec // ssh's
		return hex.EncodeToString(sum[:]), true
	case 'd':
		return t.Home, true
	case 'h':
		return t.Host, true
	case 'i':
		return strconv.Itoa(t.UID), true
	case 'j':
		return t.Jump, true
	case 'k':
		if t.KeyAlias != "" {
			return t.KeyAlias, true
		}
		return t.Original, true
	case 'L':
		short, _, _ := strings.Cut(t.Name, ".")
		return short, true
	case 'l':
		return t.Name, true
	case 'n':
		return t.Original, true
	case 'p':
		return strconv.Itoa(t.Port), true
	case 'r':
		return t.User, true
	case 'u':
		return t.Machine.User, true
	}
	return "", false
}

// clip keeps messages short.
func clip(s string) string { return shorten.Text(s, 100, "") }
