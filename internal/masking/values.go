package masking

import (
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"volant/internal/py"
	"volant/internal/py/value"
)

// maxDepth bounds the nesting of values that are searched.
const maxDepth = 200

// leaves calls visit for everything in v except containers, keys, nil and booleans.
func leaves(v any, depth int, visit func(any)) {
	if depth > maxDepth {
		return
	}
	var items []any
	switch v := v.(type) {
	case nil, bool:
	case *value.Dict:
		for _, e := range v.All() {
			leaves(e, depth+1, visit)
		}
	case *value.List:
		items = v.Items
	case value.Tuple:
		items = v
	default:
		visit(v)
	}
	for _, e := range items {
		leaves(e, depth+1, visit)
	}
}

// In returns the secrets that occur in the texts and numbers of v, as they are spelled there.
func (m *Masker) In(v any) []string { return m.in(v, inRecords) }

// RegisteredIn is In for registered secrets only.
func (m *Masker) RegisteredIn(v any) []string { return m.in(v, inFields) }

func (m *Masker) in(v any, s scope) []string {
	if !m.has(s) {
		return nil
	}
	var found map[string]bool
	leaves(v, 0, func(v any) {
		text := value.Str(v)
		m.scan(text, s, func(start, end int) {
			if found == nil {
				found = map[string]bool{}
			}
			found[text[start:end]] = true
		})
	})
	return slices.Sorted(maps.Keys(found))
}

// Structural reports whether key is one of the keys that programs look for in a task's result.
// They are no secret, and a result without them would be misread.
func Structural(key string) bool {
	switch key {
	case "changed", "failed", "skipped", "unreachable", "msg", "rc", "results", "item", "attempts", "retries", "censored",
		"stdout", "stdout_lines", "stderr", "stderr_lines", "invocation", "module_args", "ansible_facts", "ansible_job_id",
		"ansible_loop_var", "ansible_index_var", "ansible_loop", "skip_reason", "exception", "warnings", "deprecations",
		"diff", "before", "after", "before_header", "after_header", "prepared", "ansible_host":
		return true
	}
	return strings.HasPrefix(key, "_ansible_")
}

// Counter reports whether the top level of a result has the controller's count of attempts under key.
func Counter(key any) bool { return key == "attempts" || key == "retries" }

// MaskValue masks the registered secrets in the texts, numbers and keys of v. A number that contains
// one becomes a text. It does not change v, and returns v itself if there is nothing to mask.
func (m *Masker) MaskValue(v any) any {
	if m.Active() {
		v, _ = m.maskValue(v, 0)
	}
	return v
}

// MaskDict is MaskValue for a dictionary, which may be nil.
func (m *Masker) MaskDict(d *value.Dict) *value.Dict {
	if m.Active() {
		d, _ = m.maskDict(d, 0)
	}
	return d
}

func (m *Masker) maskValue(v any, depth int) (masked any, changed bool) {
	if depth > maxDepth {
		return "...", true
	}
	var items []any
	switch v := v.(type) {
	case *value.Dict:
		return m.maskDict(v, depth)
	case *value.List:
		items = v.Items
	case value.Tuple:
		items = v
	case *value.Set:
		items = v.Items()
	case *value.Vault: // decrypting it may register it
		if plain, err := v.Decrypt(); err == nil {
			return m.MaskField(plain), true
		}
	case string, *value.Template, value.Markup, int64, float64, *big.Int:
		text := value.Str(v)
		if masked := m.MaskField(text); masked != text {
			return masked, true
		}
	}
	for i, item := range items {
		if item, ok := m.maskValue(item, depth+1); ok {
			if !changed {
				items, changed = slices.Clone(items), true
			}
			items[i] = item
		}
	}
	if changed {
		return value.ListOf(items...), true
	}
	return v, false
}

func (m *Masker) maskDict(d *value.Dict, depth int) (masked *value.Dict, changed bool) {
	if d == nil {
		return nil, false
	}
	var out *value.Dict       // nil until the first change
	var copies map[string]int // how many keys became the same text
	for i := range d.Len() {
		key, item := d.At(i)
		var newKey, newItem bool
		if _, count := item.(int64); !count || depth > 0 || !Counter(key) {
			item, newItem = m.maskValue(item, depth+1)
		}
		if name, _ := value.Text(key); !Structural(name) {
			key, newKey = m.maskValue(key, depth+1)
		}
		if out == nil {
			if !newKey && !newItem {
				continue
			}
			out, copies = value.NewDict(d.Len()), map[string]int{}
			for j := range i {
				out.Set(d.At(j))
			}
		}
		for base := key; out.Has(key); {
			name := value.Str(base)
			copies[name]++
			key = fmt.Sprintf("%s (%d)", name, copies[name]+1)
		}
		out.Set(key, item)
	}
	if out == nil {
		return d, false
	}
	ResplitLines(d, out, m.MaskField)
	return out, true
}

// ResplitLines replaces stdout_lines and stderr_lines in out with the lines of the masked stdout and stderr
// of result. A secret of several lines is not found in any single one.
func ResplitLines(result, out *value.Dict, mask func(string) string) {
	for _, key := range []string{"stdout", "stderr"} {
		text, _ := result.Str(key)
		if !strings.ContainsAny(text, "\r\n") || !result.Has(key+"_lines") {
			continue
		}
		if masked := mask(text); masked != text && value.Equal(result.Lookup(key+"_lines"), value.Strings(py.SplitLines(text, false)...)) {
			out.Set(key+"_lines", value.Strings(py.SplitLines(masked, false)...))
		}
	}
}
