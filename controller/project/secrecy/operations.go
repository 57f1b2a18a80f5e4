package secrecy

import (
	"strings"

	"volant/internal/masking"
	"volant/internal/py/value"
)

var (
	// choosers return one of their arguments, or tell nothing about them but a size.
	choosers = setOf("default d mandatory ternary extract length count type_debug bool register_secret mask_secrets")
	// rearrangers move the items of a list or a dictionary without looking into them. They are
	// listed so that large containers need no search.
	rearrangers = setOf(`attr batch combine dict2items dictsort difference first flatten groupby intersect items items2dict join last
		list map max min product random reject rejectattr rekey_on_member reverse select selectattr shuffle slice sort subelements
		sum symmetric_difference union unique zip zip_longest`)
	// encoders never copy a part of their input. So if their result has as many recognizable
	// secrets as the input, it has nothing else of them.
	encoders = setOf(`% b64decode b64encode comment decode e encode escape forceescape format from_json from_yaml indent join
		lower lstrip pprint quote regex_escape replace rstrip safe split splitlines string strip to_json to_nice_json to_nice_yaml
		to_yaml tojson trim upper urlencode`)
)

// Examines reports whether Applied needs to see an operation. subject is its first operand.
func (r *Reader) Examines(operation string, subject any) bool {
	if !r.on() || (r.tracker.masker.IsEmpty() && !r.Suspects()) {
		return false
	}
	operation = builtinName(operation)
	_, isText := textOf(subject)
	return !choosers[operation] && (isText || !rearrangers[operation])
}

func builtinName(operation string) string {
	return strings.TrimPrefix(strings.TrimPrefix(operation, "ansible.builtin."), "ansible.legacy.")
}

// Applied notes that a filter, method, operator or lookup has computed a result from operands.
func (r *Reader) Applied(operation string, operands []any, result any) {
	if _, isText := textOf(result); !r.on() || (!isText && !isContainer(result)) {
		return
	}
	inputs := value.Tuple(operands)
	secrets := r.count(inputs)
	if secrets == 0 || (encoders[builtinName(operation)] && r.count(result) >= secrets) || isSelection(result, inputs) {
		return
	}
	r.Transform()

	// A task that reads no secret may later show the hash, as in the diff of the same file.
	subject, isText := value.Text(operands[0])
	if text, ok := result.(string); ok && isText && !IsPublic(text) && r.isWhole(subject) {
		r.tracker.masker.AddDerived(text)
	}
}

// HandedOut notes a value that a plugin in Python has read. What it does with a secret is unknown.
func (r *Reader) HandedOut(v any) {
	if r.on() && r.count(v) > 0 {
		r.Transform()
	}
}

// count returns how many secrets the texts and keys of v contain. A path in an extra variable does
// not count, although records mask it.
func (r *Reader) count(v any) (n int) {
	eachTextAndKey(v, func(text string) {
		masked := r.tracker.masker.Count(text)
		if masked > 0 && Path.MatchString(text) {
			masked = r.tracker.masker.CountCertain(text)
		}
		n += masked
		r.each(func(r *Reader) { n += r.short.Count(text) + r.inherited.Count(text) })
	})
	return n
}

// isWhole reports whether a text is a secret and nothing else.
func (r *Reader) isWhole(text string) bool {
	whole := r.tracker.masker.CountCertain(text) > 0 && !r.tracker.Uncovered(text)
	r.each(func(r *Reader) { whole = whole || (r.short != nil && r.short.Hide(text) == masking.Hidden) })
	return whole
}

// isSelection reports whether each text of a result is a text or a key of the inputs.
func isSelection(result, inputs any) bool {
	known := map[string]bool{"": true}
	eachTextAndKey(inputs, func(text string) { known[text] = true })
	all := true
	eachTextAndKey(result, func(text string) { all = all && known[text] })
	return all
}

// Reveals reports whether the output of a program may show a secret that it was given, in a form
// that masking does not recognize. That is so unless all its words are in what it was given.
func (t *Tracker) Reveals(given, output any) bool {
	if t == nil || t.masker.IsEmpty() {
		return false
	}
	secrets := 0
	eachText(given, 0, func(text string) { secrets += t.masker.CountCertain(text) })
	if secrets == 0 {
		return false
	}

	eachWord := func(v any, visit func(word string)) {
		eachText(v, 0, func(text string) {
			for word := range strings.FieldsFuncSeq(t.masker.Hide(text), func(c rune) bool { return !isAlphanumeric(c) }) {
				visit(word)
			}
		})
	}
	known, reveals := map[string]bool{}, false
	eachWord(given, func(word string) { known[word] = true })
	eachWord(output, func(word string) { reveals = reveals || !known[word] })
	return reveals
}
