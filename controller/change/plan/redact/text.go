package redact

import (
	"slices"
	"strings"

	"volant/controller/project/secrecy"
	"volant/internal/lazyregexp"
)

// kind says what a text is, and so which of its parts an approver must see.
type kind uint8

const (
	data        kind = iota // an argument of unknown meaning
	request                 // the body or a header of a request, which is never code on the host
	message                 // an error, or a name that a template gave
	destination             // a path, or the name of a user or package
	content                 // lines of a file
	command                 // a command line that is only split into words
	shell                   // a script
)

// unknownMark stands for the placeholder of unknown values while a text is examined. It is one
// character, so no rule takes a part of the placeholder for a value.
const unknownMark = "\uf8fe"

// text is a text in which secrets are being marked.
type text struct {
	s      string
	kind   kind
	isFile bool // content that is not the output of a program
	spans  [][2]int
	quotes []byte // by offset; see quoteAt
}

// mask returns s without the secrets that are known by origin and, if positions is set, by position.
func (t *Task) mask(s string, k kind, positions bool) string {
	x := &text{s: strings.ReplaceAll(s, t.unknown, unknownMark), kind: k, isFile: k == content}
	if positions {
		x.markPositions()
	}
	var searched any = x.s // one conversion, since each allocates
	for _, secret := range t.named.In(searched) {
		weak := has(&t.weak, strings.ToLower(secret))
		if weak && (!t.read[strings.ToLower(secret)] && k != message || t.written(secret)) {
			continue
		}
		x.each(secret, func(start, end int) {
			if !weak || x.isValue(start, end) {
				x.mark(start, end)
			}
		})
	}
	run := t.run.For(t.host)
	registered := run.RegisteredIn(searched)
	for _, secret := range run.Declared(searched) {
		x.each(secret, func(start, end int) {
			switch {
			case slices.Contains(registered, secret):
				x.hide(start, end)
			case secrecy.PublicKey.FindString(secret) == secret, k == destination && secrecy.Path.MatchString(secret):
			case !has(&t.plain, secret):
				x.hide(start, end)
			case !secrecy.Path.MatchString(secret):
				x.mark(start, end)
			}
		})
	}
	return strings.ReplaceAll(x.String(), unknownMark, t.unknown)
}

// each calls found for every occurrence of part.
func (x *text) each(part string, found func(start, end int)) {
	for at := 0; ; {
		i := strings.Index(x.s[at:], part)
		if i < 0 {
			return
		}
		at += i + len(part)
		found(at-len(part), at)
	}
}

func (x *text) hide(start, end int) { x.spans = append(x.spans, [2]int{start, end}) }

// String returns the text with Hidden for each run of marked bytes.
func (x *text) String() string {
	if len(x.spans) == 0 {
		return x.s
	}
	slices.SortFunc(x.spans, func(a, b [2]int) int { return a[0] - b[0] })
	var out strings.Builder
	done := 0
	for i := 0; i < len(x.spans); {
		start, end := x.spans[i][0], x.spans[i][1]
		for ; i < len(x.spans) && x.spans[i][0] <= end; i++ {
			end = max(end, x.spans[i][1])
		}
		parts := strings.Split(x.s[start:end], unknownMark)
		for j, part := range parts {
			if strings.TrimSpace(part) != "" {
				parts[j] = Hidden
			}
		}
		out.WriteString(x.s[done:start] + strings.Join(parts, unknownMark))
		done = end
	}
	return out.String() + x.s[done:]
}

// quoteAt returns the quote that is open before an offset, or 0. Only in commands does one span lines.
func (x *text) quoteAt(offset int) byte {
	if x.quotes == nil {
		x.quotes = make([]byte, len(x.s)+2)
		var open byte
		for i := 0; i < len(x.s); i++ {
			c := x.s[i]
			switch {
			case c == '\\' && open != '\'':
				i++
				x.quotes[i] = open
			case c == '#' && open == 0 && x.kind == shell && x.startsLine(i): // an apostrophe in a comment opens nothing
				comment, _, _ := strings.Cut(x.s[i:], "\n")
				i += len(comment) - 1
			case c == open, c == '\n' && x.kind < command:
				open = 0
			case open == 0 && (c == '"' || c == '\''):
				open = c
			}
			x.quotes[i+1] = open
		}
	}
	return x.quotes[offset]
}

// window bounds the text before and after a value that decides what the value is.
const window = 200

func (x *text) before(offset int) string { return x.s[max(0, offset-window):offset] }
func (x *text) after(offset int) string  { return x.s[offset:min(len(x.s), offset+window)] }

// startsLine reports whether only indentation precedes an offset.
func (x *text) startsLine(offset int) bool {
	before := strings.TrimRight(x.s[:offset], " \t")
	return before == "" || before[len(before)-1] == '\n'
}

// These match the text before a value.
var (
	beforeProgram = lazyregexp.New("(?:^|[;&|`]|\\$\\(|(?:^|\\s)(?:sudo|env|exec|nohup|then|do|else|xargs|source|(?:ba|da|z)?sh) )\\s*$")
	beforeScript  = lazyregexp.New(`(?:\b(?:(?:ba|da|z)?sh|su|python3?) (?:[^;|&'"]* )?-[a-z]*c|\beval|\bssh [^;|&'"]*) +['"]$|^\s*['"]$`)
	beforeEcho    = lazyregexp.New(`\b(?:echo|printf) +['"]?$`)
	beforePath    = lazyregexp.New(`(?:^|[\s='"])(?:~|\.\.?)?/[\w./-]*$`)
	beforeData    = lazyregexp.New(`(?:[=:>'"]|(?i:bearer|basic|token|secret|pass(?:word|phrase)?)) *$`)
	shortOption   = lazyregexp.New(`(?:^|\s)-[a-zA-Z]$`)
)

var (
	intoInterpreter = lazyregexp.New(`^[^;&\n]*\| *(?:sudo +)?(?:\S*/)?(?:(?:ba|da|z)?sh|xargs|at|perl|python3?)\b`)
	restOfHost      = lazyregexp.New(`^[\w.-]*(?::\d+)?(?:$|[/\s'"])`)
	restOfSetting   = lazyregexp.New(`^(?:[ \t]+|=)\S`)
	setting         = lazyregexp.New(`^[A-Za-z][A-Za-z_.-]*=[^=]`)
	keyBlob         = lazyregexp.New(`(?:ssh-|ecdsa-|sk-)[\w@.-]+ (?:AAAA[\w+/=]*|A{0,3})$`)
)

// isValue reports whether a weak secret stands as a value, rather than as a part of a word or the name of a setting.
func (x *text) isValue(start, end int) bool {
	inWord := start > 0 && isAlphanumeric(x.s[start-1]) && !shortOption.MatchString(x.before(start)) || end < len(x.s) && isAlphanumeric(x.s[end])
	return !inWord && (x.kind != content || !x.startsLine(start) || !restOfSetting.MatchString(x.after(end)))
}

// mark hides a secret unless it is a destination or could be code where it stands.
func (x *text) mark(start, end int) {
	v, before, after := x.s[start:end], x.before(start), x.after(end)
	if x.kind == request {
		x.hide(start, end)
		return
	}
	names := x.kind == destination || beforePath.MatchString(before) || strings.HasSuffix(before, "://") && restOfHost.MatchString(after)
	if (names && v == strings.ToLower(v) && !isGenerated(v) && !secrecy.MayNameSecret(v)) || keyBlob.MatchString(before) || x.isProgram(start, end) {
		return
	}
	stop := strings.IndexAny(v, " \t")
	active := false // it is more than one word for whatever reads the text
	switch x.kind {
	case shell:
		stop = strings.IndexAny(v, " \t;&|<>()`")
		active = stop >= 0 && x.quoteAt(start) == 0
	case command:
		active = stop >= 0 && x.quoteAt(start) == 0
	case content:
		if x.startsLine(start) && (stop >= 0 || setting.MatchString(v)) {
			return
		}
		active = stop >= 0 && !beforeData.MatchString(before)
	default:
	}
	if !active && !secrecy.Code.MatchString(v) {
		x.hide(start, end)
		return
	}
	first := v[:max(0, strings.IndexAny(v, " \t;&|<>()`$'\""))]
	if first != "" && !ordinary.MatchString(first) && !secrecy.IsPublic(first) && first[0] != '-' && !strings.Contains(first, "=") {
		x.hide(start, start+len(first))
	}
}

// isProgram reports whether a value in a command stands where a program or a script is expected.
func (x *text) isProgram(start, end int) bool {
	before := x.before(start)
	switch {
	case x.kind < command:
		return false
	case beforeScript.MatchString(before), beforeEcho.MatchString(before) && intoInterpreter.MatchString(x.after(end)):
		return true
	case x.quoteAt(start) != 0:
		return false
	}
	// A line may also be one of a here-document.
	return beforeProgram.MatchString(before) || x.startsLine(start) && (ordinary.MatchString(x.s[start:end]) || strings.Contains(x.s[start:end], " "))
}

// Message masks a text for people, such as an error or the name of a task.
func (t *Task) Message(s string) string { return t.mask(t.run.For(t.host).Hide(s), message, true) }

// Content masks the content of a file.
func (t *Task) Content(s string) string { return t.mask(t.withoutBlocks(s), kindOfFile(s), true) }

// Output masks the secrets that their position shows in what a program has printed.
func Output(s string) string {
	x := &text{s: s, kind: content}
	x.markPositions()
	return x.String()
}

// Script masks the content of a script.
func (t *Task) Script(s string) string { return t.mask(t.withoutBlocks(s), shell, true) }

// Name masks the name of a user, a host or a file.
func (t *Task) Name(s string) string { return t.mask(s, destination, true) }

// Again masks, in a text that is masked already or is literal, the secrets that are known by origin.
func (t *Task) Again(s string) string { return t.mask(s, data, false) }

// ReadsSecret reports whether the source of a template names a variable that holds a secret.
func ReadsSecret(source string) bool {
	_, expressions, _ := strings.Cut(source, "{")
	return slices.ContainsFunc(name.FindAllString(expressions, -1), secrecy.SecretName)
}
