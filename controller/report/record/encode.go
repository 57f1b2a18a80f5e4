package record

import (
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"volant/controller/change/plan/redact"
	"volant/internal/masking"
	"volant/internal/py/value"
	"volant/internal/shorten"
)

const (
	maxText  = 64 << 10 // bytes of a text of a result that are kept
	maxBody  = 1 << 20  // bytes of a result that are kept whole
	maxDepth = 100

	// Past maxBody, only the start of each further value is kept, so that the result keeps its keys.
	briefText  = 1 << 10
	briefItems = 10
	briefKeys  = 200
	maxBrief   = maxBody + 256<<10 // past this, nested lists and dictionaries are only counted
)

// encoder writes values as JSON without secrets.
type encoder struct {
	b       []byte
	secrets *Secrets
	// prints says that the value is the result of a task such as debug, all of which is output.
	prints bool
	// shortLines cuts stdout_lines and stderr_lines of the result where their texts are cut.
	shortLines bool
}

// body is a value as a record has it.
func (s *Secrets) body(v any) []byte { return s.bodyWith(v, false) }

// bodyWith is body with a choice of encoder.shortLines.
func (s *Secrets) bodyWith(v any, shortLines bool) []byte {
	result, _ := v.(*value.Dict)
	e := encoder{secrets: s, prints: result.Lookup("_ansible_verbose_always") == true}
	e.shortLines = shortLines && !e.prints
	if stdout, _ := result.Str("stdout"); len(stdout) > maxText {
		e.b = make([]byte, 0, 9*maxText/4) // the text and its lines
	}
	e.value(v, "", 0)
	return e.b
}

// value writes v, which name leads to.
func (e *encoder) value(v any, name string, depth int) {
	if depth > maxDepth {
		e.text("...")
		return
	}
	switch v := v.(type) {
	case nil:
		e.b = append(e.b, "null"...)
	case bool:
		e.b = strconv.AppendBool(e.b, v)
	case int64:
		e.number(strconv.FormatInt(v, 10), name)
	case *big.Int:
		e.number(v.String(), name)
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			e.text(value.FloatText(v))
			return
		}
		e.number(value.FloatText(v), name)
	case *value.Dict:
		if depth > 0 {
			v = e.secrets.withShortDiffs(v)
		}
		e.dict(v, name, depth)
	case *value.List:
		e.list(v.Items, name, depth)
	case value.Tuple:
		e.list(v, name, depth)
	case *value.Set:
		e.list(v.Items(), name, depth)
	case *value.Vault:
		e.text(Hidden)
	case time.Time:
		e.text(value.FormatTime(v, "T"))
	default:
		text, ok := value.Text(v)
		if !ok {
			text = value.Str(v)
		}
		if text != "" && !maskedByModules[text] && SecretName(name) {
			text = Hidden
		}
		text = e.kept(text)
		if e.prints || outputs[name] { // such as a password hash in a file that cat prints
			text = redact.Output(text)
		}
		e.text(text)
	}
}

// outputs are the keys of a result that have what a program has printed.
var outputs = map[string]bool{"stdout": true, "stdout_lines": true, "stderr": true, "stderr_lines": true}

// kept returns as much of a text as there is room for.
func (e *encoder) kept(text string) string {
	limit := maxText
	if len(e.b) > maxBody {
		limit = briefText
	}
	return e.secrets.keptTo(text, limit)
}

// full reports whether a list or dictionary ends before its element i. Past maxBody it has brief elements.
func (e *encoder) full(i, brief, depth int) bool {
	return len(e.b) > maxBody && i >= brief || len(e.b) > maxBrief && depth > 0
}

// clip bounds a text.
func clip(text string) string { return clipTo(text, maxText) }

// clipTo keeps the start of a long text, and says how much is missing.
func clipTo(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	head := shorten.Text(text, limit, "")
	return fmt.Sprintf("%s... (%d bytes more)", head, len(text)-len(head))
}

// abridge is clipTo that also keeps the end, which says what the record itself lacks.
func abridge(text string, limit int) string {
	const tail = 200
	if len(text) <= limit+tail {
		return text
	}
	head := shorten.Text(text, len(text)-tail, "")
	return clipTo(head, limit) + " ...\n" + text[len(head):]
}

// minSecretDigits is the number of digits from which a number with the name of a secret is treated as one,
// and not as a count.
const minSecretDigits = 4

// number writes a number, or hides it where it is a secret.
func (e *encoder) number(text, name string) {
	if len(text) >= minSecretDigits && SecretName(name) || e.secrets.Hide(text) != text {
		e.text(Hidden)
		return
	}
	e.b = append(e.b, text...)
}

// maskedByModules is what modules write themselves in place of secrets.
var maskedByModules = map[string]bool{"VALUE_SPECIFIED_IN_NO_LOG_PARAMETER": true, "NOT_LOGGING_PASSWORD": true, Hidden: true}

func (e *encoder) list(items []any, name string, depth int) {
	items = e.secrets.HideWrapped(items)
	e.b = append(e.b, '[')
	short, size := e.shortLines && depth == 1 && outputs[name], 0
	for i, v := range items {
		if i > 0 {
			e.b = append(e.b, ',')
		}
		if e.full(i, briefItems, depth) || (short && size >= maxText) {
			e.text(fmt.Sprintf("... (%d items more)", len(items)-i))
			break
		}
		line, _ := v.(string)
		size += len(line) + 1
		e.value(v, name, depth+1)
	}
	e.b = append(e.b, ']')
}

// dict writes a dictionary. Everything in one with the name of a secret is secret, except in lists of
// accounts such as getent_passwd.
func (e *encoder) dict(d *value.Dict, called string, depth int) {
	secret := called != "" && SecretName(called) && !strings.HasSuffix(called, "passwd")
	e.b = append(e.b, '{')
	missing := 0
	for i := range d.Len() {
		k, v := d.At(i)
		name, ok := value.Text(k)
		if !ok {
			name = value.Str(k)
		}
		if e.full(i, briefKeys, depth) && (depth > 0 || !displayKeys[name]) {
			missing++
			continue
		}
		e.comma()
		if masking.Structural(name) && len(name) < briefText {
			e.text(name)
		} else {
			e.text(e.kept(name))
		}
		e.b = append(e.b, ':')
		if n, ok := v.(int64); ok && depth == 0 && masking.Counter(k) {
			e.b = strconv.AppendInt(e.b, n, 10)
			continue
		}
		if secret {
			name = called
		}
		e.value(v, name, depth+1)
	}
	if missing > 0 {
		e.comma()
		e.b = fmt.Appendf(e.b, `"...":"(%d keys more)"`, missing)
	}
	e.b = append(e.b, '}')
}

// displayKeys decide whether and how a result is shown. They are never cut.
var displayKeys = map[string]bool{"changed": true, "msg": true, "_ansible_verbose_always": true, "_ansible_no_log": true, "_ansible_item_label": true}

// comma separates a key from the previous entry of its dictionary.
func (e *encoder) comma() {
	if e.b[len(e.b)-1] != '{' {
		e.b = append(e.b, ',')
	}
}

// text writes a string. Invalid UTF-8 is replaced.
func (e *encoder) text(s string) {
	if !utf8.ValidString(s) {
		s = strings.ToValidUTF8(s, "?")
	}
	const hex = "0123456789abcdef"
	e.b = append(e.b, '"')
	from := 0
	for i := 0; i < len(s); i++ {
		c := s[i]
		if c >= 0x20 && c != '"' && c != '\\' {
			continue
		}
		e.b = append(e.b, s[from:i]...)
		from = i + 1
		switch c {
		case '"', '\\':
			e.b = append(e.b, '\\', c)
		case '\n':
			e.b = append(e.b, '\\', 'n')
		case '\t':
			e.b = append(e.b, '\\', 't')
		default:
			e.b = append(e.b, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
	}
	e.b = append(append(e.b, s[from:]...), '"')
}
