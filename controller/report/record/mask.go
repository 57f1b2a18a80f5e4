package record

import (
	"encoding/json"
	"net/url"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/internal/lazyregexp"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// Masked is the argument text of an ad hoc command, for approvers and the audit log.
//
// A whole module parameter with a name such as "password" is data, and is always masked.
// Any other text may reach a shell. There a value is masked only as far as it cannot be
// code: PASSWORD="$(touch x)" stays visible.
type Masked struct {
	Text    string   // the arguments, with Hidden in place of secret values
	Secrets []string // the values, also those that are not masked whole
	// Ambiguous reports that a value may be a secret as well as code, so that a reader of
	// Text cannot be sure what runs.
	Ambiguous bool

	whole bool // mask values even if they may be code
}

// MaskArguments masks the secrets in a module's arguments, given as key=value or as JSON.
func MaskArguments(module, args string) Masked {
	var m Masked
	m.Text = m.arguments(module, args)
	return m
}

// arguments tells the forms apart as run.Task does.
func (m *Masked) arguments(module, args string) string {
	shell := !playbook.Is(module, "command") || strings.Contains(args, "_uses_shell")
	bare := strings.TrimSuffix(args, "\n") // as --args-file reads it
	switch {
	case strings.HasPrefix(bare, "{") && strings.HasSuffix(bare, "}"):
		if _, err := pyjson.DecodeString(bare); err != nil || !json.Valid([]byte(bare)) {
			return m.text(args, true)
		}
		return m.json(args, shell)
	case playbook.FreeForm(module):
		return m.text(args, shell)
	}
	parts, err := playbook.SplitArgs(args)
	if err != nil {
		return m.text(args, true)
	}
	var out strings.Builder
	plain, at := 0, 0 // args[plain:at] has no key=value
	for _, part := range parts {
		part = strings.TrimSpace(part)
		i := strings.Index(args[at:], part)
		if i < 0 {
			break
		}
		begin := at + i
		at = begin + len(part)
		if key := parameter.FindString(part); key != "" {
			text, quote := part[len(key):], ""
			if n := len(text); n > 1 && isQuote(text[0]) && text[n-1] == text[0] {
				text, quote = text[1:n-1], text[:1]
			}
			out.WriteString(m.text(args[plain:begin], true) + key + quote + m.parameter(key[:len(key)-1], text, true) + quote)
			plain = at
		}
	}
	return out.String() + m.text(args[plain:], true)
}

var parameter = lazyregexp.New(`^\w+=`)

// parameter masks the value of a module parameter.
func (m *Masked) parameter(name, text string, shell bool) string {
	if text == "" || !secretWord(name) || m.template(text) {
		return m.text(text, shell)
	}
	m.Secrets = append(m.Secrets, text)
	return Hidden
}

// template reports whether a value is a template, which is shown as it is.
func (m *Masked) template(text string) bool {
	return !m.whole && (strings.Contains(text, "{{") && strings.Contains(text, "}}") || strings.Contains(text, "{%") && strings.Contains(text, "%}"))
}

// jsonScalar is a string or a number in valid JSON, with the colon that follows a key.
var jsonScalar = lazyregexp.New(`("(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*)(\s*:)?`)

// json masks the values of a JSON object, and leaves its layout alone.
func (m *Masked) json(args string, shell bool) string {
	var out strings.Builder
	var key string     // of the current value
	var words []string // the earlier items of a list, which may be a command line
	from, last, depth := 0, 0, 0
	parsed := evaluates.MatchString(args) // its items may be parsed again
	for _, at := range jsonScalar.FindAllStringSubmatchIndex(args, -1) {
		text, gap := args[at[2]:at[3]], args[last:at[0]]
		last = at[1]
		depth += strings.Count(gap, "{") + strings.Count(gap, "[") - strings.Count(gap, "}") - strings.Count(gap, "]")
		if strings.TrimSpace(gap) != "," {
			words = nil
		}
		if strings.Contains(gap, "}") {
			key = ""
		}
		if text[0] == '"' && json.Unmarshal([]byte(text), &text) != nil {
			continue
		}
		if at[4] >= 0 {
			key = text
			continue
		}
		n := len(words)
		option := n > 0 && strings.HasPrefix(words[n-1], "--") && secretWord(words[n-1]) && !strings.HasPrefix(text, "-")
		var shown string
		switch {
		case depth == 1:
			shown = m.parameter(key, text, shell)
		case text == "" || !option && !secretWord(key) || m.template(text):
			shown = m.text(text, true) // an item may be the script of sh -c
		default: // a module may turn a list or a dictionary into a command line
			m.Secrets = append(m.Secrets, text)
			rest := text[inert(text):]
			m.Ambiguous = m.Ambiguous || parsed || rest != "" || option && n > 1 && wantsValue(words[n-2])
			shown = Hidden
			if !m.whole && (parsed || key != "argv") {
				shown += rest
			}
		}
		words = append(words, text)
		if encoded, err := value.EncodeJSON(shown, value.JSONStyle{Indent: -1, Raw: true}); err == nil && shown != text {
			out.WriteString(args[from:at[2]] + encoded)
			from = at[3]
		}
	}
	return out.String() + args[from:]
}

// secretWord is SecretName for command lines, which also have names such as SSHPASS.
func secretWord(name string) bool {
	name = strings.ToLower(name)
	if hasEnd(name, "askpass", "ask-pass", "bypass", "nopasswd") || strings.HasPrefix(name, "--no-") || strings.HasPrefix(name, "--ask-") {
		return false
	}
	return SecretName(name) || strings.HasSuffix(name, "pass")
}

// wantsValue reports whether a word may be an option that takes the next word. In
// "env -u --password reboot", reboot is the program.
func wantsValue(word string) bool {
	return strings.HasPrefix(word, "-") && !strings.Contains(word, "=")
}

// text masks the secrets in a text that may be a command line.
func (m *Masked) text(text string, shell bool) string {
	var out strings.Builder
	var s *script
	from, done := 0, 0 // text[:from] is written, text[:done] is examined
	for _, l := range leads(text) {
		if l.to < done {
			continue
		}
		if s == nil {
			s = newScript(text, shell)
		}
		begin, end, quote := s.value(l)
		secret := text[begin:end]
		switch {
		case secret == "", l.kind == leadOption && quote == 0 && strings.IndexByte("-#", secret[0]) >= 0, m.template(secret):
			continue
		case !m.whole && shell && quote != '\'' && strings.IndexByte("$`", secret[0]) >= 0: // it is computed, and no secret itself
			continue
		}
		m.Secrets = append(m.Secrets, secret)
		if decoded, err := url.PathUnescape(secret); l.kind == leadURL && err == nil && decoded != secret {
			m.Secrets = append(m.Secrets, decoded)
		}
		done = end
		if !m.whole {
			n, ambiguous := s.maskable(l, secret, quote)
			end, m.Ambiguous = begin+n, m.Ambiguous || ambiguous
		}
		if end > begin {
			out.WriteString(text[from:begin] + Hidden)
			from = end
		}
	}
	return m.tokensInURLs(out.String() + text[from:])
}

// urlToken is a token that stands in a URL as its user, or a signature in its query.
var urlToken = lazyregexp.New(`(https?://)([\w.~%-]{16,})(@)|([?&][\w.-]*(?i:signature)=)([\w.~%+/=-]+)`)

func (m *Masked) tokensInURLs(text string) string {
	for _, found := range urlToken.FindAllStringSubmatch(text, -1) {
		m.Secrets = append(m.Secrets, found[2]+found[5])
	}
	return urlToken.ReplaceAllString(text, "${1}${4}"+Hidden+"${3}")
}
