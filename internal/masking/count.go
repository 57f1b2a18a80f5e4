package masking

import (
	"strings"

	"volant/internal/py/value"
)

// maxSources bounds the names that SetSource keeps.
const maxSources = 10_000

// IsEmpty reports whether Hide changes no text.
func (m *Masker) IsEmpty() bool { return !m.has(inRecords) }

// Count returns how many secrets Hide would find in a text. Those that overlap count as one.
func (m *Masker) Count(text string) int { return m.count(text, inRecords) }

// CountCertain is Count without the texts of AddPrecaution.
func (m *Masker) CountCertain(text string) int { return m.count(text, inRecords&^precaution) }

func (m *Masker) count(text string, s scope) (n int) {
	if !m.has(s) {
		return 0
	}
	done := 0
	m.scan(text, s, func(start, end int) {
		if start >= done {
			n++
		}
		done = max(done, end)
	})
	return n
}

// Inferred reports whether Infer has added exactly this text, and hides it wherever it occurs.
func (m *Masker) Inferred(text string) bool { return m.hasText(text, inferred) }

// IsPassword reports whether a text is a short one that AddShort or DiscoverPassword was given.
func (m *Masker) IsPassword(text string) bool { return m.hasText(Trim(text), shortPassword) }

func (m *Masker) hasText(text string, s scope) bool {
	if !m.has(s) {
		return false
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.texts.scopeOf(text)&s != 0
}

// AddExact hides a text of any length, without other spellings.
func (m *Masker) AddExact(text string) { m.addAs(text, added) }

// AddDerived hides a text that was computed from a secret, if it is long enough.
func (m *Masker) AddDerived(text string) {
	if text = strings.TrimSpace(text); len(text) >= MinLength {
		m.addAs(text, added)
	}
}

func (m *Masker) addAs(text string, s scope) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if text != "" && m.texts.size < maxTexts {
		m.insert(&m.texts, text, s)
	}
}

// Infer hides a line that is a secret only by the name of its variable. Below MinLength, it is
// hidden where it stands as a word. Declared leaves it out.
func (m *Masker) Infer(line string) {
	if len(line) < MinLength {
		m.addAs(line, inferredWord)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.add(line, inferred)
}

// AddPrecaution is AddValue for a value that is probably no secret, such as an extra variable.
func (m *Masker) AddPrecaution(v any) {
	m.take(v, func(texts ...string) {
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, text := range texts {
			m.add(text, precaution)
		}
	})
}

// Declared is In without the secrets of Infer. A plan has its own rules for those, because an
// approver must see code under any name.
func (m *Masker) Declared(v any) []string { return m.in(v, inRecords&^(inferred|inferredWord)) }

// CertainIn is In without the texts of AddPrecaution.
func (m *Masker) CertainIn(v any) []string { return m.in(v, inRecords&^precaution) }

// SetSource notes that a rendered name reveals a secret which masking cannot cover.
func (m *Masker) SetSource(rendered string, source *value.Template) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.sources == nil {
		m.sources = map[string]string{}
	}
	if len(m.sources) < maxSources {
		m.sources[rendered] = source.Text
	}
}

// Unrendered returns the name of a play, task or handler as it was written, if SetSource was called
// for it. Otherwise it returns the name itself. The name may begin with that of a role.
func (m *Masker) Unrendered(name string) string {
	if m == nil {
		return name
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	if source, ok := m.sources[name]; ok {
		return source
	}
	role, bare, _ := strings.Cut(name, " : ")
	if source, ok := m.sources[bare]; ok {
		return role + " : " + source
	}
	return name
}
