package masking

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"html"
	"net/url"
	"slices"
	"strings"
	"unicode/utf16"

	"volant/internal/py/value"
)

// spelling is a form of a secret. shares has sharesPrevious and sharesNext.
type spelling struct {
	text   string
	shares scope
}

// spellings are the forms that filters and programs give a secret, itself included.
func spellings(secret string) []spelling {
	out := []spelling{{text: secret}}
	addSharing := func(shares scope, texts ...string) {
		for _, text := range texts {
			if form := (spelling{text, shares}); len(text) >= MinLength && !slices.Contains(out, form) {
				out = append(out, form)
			}
		}
	}
	add := func(texts ...string) { addSharing(0, texts...) }
	add(quotings(secret)...)
	once := slices.Clone(out)
	for i, quoted := range once {
		text := quoted.text
		if i > 0 { // such as to_json | quote
			add(quotings(text)...)
		}
		add(escapes(text)...)
		for _, form := range inBase64Forms([]byte(text)) {
			encoded := form.text
			addSharing(form.shares, encoded)
			if strings.ContainsAny(encoded, "+/") {
				addSharing(form.shares, urlAlphabet.Replace(encoded), url.QueryEscape(encoded), strings.ReplaceAll(encoded, "+", "%2B"))
			}
		}
	}
	var wide []byte // b64encode(encoding='utf-16-le'), for PowerShell
	for _, unit := range utf16.Encode([]rune(secret)) {
		wide = binary.LittleEndian.AppendUint16(wide, unit)
	}
	for _, form := range inBase64Forms(wide) {
		addSharing(form.shares, form.text)
	}
	add(strings.ToUpper(secret), strings.ToLower(secret), hex.EncodeToString([]byte(secret)))
	return out
}

var (
	urlAlphabet = strings.NewReplacer("+", "-", "/", "_")
	pathEscapes = strings.NewReplacer("+", "%20", "%2F", "/")
	htmlInJSON  = strings.NewReplacer("<", `\u003c`, ">", `\u003e`, "&", `\u0026`, "'", `\u0027`)
	inPython    = strings.NewReplacer(`\`, `\\`, "'", `\'`)
)

// quotings are the forms of a text inside a string of a shell, YAML, Python or JSON.
func quotings(text string) []string {
	if !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' || strings.ContainsRune(`'"\<>&`, r) }) {
		return nil
	}
	out := []string{strings.ReplaceAll(text, "'", `'"'"'`), strings.ReplaceAll(text, "'", `'\''`), strings.ReplaceAll(text, "'", "''"), inPython.Replace(text)}
	for _, quoted := range jsonForms(text) {
		out = append(out, quoted, htmlInJSON.Replace(quoted))
	}
	return out
}

// jsonForms are the forms of a text inside a JSON string, with and without escapes for non-ASCII characters.
func jsonForms(text string) (forms []string) {
	for _, raw := range []bool{false, true} {
		if quoted, err := value.EncodeJSON(text, value.JSONStyle{Indent: -1, Raw: raw}); err == nil {
			forms = append(forms, quoted[1:len(quoted)-1])
		}
	}
	return forms
}

// reprForms are the forms of a text inside the repr of a Python string. Whether that escapes
// an apostrophe depends on the rest of the string: it does if there is a double quote.
func reprForms(text string) []string {
	alone, beside := value.Repr(text), value.Repr(`"`+text)
	return []string{alone[1 : len(alone)-1], beside[2 : len(beside)-1]}
}

// escapes are the forms of a text inside a URL, HTML or a pattern.
func escapes(text string) []string {
	query := url.QueryEscape(text)
	if query == text && !strings.ContainsAny(text, "-.~") {
		return nil
	}
	return []string{
		query, url.PathEscape(text), pathEscapes.Replace(query), strings.ReplaceAll(query, "+", "%20"), html.EscapeString(text),
		backslashed(text, "()[]{}?*+-|^$\\.&~# \t"), backslashed(text, `].[^$*\`), // regex_escape for Python and for POSIX
	}
}

func isAlphanumeric(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
}

func backslashed(text, special string) string {
	var b strings.Builder
	for i := range len(text) {
		if strings.IndexByte(special, text[i]) >= 0 {
			b.WriteByte('\\')
		}
		b.WriteByte(text[i])
	}
	return b.String()
}

// inBase64Forms are the three forms that data has inside a longer base64 text, by how many
// bytes precede it. The first and last characters depend on its neighbors, and are dropped.
func inBase64Forms(data []byte) []spelling {
	out := make([]spelling, 3)
	for before := range out {
		text := base64.RawStdEncoding.EncodeToString(append(make([]byte, before), data...))
		out[before].text = text[(before*8+5)/6 : (before+len(data))*8/6]
		if before > 0 {
			out[before].shares |= sharesPrevious
		}
		if (before+len(data))%3 > 0 {
			out[before].shares |= sharesNext
		}
	}
	return out
}

// withSharedBits extends the range of a match by the characters that inBase64Forms has dropped.
// Each of them would reveal two or four bits of the secret.
func withSharedBits(text string, start, end int, s scope) (_, _ int) {
	if s&sharesPrevious != 0 {
		if start >= escapeLength && isEscapedDigit(text[start-escapeLength:]) {
			start -= escapeLength
		} else if start > 0 && isBase64Digit(text[start-1]) {
			start--
		}
	}
	if s&sharesNext != 0 {
		if isEscapedDigit(text[end:]) {
			end += escapeLength
		} else if end < len(text) && isBase64Digit(text[end]) {
			end++
		}
	}
	return start, end
}

// isBase64Digit also accepts the alphabet for URLs.
func isBase64Digit(c byte) bool { return isAlphanumeric(c) || strings.IndexByte("+/-_", c) >= 0 }

const escapeLength = len("%2B")

// isEscapedDigit reports whether a text begins with + or / as the query of a URL has them.
func isEscapedDigit(text string) bool {
	return strings.HasPrefix(text, "%2B") || strings.HasPrefix(text, "%2F")
}
