package trust

import "volant/internal/py/value"

// ansible-core tags strings, and a tag stays on a string for as long as nothing makes
// another string of it. Python plugins see two of these tags, which are kept with the
// memory that a text lies in.

// Tags say where a text of the operator comes from.
type Tags struct {
	// Source is set for a text that stands, as it is, in a playbook, inventory or
	// variables file and is not marked !unsafe. Derived text and the contents of
	// files that lookups read may be Known, but never have it.
	Source bool
	// Ciphertext is what the text was decrypted from, or "".
	Ciphertext string
	// Verbatim is set for a text that must not be parsed as a list, mapping or other literal.
	// Unlike the other tags, any text may have it.
	Verbatim bool

	origin  value.Pos // see WithOrigin
	foreign bool      // the text has an origin, but is not the operator's
}

// TagsOf returns the tags of text; none if it is not the operator's.
func TagsOf(text string) Tags {
	if b := blockOf(text); b.tags != nil {
		return *b.tags
	}
	return Tags{}
}

// WithOrigin returns a copy of text for which OriginOf reports pos. The copy is the
// operator's only if text is: an origin gives no trust.
func WithOrigin(text string, pos value.Pos) string {
	if text == "" || pos.IsZero() {
		return text
	}
	known, path := find(text)
	tags := TagsOf(text)
	tags.origin, tags.foreign = pos, !known
	return keep(text, path, &tags)
}

// WithVerbatim returns text with the tag Verbatim set or cleared. It is the operator's only if text is.
func WithVerbatim(text string, verbatim bool) string {
	tags := TagsOf(text)
	if text == "" || tags.Verbatim == verbatim {
		return text
	}
	known, path := find(text)
	tags.Verbatim, tags.foreign = verbatim, !known
	return keep(text, path, &tags)
}

// OriginOf returns the position that WithOrigin gave v, or the zero position.
func OriginOf(v any) value.Pos {
	text, _ := v.(string)
	return TagsOf(text).origin
}

// KeepDecrypted is Keep for the plaintext of an encrypted value.
func KeepDecrypted(text, ciphertext string) string {
	return keep(text, false, &Tags{Ciphertext: ciphertext})
}

// LoadSource is Load for a text that has the tag Source.
func LoadSource(text string) string {
	a, _ := sources.Get().(*Arena)
	text = a.Keep(text)
	sources.Put(a)
	return text
}
