package trust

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
}

// TagsOf returns the tags of text; none if it is not the operator's.
func TagsOf(text string) Tags {
	if b := blockOf(text); b.tags != nil {
		return *b.tags
	}
	return Tags{}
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
