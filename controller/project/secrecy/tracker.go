package secrecy

import (
	"hash/maphash"
	"strings"
	"sync"
	"sync/atomic"

	"volant/internal/masking"
	"volant/internal/py/value"
)

// Tracker has what the Readers of one run share. It is safe for concurrent use. The methods of a
// nil Tracker do nothing.
type Tracker struct {
	masker *masking.Masker
	seed   maphash.Seed

	hasMarks  atomic.Bool
	variables sync.Map // *markedValues by the name of a variable

	// containers has what was found in large lists and dictionaries, which every host may read.
	containers [1024]atomic.Pointer[examined]
}

// NewTracker returns the Tracker of a run with these secrets. It returns nil if m is nil.
func NewTracker(m *masking.Masker) *Tracker {
	if m == nil {
		return nil
	}
	return &Tracker{masker: m, seed: maphash.MakeSeed()}
}

// markedValues has hashes of the texts that marked tasks have stored in variables of one name.
//
// A mark is tied to the name and the value, and not to a host. So it also holds after run_once,
// delegate_facts and add_host, and it ends when another task overwrites the variable.
type markedValues struct {
	mu     sync.RWMutex
	hashes map[uint64]bool
}

// variableKey is the same for a fact and for the variable that is made of it.
func variableKey(name string) string { return strings.TrimPrefix(name, "ansible_") }

// MarkVariable makes a task marked if it reads the variable, and uses one of the texts in v.
// If keep is not nil, only the texts for which it returns true count.
func (t *Tracker) MarkVariable(name string, v any, keep func(text string) bool) {
	if t == nil {
		return
	}
	var hashes []uint64
	eachText(v, 0, func(text string) {
		isCount := isContainer(v) && len(text) < minDigits && isNumber(text) // such as rc
		if strings.TrimSpace(text) != "" && !isCount && (keep == nil || keep(text)) {
			hashes = append(hashes, maphash.String(t.seed, text))
		}
	})
	if len(hashes) == 0 {
		return
	}

	stored, _ := t.variables.LoadOrStore(variableKey(name), &markedValues{hashes: map[uint64]bool{}})
	marked, _ := stored.(*markedValues)
	marked.mu.Lock()
	defer marked.mu.Unlock()
	for _, hash := range hashes {
		marked.hashes[hash] = true
	}
	t.hasMarks.Store(true)
}

// MarkPassword is MarkVariable for a variable that is certainly a secret, such as the answer to a
// hidden prompt. It marks only what masking does not cover.
func (t *Tracker) MarkPassword(name string, v any) { t.MarkVariable(name, v, t.Uncovered) }

// Uncovered reports whether masking would leave a part of a text visible.
func (t *Tracker) Uncovered(text string) bool {
	return strings.TrimSpace(strings.ReplaceAll(t.masker.Hide(text), masking.Hidden, "")) != ""
}

// marksOf returns nil if no variable of that name is marked.
func (t *Tracker) marksOf(name string) *markedValues {
	if !t.hasMarks.Load() {
		return nil
	}
	stored, _ := t.variables.Load(variableKey(name))
	marked, _ := stored.(*markedValues)
	return marked
}

func (m *markedValues) has(seed maphash.Seed, text string) bool {
	if m == nil {
		return false
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.hashes[maphash.String(seed, text)]
}

// eachText calls visit for the texts and numbers in v, except for keys and for templates that are
// not rendered.
func eachText(v any, depth int, visit func(text string)) {
	if depth > value.MaxDepth {
		return
	}
	if d, ok := v.(*value.Dict); ok {
		for i := range d.Len() {
			_, entry := d.At(i)
			eachText(entry, depth+1, visit)
		}
		return
	}
	for _, item := range itemsOf(v) {
		eachText(item, depth+1, visit)
	}
	if text, ok := textOf(v); ok {
		visit(text)
	}
}

// itemsOf returns nil unless v is a sequence.
func itemsOf(v any) []any {
	switch v := v.(type) {
	case *value.List:
		return v.Items
	case value.Tuple:
		return v
	case *value.Set:
		return v.Items()
	}
	return nil
}

// textOf returns a text or a number as it would be printed.
func textOf(v any) (text string, ok bool) {
	switch v := v.(type) {
	case string:
		return v, true
	case value.Markup:
		return string(v), true
	case []byte:
		return string(v), true
	case *value.Template:
		return v.Text, !isTemplate(v.Text)
	case int64, float64:
		return value.Str(v), true
	}
	return "", false
}

func isTemplate(text string) bool {
	return strings.Contains(text, "{{") || strings.Contains(text, "{%") || strings.Contains(text, "{#")
}

func isContainer(v any) bool {
	switch v.(type) {
	case *value.Dict, *value.List, value.Tuple, *value.Set:
		return true
	}
	return false
}

func isNumber(text string) bool { return strings.Trim(text, "-0123456789") == "" }
