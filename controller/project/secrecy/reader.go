package secrecy

import (
	"slices"
	"strings"

	"volant/internal/masking"
	"volant/internal/py/value"
)

// Reader follows what one task, item or condition reads and computes. One goroutine uses it at a
// time. The methods of a nil or zero Reader do nothing.
//
// To read a secret is not enough for a mark: a template may take only the host from a dictionary
// that also has a password. So a Reader collects the texts that masking cannot cover, and Judge
// looks for them in what the task sends and returns.
type Reader struct {
	tracker *Tracker
	parent  *Reader   // what it has found counts here too
	adopted []*Reader // likewise; they do not change anymore

	short, inherited *masking.Masker // the texts that masking cannot cover; nil if there are none
	// pending has the templates and vaulted values that stand under the name of a secret. Their
	// text is known only if the task uses them.
	pending map[any]string

	reason          Reason // holds whatever Judge finds
	transformations int32
}

// Reader returns an empty Reader.
func (t *Tracker) Reader() Reader { return Reader{tracker: t} }

// Child returns a Reader that starts with what r has found, and does not change r.
func (r *Reader) Child() Reader {
	if r == nil {
		return Reader{}
	}
	return Reader{tracker: r.tracker, parent: r, reason: r.reason}
}

func (r *Reader) on() bool { return r != nil && r.tracker != nil }

// Adopt makes what another Reader has found count for r. other must not change afterward.
func (r *Reader) Adopt(other *Reader) {
	if !r.on() || other == nil {
		return
	}
	if other.transformations > 0 {
		r.Transform()
	}
	if other.short != nil || other.inherited != nil || other.pending != nil {
		if !slices.Contains(r.adopted, other) {
			r.adopted = append(r.adopted, other)
		}
	}
	for _, next := range other.adopted {
		r.Adopt(next)
	}
}

// Transform notes that the task uses a value which was computed from a secret.
func (r *Reader) Transform() { r.reason, r.transformations = Transformed, r.transformations+1 }

// Transformations returns how often a secret has been transformed so far, not counting the parent.
func (r *Reader) Transformations() int {
	if r == nil {
		return 0
	}
	return int(r.transformations)
}

// each calls visit for r and for the Readers that count for it.
func (r *Reader) each(visit func(*Reader)) {
	for ; r != nil; r = r.parent {
		visit(r)
		for _, other := range r.adopted {
			visit(other)
		}
	}
}

// Suspects reports whether Judge can give a reason other than None.
func (r *Reader) Suspects() (found bool) {
	r.each(func(r *Reader) { found = found || r.reason != None || r.short != nil || r.inherited != nil })
	return found
}

// Finds returns why the texts and keys of v must be hidden, without regard to transformations.
func (r *Reader) Finds(v any) Reason {
	if !r.Suspects() {
		return None
	}
	reason := None
	eachTextAndKey(v, func(text string) {
		r.each(func(r *Reader) {
			if reason < Short && r.short.Count(text) > 0 {
				reason = Short
			} else if reason < Inherited && r.inherited.Count(text) > 0 {
				reason = Inherited
			}
		})
	})
	return reason
}

// Judge returns why a task that sends or returns these values is marked, or None.
func (r *Reader) Judge(values ...any) Reason {
	if !r.Suspects() {
		return None
	}
	reason := r.reason
	for _, v := range values {
		if reason < Short {
			reason = max(reason, r.Finds(v))
		}
	}
	return reason
}

// Sends notes a text that the task sends besides its arguments, such as a rendered file.
func (r *Reader) Sends(text []byte) {
	if r.Suspects() {
		r.reason = r.Judge(text)
	}
}

// Rendered notes the value of a template, or the plain text of a vaulted value.
func (r *Reader) Rendered(source, v any) {
	if !r.on() {
		return
	}
	name, isPending := "", false
	r.each(func(r *Reader) {
		if !isPending {
			name, isPending = r.pending[source]
		}
	})
	_, isVault := source.(*value.Vault)
	text, _ := v.(string)
	// Masking covers the long lines of a key, but not a short one at its end.
	hasLines := isVault && len(text) >= masking.MinLength && strings.Contains(strings.TrimSpace(text), "\n")
	if isPending || hasLines {
		w := walker{into: r}
		w.walk(v, name, true, 0)
	}
}

// LookedUp notes the result of a lookup. secret says that it reads a store of secrets.
func (r *Reader) LookedUp(results []any, secret bool) {
	if !r.on() {
		return
	}
	for _, v := range results {
		text, isText := v.(string)
		if isText && r.tracker.masker.IsPassword(text) { // such as a job's secret in the environment
			r.Password(text)
		} else if secret || isContainer(v) {
			w := walker{into: r}
			w.walk(v, "", secret && isText, 0)
		}
	}
}

// Password notes a text that is certainly a secret, such as hidden input.
func (r *Reader) Password(text string) {
	if text = strings.TrimSpace(text); r.on() && text != "" && len(text) < masking.MinLength {
		addText(&r.short, text)
	}
}

func addText(set **masking.Masker, text string) {
	if *set == nil {
		*set = masking.New()
	}
	(*set).AddExact(text)
}

// eachTextAndKey is eachText that also visits the keys of dictionaries, except those of results.
func eachTextAndKey(v any, visit func(text string)) {
	eachText(v, 0, visit)
	eachKey(v, 0, visit)
}

func eachKey(v any, depth int, visit func(text string)) {
	if depth > value.MaxDepth {
		return
	}
	for _, item := range itemsOf(v) {
		eachKey(item, depth+1, visit)
	}
	d, _ := v.(*value.Dict)
	for i := range d.Len() {
		key, entry := d.At(i)
		if text, ok := textOf(key); ok && !masking.Structural(text) {
			visit(text)
		}
		eachKey(entry, depth+1, visit)
	}
}
