package compare

import (
	"fmt"
	"strings"

	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// absent stands for a key or a line that one engine does not have.
type absent struct{}

// unstable matches the fields that change by themselves, or that describe the login and not the host.
var unstable = lazyregexp.New(`^facts\.ansible_(date_time|uptime_seconds|loadavg|memfree_mb|swapfree_mb|memory_mb\.\w+\.(free|used|cached)` +
	`|mounts\[\d+\]\.(size|block|inode)_(available|used)` +
	`|env\.(_|ANSIBLE_(ROLES|COLLECTIONS)_PATH|OLDPWD|SHLVL|SSH_\w+|SUDO_COMMAND|TERM|XDG_SESSION_\w+))$|^result\..*\.atime$` +
	`|\.module_args\._original_basename$|_when_suppressed_exception$`)

// temporary matches the temporary directories of a run, and the random text of omit before ansible-core 2.19.
var temporary = lazyregexp.New(`\S*/ansible-(local-\d+\w{8}|tmp-\d+(\.\d+-\d+-\d+)?)\b(/(tmp\w+|\.\w+))?|__omit_place_holder__[0-9a-f]{40}`)

// mismatch is a field with different values.
type mismatch struct {
	kind, field     string
	stage           string // the last one that can have caused it
	item            int    // from 1; 0 without a loop
	ansible, volant any
	laterLines      int // of a text, that differ too
}

// publicField matches the kind and the name of an argument, variable or result, and the number of a line.
var publicField = lazyregexp.New(`(?s)^(loop|[a-z ]+(?:\.\w+)?).*?(, line \d+)?$`)

// publicName returns the field without the keys of values, which may be secret.
func (m mismatch) publicName() string { return publicField.ReplaceAllString(m.field, "$1$2") }

// isChecksum reports whether the field is the checksum of a file, from which a secret could be guessed.
func (m mismatch) isChecksum() bool { return m.field == "content.checksum" }

// walker compares the values of one task on one host.
type walker struct {
	kind, stage string
	item        int
	// moreKeys allows keys that only Volant has.
	moreKeys bool
	// anyInterpreter allows another path of Python, because older versions search in another order. Its version is still compared.
	anyInterpreter bool
	found          []mismatch
	varies         bool // a field differs between the two runs of Volant
}

// walk compares the values of ansible-playbook and Volant. again is the value in Volant's second run.
func (w *walker) walk(field string, ansible, volant, again any) {
	if equal(ansible, volant) || unstable.MatchString(field) || w.anyInterpreter && field == "facts.ansible_python.executable" {
		return
	}
	switch a := ansible.(type) {
	case *value.Dict:
		if v, ok := volant.(*value.Dict); ok {
			w.walkKeys(field, a, v, dict(again))
			return
		}
	case *value.List:
		if v, ok := volant.(*value.List); ok && len(a.Items) == len(v.Items) {
			for i := range a.Items {
				w.walk(fmt.Sprintf("%s[%d]", field, i), a.Items[i], v.Items[i], element(again, i))
			}
			return
		}
	case string:
		if v, ok := volant.(string); ok && strings.Contains(a+v, "\n") {
			w.walkLines(field, a, v, value.Str(again))
			return
		}
	}
	w.note(field, ansible, volant, again)
}

func (w *walker) walkKeys(field string, ansible, volant, again *value.Dict) {
	for k, a := range ansible.All() {
		if ansible.Bool("isdir") && (k == "size" || k == "nlink") { // they change with the temporary files of the runs
			continue
		}
		w.walk(field+"."+value.Str(k), a, entry(volant, k), entry(again, k))
	}
	for k, v := range volant.All() {
		if !ansible.Has(k) && !w.moreKeys {
			w.walk(field+"."+value.Str(k), absent{}, v, entry(again, k))
		}
	}
}

// walkLines notes the first line that differs and is the same in both runs of Volant.
func (w *walker) walkLines(field, ansible, volant, again string) {
	lines := func(s string) *value.List { return value.Strings(strings.SplitAfter(s, "\n")...) }
	a, v, second := lines(ansible), lines(volant), lines(again)
	for i, before := 0, len(w.found); i < max(len(a.Items), len(v.Items)); i++ {
		switch {
		case equal(element(a, i), element(v, i)):
		case len(w.found) == before:
			w.note(fmt.Sprintf("%s, line %d", field, i+1), element(a, i), element(v, i), element(second, i))
		case equal(element(v, i), element(second, i)):
			w.found[before].laterLines++
		}
	}
}

func (w *walker) note(field string, ansible, volant, again any) {
	if !equal(volant, again) {
		w.varies = true
		return
	}
	w.found = append(w.found, mismatch{kind: w.kind, stage: w.stage, field: field, item: w.item, ansible: ansible, volant: volant})
}

func entry(d *value.Dict, k any) any {
	if v, ok := d.Get(k); ok {
		return v
	}
	return absent{}
}

func element(v any, i int) any {
	if l, ok := v.(*value.List); ok && i < len(l.Items) {
		return l.Items[i]
	}
	return absent{}
}

// equal reports whether two decoded values have the same type and content. The order of keys does not count.
func equal(a, b any) bool {
	switch a := a.(type) {
	case *value.Dict:
		other, ok := b.(*value.Dict)
		if !ok || a.Len() != other.Len() {
			return false
		}
		for k, v := range a.All() {
			if !equal(v, entry(other, k)) {
				return false
			}
		}
		return true
	case *value.List:
		other, ok := b.(*value.List)
		if !ok || len(a.Items) != len(other.Items) {
			return false
		}
		for i, v := range a.Items {
			if !equal(v, other.Items[i]) {
				return false
			}
		}
		return true
	case string:
		other, ok := b.(string)
		return ok && (a == other || temporary.ReplaceAllString(a, "\x00") == temporary.ReplaceAllString(other, "\x00"))
	case absent:
		return b == absent{}
	}
	_, isAbsent := b.(absent)
	return !isAbsent && value.Repr(a) == value.Repr(b)
}
