package selinux

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

const (
	noLabel   = "<<none>>"
	operators = `.^$?*+|[({`
)

// errAmbiguous is returned where the result depends on the version of libselinux.
var errAmbiguous = errors.New("versions of libselinux disagree on the default label")

// rule is one line of file_contexts.
type rule struct {
	pattern, label string
	prefix         string // the text before the first operator
	literal        bool   // the prefix is the whole pattern
	required       int    // bytes of the prefix that every match starts with
	compiled       *regexp.Regexp
}

func newRule(pattern, label string) rule {
	var prefix []byte
	rest := pattern
	for rest != "" && !strings.ContainsAny(rest[:1], operators+"])}") {
		if rest[0] == '\\' {
			if len(rest) < 2 || !strings.ContainsAny(rest[1:2], operators+"])}-_,") {
				break
			}
			rest = rest[1:]
		}
		prefix, rest = append(prefix, rest[0]), rest[1:]
	}
	r := rule{pattern: pattern, label: label, prefix: string(prefix), literal: rest == "", required: len(prefix)}
	switch {
	case hasAlternatives(rest):
		r.required = 0
	case rest != "" && strings.ContainsAny(rest[:1], "?*{"):
		r.required = max(0, len(prefix)-1)
	}
	return r
}

// hasAlternatives reports whether a pattern may have a | outside parentheses.
func hasAlternatives(pattern string) bool {
	depth, inClass := 0, false
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == '\\':
			i++
		case c == '[' || c == ']':
			inClass = c == '['
		case inClass:
		case c == '(':
			depth++
		case c == ')':
			depth--
		case c == '|' && depth <= 0:
			return true
		}
	}
	return false
}

// directory is the part of the prefix by which libselinux indexes the rule.
func (r *rule) directory() string { return r.prefix[:strings.LastIndexByte(r.prefix, '/')+1] }

// matches compiles the pattern only if the path starts with its prefix.
func (r *rule) matches(path string) (bool, error) {
	if !strings.HasPrefix(path, r.prefix[:r.required]) || r.literal && path != r.prefix {
		return false, nil
	}
	if !r.literal {
		if r.compiled == nil {
			re, err := regexp.Compile("(?s)^" + r.pattern + "$")
			if err != nil || strings.Contains(r.pattern, "{,") { // a repetition only in recent versions of PCRE
				return false, fmt.Errorf("unsupported pattern %s", r.pattern)
			}
			r.compiled = re
		}
		if !r.compiled.MatchString(path) {
			return false, nil
		}
	}
	if !strings.HasPrefix(path, r.directory()) || r.unportable() {
		return false, errAmbiguous
	}
	return true, nil
}

// unportable reports whether libselinux before 3.8 ranks or indexes the rule differently.
func (r *rule) unportable() bool {
	top, _, nested := strings.Cut(strings.TrimPrefix(r.pattern, "/"), "/")
	if nested && strings.Contains(top, `\`) && !strings.ContainsAny(top, operators) {
		return true
	}
	for i := 0; i < len(r.pattern); i++ {
		if r.pattern[i] == '\\' {
			i++
		} else if strings.IndexByte(operators, r.pattern[i]) >= 0 {
			return false
		}
	}
	return !r.literal
}

// Lookup returns the default label of a path, or an empty string if it has none. Like
// ansible-core, it considers the rules for all file types. The caller resolves symbolic links.
// An error means that only libselinux can tell.
func (c *Contexts) Lookup(path string) (string, error) {
	path, err := c.key(path)
	if err != nil {
		return "", err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	best, err := c.literalRule(path)
	if best == nil && err == nil {
		best, err = c.patternRule(path)
	}
	if best == nil || err != nil || best.label == noLabel {
		return "", err
	}
	return best.label, nil
}

// key returns the text that rules are matched against.
func (c *Contexts) key(path string) (string, error) {
	for strings.Contains(path, "//") {
		path = strings.ReplaceAll(path, "//", "/")
	}
	if path != "/" && strings.HasSuffix(path, "/") || strings.ContainsFunc(path, unicode.IsControl) {
		return "", errAmbiguous
	}
	for _, list := range c.aliases {
		replaced := ""
		for _, a := range list {
			rest, ok := strings.CutPrefix(path, a.from)
			if !ok || rest != "" && rest[0] != '/' {
				continue
			}
			if a.to == "/" {
				rest = strings.TrimPrefix(rest, "/")
			}
			if replaced != "" && replaced != a.to+rest { // 3.8 takes the first, others the last
				return "", errAmbiguous
			}
			replaced = a.to + rest
		}
		if replaced != "" {
			path = replaced
		}
	}
	runes := make([]rune, len(path)) // patterns match bytes, not characters
	for i := range runes {
		runes[i] = rune(path[i])
	}
	return string(runes), nil
}

// literalRule finds a rule without operators, which outranks all patterns.
func (c *Contexts) literalRule(path string) (best *rule, err error) {
	for i := range c.rules {
		if r := &c.rules[i]; r.literal && r.prefix == path {
			if r.unportable() || best != nil && best.label != r.label {
				return nil, errAmbiguous
			}
			best = r
		}
	}
	return best, nil
}

// patternRule finds the last pattern that matches.
func (c *Contexts) patternRule(path string) (best *rule, err error) {
	for i := range slices.Backward(c.rules) {
		r := &c.rules[i]
		// Since 3.8, <<none>> for a deeper directory also outranks later rules.
		if best != nil && (r.label != noLabel || len(r.directory()) <= len(best.directory())) {
			continue
		}
		switch ok, err := r.matches(path); {
		case err != nil:
			return nil, err
		case ok && best != nil:
			return nil, errAmbiguous
		case ok && r.label == noLabel:
			return r, nil
		case ok:
			best = r
		}
	}
	return best, nil
}
