package masking

import "strings"

// Mask replaces the registered secrets in a text for people.
func (m *Masker) Mask(text string) string { return m.mask(text, inText) }

// MaskField is Mask for a part of a result or of output for programs. Short secrets of other hosts
// do not apply, see RegisterFrom.
func (m *Masker) MaskField(text string) string { return m.mask(text, inFields) }

// MaskSummary is Mask without the secrets of managed hosts, for text that hosts must not be able to
// change, such as the recap.
func (m *Masker) MaskSummary(text string) string { return m.mask(text, byController) }

func (m *Masker) mask(text string, s scope) string {
	if m == nil {
		return text
	}
	return m.replace(text, m.placeholder, s)
}

// Hide replaces all secrets in text, registered or added, with Hidden.
func (m *Masker) Hide(text string) string {
	if !m.has(inRecords) {
		return text
	}
	return m.replace(m.hideWrapped(text), Hidden, inRecords)
}

// replace writes one placeholder for each run of secrets that overlap or touch, so that no part of any remains.
func (m *Masker) replace(text, placeholder string, s scope) string {
	if !m.has(s) {
		return text
	}
	var out strings.Builder
	done := 0 // text[:done] is written or replaced
	m.scan(text, s, func(start, end int) {
		if start > done || done == 0 {
			out.WriteString(text[done:start])
			out.WriteString(placeholder)
		}
		done = max(done, end)
	})
	if done == 0 {
		return text
	}
	out.WriteString(text[done:])
	return out.String()
}

// scan calls found for every occurrence of a secret of scope s, in the order of their starts.
func (m *Masker) scan(text string, s scope, found func(start, end int)) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.allHosts && s&byHost != 0 {
		s |= byHostShort
	}
	own := make([]*matcher, 0, 1)
	for _, host := range m.owners {
		if h := m.hosts[host]; h != nil && h.short.size > 0 {
			own = append(own, &h.short)
		}
	}
	for i := range len(text) {
		if m.texts.mayStart(text[i:]) {
			m.texts.match(text, i, s, found)
		}
		for _, short := range own {
			if short.mayStart(text[i:]) {
				short.match(text, i, s, found)
			}
		}
	}
}
