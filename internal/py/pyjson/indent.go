package pyjson

import (
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"volant/internal/py/value"
)

// Style is a way to write JSON.
type Style struct {
	ASCII bool // escape what is not ASCII
}

// Indented is Python's json.dumps(v, indent=4, sort_keys=True) with ansible-core's
// forms of encrypted text and dates.
func Indented(v any, style Style) string {
	var b strings.Builder
	style.write(&b, v, "\n")
	return b.String()
}

// text writes a string.
func (j Style) text(b *strings.Builder, s string) {
	var room [128]byte
	if j.ASCII {
		b.Write(AppendString(room[:0], s))
		return
	}
	b.WriteByte('"')
	for s != "" { // runs of ASCII as pyjson has them, the rest as it is
		n := strings.IndexFunc(s, func(r rune) bool { return r > '~' })
		if n < 0 {
			n = len(s)
		}
		if n > 0 {
			quoted := AppendString(room[:0], s[:n])
			b.Write(quoted[1 : len(quoted)-1])
			s = s[n:]
			continue
		}
		_, n = utf8.DecodeRuneInString(s)
		b.WriteString(s[:n])
		s = s[n:]
	}
	b.WriteByte('"')
}

func (j Style) write(b *strings.Builder, v any, indent string) {
	deeper := indent + "    "
	switch v := v.(type) {
	case *value.Dict:
		j.object(b, v, indent)
	case *value.List:
		j.array(b, v.Items, indent)
	case value.Tuple:
		j.array(b, v, indent)
	case *value.Set:
		j.array(b, v.Items(), indent)
	case *value.Vault:
		b.WriteString("{" + deeper + `"__ansible_vault": `)
		j.text(b, v.Ciphertext)
		b.WriteString(indent + "}")
	case string:
		j.text(b, v)
	case *value.Template:
		j.text(b, v.Text)
	case time.Time:
		j.text(b, value.FormatTime(v, "T"))
	case value.Date, value.TimeOfDay:
		j.text(b, value.Str(v))
	case []byte:
		j.text(b, string(v))
	default:
		text, err := Encode(v)
		if err != nil {
			text = AppendString(nil, value.Str(v))
		}
		b.Write(text)
	}
}

func (j Style) array(b *strings.Builder, items []any, indent string) {
	if len(items) == 0 {
		b.WriteString("[]")
		return
	}
	deeper := indent + "    "
	for i, e := range items {
		if i == 0 {
			b.WriteString("[" + deeper)
		} else {
			b.WriteString("," + deeper)
		}
		j.write(b, e, deeper)
	}
	b.WriteString(indent + "]")
}

func (j Style) object(b *strings.Builder, d *value.Dict, indent string) {
	if d.Len() == 0 {
		b.WriteString("{}")
		return
	}
	type entry struct {
		key string
		v   any
	}
	entries := make([]entry, 0, d.Len())
	for k, v := range d.All() {
		key, ok := value.Text(k)
		if !ok {
			text, err := Encode(k)
			if key = string(text); err != nil {
				key = value.Str(k)
			}
		}
		entries = append(entries, entry{key, v})
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return strings.Compare(a.key, b.key) })
	b.Grow(64 * len(entries)) // which doubles the buffer where append adds a quarter
	deeper := indent + "    "
	for i, e := range entries {
		if i == 0 {
			b.WriteString("{" + deeper)
		} else {
			b.WriteString("," + deeper)
		}
		j.text(b, e.key)
		b.WriteString(": ")
		j.write(b, e.v, deeper)
	}
	b.WriteString(indent + "}")
}
