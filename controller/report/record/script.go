package record

import (
	"slices"
	"strings"
	"unicode"

	"volant/internal/lazyregexp"
)

var (
	// evaluates matches text that may parse its words a second time.
	evaluates = lazyregexp.New(`\b(?:eval|source|su|ssh|watch|xargs|awk|perl|ruby|python[\d.]*|(?:a|ba|da|z|k|c|fi)?sh)(?:$|[\s;)"'])|\s-c\s`)
	// runsValue matches a variable or a substitution in the place of a program, and a pipe into an interpreter.
	runsValue = lazyregexp.New(inProgramPlace + "[$`]|\\beval\\b|\\|\\s*(?:sudo\\s+)?(?:\\S*/)?(?:(?:ba|da|z|k|c)?sh|xargs|at|perl|python[\\d.]*)\\b")
	// runsVariable captures the name of a variable in the place of a program.
	runsVariable = lazyregexp.New(`(?:` + inProgramPlace + `|\beval\b[^;\n$]*)\$\{?(\w+)`)
	variableUse  = lazyregexp.New(`\$\{?(\w+)`)
	assignments  = lazyregexp.New(`^\s*(?:(?:export|env)\s+)?(?:\w+=(?:'[^']*'|"[^"]*"|[^\s'";&|]*)\s+)*\w+=$`)
	nextOption   = lazyregexp.New(`,[\w.-]+=`)
	quotedWord   = lazyregexp.New(`^(?:'[^']*'|"(?:[^"\\]|\\.)*")`)
	urlPort      = lazyregexp.New(`^\d*[/?#]`)
)

const inProgramPlace = "(?:^|[;&|(`\\n]|\\b(?:do|then|else|exec|sudo|env|nohup|time|source|(?:ba|da|z|k)?sh)\\s|\\s-c\\s)\\s*[\"']?"

// maxAssignments bounds the text that is matched against assignments.
const maxAssignments = 1000

// leadKind is the kind of text that stands before a secret value.
type leadKind int

const (
	leadURL    leadKind = iota // the user in a URL
	leadKnown                  // an option of a well-known program, or an HTTP header
	leadAssign                 // name=
	leadOption                 // --name and a space
	leadField                  // "name":
)

// leadPatterns find the leads. A group captures a name, which must be that of a secret.
var leadPatterns = []struct {
	kind    leadKind
	pattern interface{ FindAllStringSubmatchIndex(string, int) [][]int }
}{
	{leadURL, lazyregexp.New(`://[^/\s:@"'<>]*:`)},
	{leadKnown, lazyregexp.New(`\bsshpass +-p *|(?i:authorization: *(?:bearer|basic|token) +)`)},
	{leadKnown, lazyregexp.New(`\bcurl\b[^;|&\n]*? (?:-u *|--user[ =])["']?[^\s:"']*:|\b(?:mysql|mariadb)[\w-]* (?:[^;|&\n]*? )??-p`)},
	{leadAssign, lazyregexp.New(`([\w.-]+)=`)},
	{leadOption, lazyregexp.New(`(--[\w-]+)[ \t]+`)},
	{leadField, lazyregexp.New(`["']([\w.-]+)\\?["']?: *`)},
}

// lead is text[from:to] before a secret value.
type lead struct {
	kind     leadKind
	from, to int
	name     string
}

// leads returns the leads of a text in the order of their values.
func leads(text string) (found []lead) {
	for _, p := range leadPatterns {
		for _, at := range p.pattern.FindAllStringSubmatchIndex(text, -1) {
			l := lead{kind: p.kind, from: at[0], to: at[1]}
			if len(at) > 2 {
				if l.name = text[at[2]:at[3]]; !secretWord(l.name) {
					continue
				}
			}
			found = append(found, l)
		}
	}
	slices.SortStableFunc(found, func(a, b lead) int { return a.to - b.to })
	return found
}

// script is a text that a shell may run.
type script struct {
	text                 string
	shell                bool // false: the text is only split into words
	evaluates, runsValue bool
	sed                  bool            // slashes are syntax
	used, run            map[string]bool // variables that are expanded, and those that name a program

	// The state of a shell that has read text[:at].
	at     int
	quote  byte // the open quote
	unsure bool // it has read syntax in which quotes follow other rules
}

func newScript(text string, shell bool) *script {
	s := &script{
		text: text, shell: shell, evaluates: evaluates.MatchString(text), runsValue: runsValue.MatchString(text),
		sed: strings.Contains(text, "sed "), used: map[string]bool{}, run: map[string]bool{},
	}
	for _, use := range variableUse.FindAllStringSubmatch(text, -1) {
		s.used[use[1]] = true
	}
	for _, use := range runsVariable.FindAllStringSubmatch(text, -1) {
		s.run[use[1]] = true
	}
	return s
}

// advance reads up to an offset.
func (s *script) advance(to int) {
	for ; s.at < to; s.at++ {
		switch c, rest := s.text[s.at], s.text[s.at:]; {
		case s.quote != 0 && c == s.quote:
			s.quote = 0
		case s.quote == '\'':
		case s.quote == 0 && isQuote(c):
			s.quote = c
		case strings.IndexByte("\\`#", c) >= 0, slices.Contains([]string{"<<", "$(", "${", "$'", "(("}, rest[:min(2, len(rest))]):
			s.unsure = true
		}
	}
}

func isQuote(c byte) bool { return c == '\'' || c == '"' }

// inert returns how much of the start of a value no shell gives a meaning to.
func inert(text string) int {
	if i := strings.IndexFunc(text, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_@%+=:,./^~!*?#-[]", r)
	}); i >= 0 {
		return i
	}
	return len(text)
}

// value returns the extent of the value after a lead, without its quotes.
func (s *script) value(l lead) (begin, end int, quote byte) {
	at := l.to
	s.advance(at)
	rest := s.text[at:]
	if inner, ok := strings.CutPrefix(rest, `\"`); ok { // JSON inside double quotes
		if n := strings.Index(inner, `\"`); n >= 0 {
			return at + 2, at + 2 + n, '"'
		}
	}
	if rest != "" && isQuote(rest[0]) && rest[0] != s.quote {
		if word := quotedWord.FindString(rest); word != "" {
			return at + 1, at + len(word) - 1, rest[0]
		}
	}
	stop := " \t\r\n\"'"
	if s.shell || s.quote != 0 || l.kind == leadURL {
		stop += ";&|<>)"
	}
	if n := strings.IndexAny(rest, stop); n >= 0 {
		rest = rest[:n]
	}
	if l.kind == leadURL {
		if rest = rest[:max(0, strings.LastIndexByte(rest, '@'))]; urlPort.MatchString(rest) {
			rest = ""
		}
	} else if next := nextOption.FindStringIndex(rest); next != nil {
		rest = rest[:next[0]]
	}
	return at, at + len(rest), 0
}

// maskable returns how much of the start of a secret cannot be code.
func (s *script) maskable(l lead, secret string, quote byte) (n int, ambiguous bool) {
	if s.run[l.name] {
		return 0, true
	}
	before := s.text[:l.from]
	switch {
	case l.kind == leadURL: // these would end the name of the host before the "@"
		ambiguous = strings.ContainsAny(secret, "/?#")
	case l.kind == leadAssign:
		ambiguous = s.used[l.name] || before != "" && strings.IndexByte(" \t\n\"',;?&(=", before[len(before)-1]) < 0
	case l.kind == leadOption, l.kind == leadField && s.quote == 0:
		before = strings.TrimRight(before, " \t")
		ambiguous = wantsValue(strings.TrimLeft(before[strings.LastIndexAny(before, " \t\n")+1:], `"'\`))
	}
	ambiguous = ambiguous || s.runsValue || s.sed && strings.Contains(secret, "/")
	if n = inert(secret); n == len(secret) {
		return n, ambiguous
	}
	// Punctuation is data only in a word that is parsed once.
	word := !s.shell || quote == '\'' || quote == '"' && !strings.ContainsAny(secret, "$`\\")
	if !word || s.quote != 0 || s.unsure || s.evaluates || s.runsValue {
		return n, true
	}
	// Any program may still evaluate its arguments. Only a leading assignment is certainly data.
	return len(secret), ambiguous || l.to > maxAssignments || !assignments.MatchString(s.text[:l.to])
}
