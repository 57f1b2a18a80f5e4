// Package pyini reads INI files as Python's configparser does.
package pyini

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"volant/internal/lazyregexp"
	"volant/internal/py"
	"volant/internal/py/value"
)

// File implements the reading part of configparser.ConfigParser.
type File struct {
	NoValue     bool // keys may stand without a value
	Interpolate bool // %(key)s in values is replaced
	KeepCase    bool // keys are not put into lower case
	sections    []*section
	defaults    section
}

type section struct {
	name string
	keys []string
	vals map[string]any // string, or nil for a key without a value
}

// DuplicateOption says that a section has an option twice.
type DuplicateOption struct{ msg string }

// Error returns the message of configparser.
func (e *DuplicateOption) Error() string { return e.msg }

func (f *File) find(name string) *section {
	if name == "DEFAULT" {
		return &f.defaults
	}
	for _, s := range f.sections {
		if s.name == name {
			return s
		}
	}
	return nil
}

func (f *File) xform(key string) string {
	if f.KeepCase {
		return key
	}
	return strings.ToLower(key)
}

var (
	keyLine     = lazyregexp.New(`^(.*?)\s*(?:([=:])\s*(.*))?$`)
	sectionLine = lazyregexp.New(`^\[(.+)\]`)
)

// Read parses text and adds its options. The same file may be read again.
func (f *File) Read(text string) error {
	var cur *section
	seenSections := map[string]bool{}
	seenKeys := map[string]bool{}
	key := ""
	indent := 0
	var bad []string
	for n, line := range strings.SplitAfter(text, "\n") {
		body := py.Strip(line)
		if strings.HasPrefix(body, "#") || strings.HasPrefix(body, ";") {
			continue
		}
		at := utf8.RuneCountInString(strings.TrimSuffix(line, strings.TrimLeftFunc(line, py.IsSpace)))
		if body == "" {
			if cur != nil && key != "" {
				if s, ok := cur.vals[key].(string); ok {
					cur.vals[key] = s + "\n"
				}
			}
			continue
		}
		if cur != nil && key != "" && at > indent {
			s, hasValue := cur.vals[key].(string)
			if !hasValue { // the message of Python before 3.13
				return value.Raise("AttributeError", "'NoneType' object has no attribute 'append'")
			}
			cur.vals[key] = s + "\n" + body
			continue
		}
		indent = at
		if m := sectionLine.FindStringSubmatch(body); m != nil {
			if seenSections[m[1]] {
				return value.Raise("DuplicateSectionError", "While reading from '<???>' [line %2d]: section %s already exists", n+1, value.Repr(m[1]))
			}
			seenSections[m[1]] = true
			key = ""
			if cur = f.find(m[1]); cur == nil {
				cur = &section{name: m[1]}
				f.sections = append(f.sections, cur)
			}
			continue
		}
		if cur == nil {
			return value.Raise("MissingSectionHeaderError", "File contains no section headers.\nfile: '<???>', line: %d\n%s", n+1, value.Repr(line))
		}
		m := keyLine.FindStringSubmatch(body)
		if m == nil || m[1] == "" || m[2] == "" && !f.NoValue {
			bad = append(bad, fmt.Sprintf("\t[line %2d]: %s", n+1, value.Repr(line)))
			continue
		}
		key = f.xform(py.Strip(m[1]))
		if id := cur.name + "\x00" + key; seenKeys[id] {
			return &DuplicateOption{fmt.Sprintf("While reading from '<???>' [line %2d]: option %s in section %s already exists", n+1, value.Repr(key), value.Repr(cur.name))}
		} else {
			seenKeys[id] = true
		}
		if cur.vals == nil {
			cur.vals = map[string]any{}
		}
		if _, ok := cur.vals[key]; !ok {
			cur.keys = append(cur.keys, key)
		}
		if m[2] == "" {
			cur.vals[key] = nil
		} else {
			cur.vals[key] = py.Strip(m[3])
		}
	}
	if len(bad) > 0 {
		return value.Raise("ParsingError", "Source contains parsing errors: '<???>'\n%s", strings.Join(bad, "\n"))
	}
	for _, s := range append([]*section{&f.defaults}, f.sections...) {
		for k, v := range s.vals {
			if t, ok := v.(string); ok {
				s.vals[k] = strings.TrimRight(t, "\n")
			}
		}
	}
	return nil
}

// Has reports whether a section exists. DEFAULT always does.
func (f *File) Has(section string) bool { return f.find(section) != nil }

// Sections are the names of the sections but DEFAULT.
func (f *File) Sections() []string {
	out := make([]string, len(f.sections))
	for i, s := range f.sections {
		out[i] = s.name
	}
	return out
}

// Items are the keys of a section as items() orders them, those of DEFAULT first.
func (f *File) Items(section string) []string {
	return join(f.defaults.keys, f.own(section))
}

// Options are the keys of a section as options() orders them, those of DEFAULT last.
func (f *File) Options(section string) []string {
	return join(f.own(section), f.defaults.keys)
}

func (f *File) own(section string) []string {
	if s := f.find(section); s != nil {
		return s.keys
	}
	return nil
}

func join(first, more []string) []string {
	out := slices.Clone(first)
	for _, k := range more {
		if !slices.Contains(first, k) {
			out = append(out, k)
		}
	}
	return out
}

func (f *File) raw(section, key string) (any, bool) {
	if s := f.find(section); s != nil {
		if v, ok := s.vals[key]; ok {
			return v, true
		}
	}
	v, ok := f.defaults.vals[key]
	return v, ok
}

// Get returns the value of a key, DEFAULT's if the section has none; nil is a key without a value.
func (f *File) Get(section, key string) (any, bool, error) {
	key = f.xform(key)
	v, ok := f.raw(section, key)
	s, isText := v.(string)
	if !ok || !isText || !f.Interpolate {
		return v, ok, nil
	}
	out, err := f.expand(section, key, s, s, 1)
	return out, true, err
}

// maxInterpolation is configparser's own limit.
const maxInterpolation = 10

func (f *File) expand(section, key, s, whole string, depth int) (string, error) {
	if depth > maxInterpolation {
		return "", value.Raise("InterpolationDepthError", "Recursion limit exceeded in value substitution: option %s in section %s contains an interpolation key which cannot be substituted in %d steps. Raw value: %s",
			value.Repr(key), value.Repr(section), maxInterpolation, value.Repr(whole))
	}
	var b strings.Builder
	for s != "" {
		i := strings.IndexByte(s, '%')
		if i < 0 {
			b.WriteString(s)
			break
		}
		b.WriteString(s[:i])
		s = s[i:]
		switch {
		case strings.HasPrefix(s, "%%"):
			b.WriteByte('%')
			s = s[2:]
		case strings.HasPrefix(s, "%("):
			j := strings.Index(s, ")s")
			if j < 0 {
				return "", value.Raise("InterpolationSyntaxError", "bad interpolation variable reference %s", value.Repr(s))
			}
			name := f.xform(s[2:j])
			v, ok := f.raw(section, name)
			if !ok {
				return "", value.Raise("InterpolationMissingOptionError", "Bad value substitution: option %s in section %s contains an interpolation key %s which is not a valid option name. Raw value: %s",
					value.Repr(key), value.Repr(section), value.Repr(name), value.Repr(whole))
			}
			t, _ := v.(string)
			t, err := f.expand(section, key, t, whole, depth+1)
			if err != nil {
				return "", err
			}
			b.WriteString(t)
			s = s[j+2:]
		default:
			return "", value.Raise("InterpolationSyntaxError", "'%%' must be followed by '%%' or '(', found: %s", value.Repr(s))
		}
	}
	return b.String(), nil
}
