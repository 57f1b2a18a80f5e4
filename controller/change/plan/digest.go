package plan

import (
	"bytes"
	"slices"
	"strings"

	"volant/controller/change/plan/redact"
)

// digester makes the digests of one item's binding.
type digester struct {
	*Collector
	it     *Item
	shown  string // the texts of the entry
	hidden bool   // see Collector.show
}

func (c *Collector) digester(it *Item, s texts, hidden bool) digester {
	return digester{c, it, strings.Join([]string{it.Module, s.args, s.environment, s.becomeUser, s.diff}, "\n"), hidden}
}

func (d digester) arguments() string {
	text := d.it.arguments(d.it.terms())
	return d.digest(text, text, func(b *Binding) string { return b.Args }, d.visible(text))
}

func (d digester) effect() string {
	text := d.it.Effect(d.it.Outcome.Value)
	return d.digest(text, text, func(b *Binding) string { return b.Effect }, d.visible(text))
}

func (d digester) content() string {
	source := d.it.rendered()
	public := d.visible(source)
	if public != nil && !d.hidden { // a diff has only a part of the file
		var lines strings.Builder
		for line := range strings.Lines(d.masker(d.it).Content(string(source))) {
			if strings.Contains(line, redact.Hidden) || !mayAssignSecret(line) {
				lines.WriteString(line)
			}
		}
		*public = lines.String()
	}
	return d.digest(d.it.Content(), source, func(b *Binding) string { return b.Content }, public)
}

// visible returns nil for a text without secrets, and otherwise a text whose words are none.
func (d digester) visible(text []byte) *string {
	switch {
	case d.key.secret || len(text) == 0 && !d.hidden:
		return nil
	case d.hidden:
		return new(d.it.Host)
	case strings.Contains(d.shown, redact.Hidden) || d.holdsSecret(d.it.Host, text):
		return new(d.shown)
	}
	return nil
}

// digest returns the digest of a text. Unless public is nil, the other words of source are secrets.
//
// Which secrets are known depends on the other hosts of a run. So the check before an apply keeps the
// form of the planned digest, which field selects.
func (d digester) digest(text, source []byte, field func(*Binding) string, public *string) string {
	var digest string
	if public == nil || len(text) == 0 {
		digest = d.key.Digest(text, false)
	} else {
		digest = d.key.digestWords(d.it.Host, text, source, secretWords(source, *public))
	}
	planned := d.key.planned[d.it.Host][d.it.ID]
	if slices.ContainsFunc(planned, func(b *Binding) bool { return field(b) == digest }) {
		return digest
	}
	for _, b := range planned {
		if d.key.matchesWords(field(b), text, source) {
			return field(b)
		}
	}
	return digest
}

// words divides a text, which may be JSON, so that a secret is seldom one word with a host's name or address.
func words(text []byte) [][]byte {
	return bytes.FieldsFunc(text, func(r rune) bool { return r <= ' ' || strings.ContainsRune(`"\=@,{}`, r) })
}

// secretWords returns the places of the words of source that public lacks.
func secretWords(source []byte, public string) (places []int) {
	known := map[string]bool{}
	for _, word := range words([]byte(public)) {
		known[string(word)] = true
	}
	for i, word := range words(source) {
		if !known[string(word)] {
			places = append(places, i)
		}
	}
	return places
}

// rendered returns the distinct contents that the action has made in memory.
func (it *Item) rendered() []byte {
	it.mu.Lock()
	defer it.mu.Unlock()
	sorted := slices.SortedFunc(slices.Values(it.texts), bytes.Compare)
	return it.Project.portable(bytes.Join(slices.CompactFunc(sorted, bytes.Equal), []byte("\n")))
}
