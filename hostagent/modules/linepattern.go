package modules

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"

	"volant/controller/project/compat"
	"volant/hostagent/modules/native"
	"volant/internal/py/pyregexp"
)

// linePattern is a regular expression of lineinfile or blockinfile. These modules match bytes,
// or characters where they read files as text.
type linePattern struct {
	re   *pyregexp.Regexp
	text bool
}

// compileLinePattern hands back an invalid pattern, which the Python module then reports.
func compileLinePattern(env *native.Env, pattern string) (*linePattern, error) {
	p := &linePattern{text: env.Has(compat.EditsReadText)}
	var err error
	if p.text {
		p.re, err = pyregexp.Compile(pattern, 0)
	} else {
		p.re, err = pyregexp.Compile(latin1([]byte(pattern)), pyregexp.ASCII)
	}
	switch {
	case err != nil:
		return nil, native.HandBack("regular expression: %v", err)
	case !p.text && textFlags.MatchString(pattern):
		return nil, native.HandBack("the pattern may set flags that do not apply to bytes")
	}
	return p, nil
}

func (p *linePattern) decode(b []byte) string {
	if p.text {
		return string(b)
	}
	return latin1(b)
}

func (p *linePattern) search(line []byte) (*pyregexp.Match, error) {
	m, err := p.re.Search(p.decode(line))
	if err != nil {
		return nil, native.HandBack("regular expression: %v", err)
	}
	return m, nil
}

// expand replaces the back references in line.
func (p *linePattern) expand(line []byte, match *pyregexp.Match) ([]byte, error) {
	tmpl, err := p.re.Template(p.decode(line))
	if err != nil {
		return nil, native.HandBack("line as a replacement: %v", err)
	}
	var b strings.Builder
	tmpl.Expand(&b, match)
	if p.text {
		return []byte(b.String()), nil
	}
	return bytesOf(b.String()), nil
}

// requireUTF8 hands back a task of a module that reads files as text, unless the encoding and
// all texts are UTF-8.
func requireUTF8(env *native.Env, encoding string, texts ...string) error {
	switch {
	case !env.Has(compat.EditsReadText):
		return nil
	case encoding != "utf-8":
		return native.HandBack("the encoding is not UTF-8")
	case slices.ContainsFunc(texts, func(s string) bool { return !utf8.ValidString(s) }):
		return native.HandBack("the text is not UTF-8")
	}
	return nil
}

// universalNewlines converts CRLF and CR to LF where the module reads files as text.
func universalNewlines(env *native.Env, b []byte) []byte {
	if !env.Has(compat.EditsReadText) || bytes.IndexByte(b, '\r') < 0 {
		return b
	}
	return bytes.ReplaceAll(bytes.ReplaceAll(b, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
}
