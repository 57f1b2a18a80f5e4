package plan

import (
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// Terms are the rendered values that decide what an action does. In the terms that a plan knows,
// UnknownValue stands for any value or for any part of a text.
type Terms struct {
	Args        *value.Dict // they may hold secrets; nil if they cannot be rendered at all
	Environment *value.Dict // of texts; with the key UnknownValue, it may have any variables
	BecomeUser  string      // "" without become
	Delegate    string
}

// Known is what a plan knows of the terms of an item.
type Known struct {
	Terms
	// Places say where the values are that UnknownValue replaces, one on each line. Only package
	// task interprets them.
	Places string
}

// Complete reports whether the plan knows all terms of an item, and has checked it with those.
func (k *Known) Complete(it *Item) bool {
	return k.Places == "" && k.Args != nil && k.allow(it.terms())
}

// Check gives an item the known arguments if they differ only because it reads ansible_check_mode, so
// that check mode tests what apply would do. It reports whether it has. k may be nil.
func (k *Known) Check(it *Item) bool {
	if k == nil || k.Places != "" || k.Args == nil || it.Task.Include != playbook.NotInclude {
		return false
	}
	it.setTerms(k.Terms)
	return true
}

func (it *Item) terms() Terms {
	return Terms{Args: it.Args, Environment: it.Environment, BecomeUser: it.BecomeUser, Delegate: it.Delegate}
}

func (it *Item) setTerms(t Terms) {
	it.Args, it.Environment, it.BecomeUser, it.Delegate = t.Args, t.Environment, t.BecomeUser, t.Delegate
}

// arguments returns the text of which Binding.Args is the digest.
func (it *Item) arguments(t Terms) []byte {
	environment := ""
	if t.Environment.Len() > 0 {
		environment = events.Dump(t.Environment, -1, true)
	}
	parts := []string{it.Module, t.Delegate, t.BecomeUser, environment, events.Dump(t.Args, -1, true)}
	return it.Project.portable([]byte(strings.Join(parts, "\x00")))
}

// allow reports whether the actual terms of an item have all values that t knows.
func (t Terms) allow(actual Terms) bool {
	environment := t.Environment.Has(UnknownValue) || fitsDict(t.Environment, actual.Environment)
	return environment && fitsDict(t.Args, actual.Args) && fits(t.BecomeUser, actual.BecomeUser) && fits(t.Delegate, actual.Delegate)
}

// fits reports whether a value equals a pattern, apart from what UnknownValue stands for.
func fits(pattern, actual any) bool {
	if !hasUnknown(pattern) {
		return events.Dump(pattern, -1, true) == events.Dump(actual, -1, true)
	}
	switch pattern := pattern.(type) {
	case *value.Dict:
		dict, ok := actual.(*value.Dict)
		return ok && fitsDict(pattern, dict)
	case *value.List:
		list, ok := actual.(*value.List)
		return ok && fitsList(pattern.Items, list.Items)
	}
	// A template that is a single expression loses its final newline if the result is not text.
	if _, isText := value.Text(actual); !isText && value.Str(pattern) == UnknownValue+"\n" {
		return true
	}
	return fitsText(value.Str(pattern), value.Str(actual))
}

func fitsDict(pattern, actual *value.Dict) bool {
	for key := range actual.All() {
		if !pattern.Has(key) {
			return false
		}
	}
	for key, want := range pattern.All() {
		got, present := actual.Get(key)
		if want != UnknownValue && (!present || !fits(want, got)) { // an unknown value may be omit
			return false
		}
	}
	return true
}

func fitsList(pattern, actual []any) bool {
	omitted := len(pattern) - len(actual)
	for _, want := range pattern {
		switch {
		case len(actual) > 0 && fits(want, actual[0]) && (want != UnknownValue || omitted == 0):
			actual = actual[1:]
		case want == UnknownValue && omitted > 0:
			omitted--
		default:
			return false
		}
	}
	return len(actual) == 0
}

func fitsText(pattern, actual string) bool {
	parts := strings.Split(pattern, UnknownValue)
	rest, ok := strings.CutPrefix(actual, parts[0])
	for _, part := range parts[1 : len(parts)-1] {
		if !ok {
			return false
		}
		_, rest, ok = strings.Cut(rest, part)
	}
	return ok && strings.HasSuffix(rest, parts[len(parts)-1])
}

// hasUnknown reports whether a value contains UnknownValue.
func hasUnknown(v any) bool {
	switch v := v.(type) {
	case *value.Dict:
		for _, item := range v.All() {
			if hasUnknown(item) {
				return true
			}
		}
		return false
	case *value.List:
		return slices.ContainsFunc(v.Items, hasUnknown)
	}
	text, _ := value.Text(v)
	return strings.Contains(text, UnknownValue)
}

// unknownNames returns Entry.Unknown.
func (t Terms) unknownNames() (names []string) {
	keywords := value.DictOf("environment", t.Environment, "become_user", t.BecomeUser, "delegate_to", t.Delegate)
	for _, dict := range []*value.Dict{t.Args, keywords} {
		for name, v := range dict.All() {
			if hasUnknown(v) {
				names = append(names, value.Str(name))
			}
		}
	}
	return names
}

// anyArguments reports whether nothing is known of the arguments.
func (t Terms) anyArguments() bool {
	for _, v := range t.Args.All() {
		text, isText := value.Text(v)
		if !isText || strings.TrimSpace(strings.ReplaceAll(text, UnknownValue, "")) != "" || text == "" {
			return false
		}
	}
	return t.Args == nil || t.Args.Len() > 0
}

// subjectArguments name what a module acts on.
var subjectArguments = []string{"dest", "path", "name", "pkg", "package", "user", "url", "repo"}

// knownSubject reports whether it is known what the action acts on.
func (t Terms) knownSubject() bool {
	unknown := slices.ContainsFunc(subjectArguments, func(name string) bool { return hasUnknown(t.Args.Lookup(name)) })
	return t.Args != nil && !unknown && !hasUnknown(t.Delegate)
}

// inDiff returns a result whose diff has the known form of the texts that the actual arguments write.
func (t Terms) inDiff(actual, result *value.Dict) *value.Dict {
	diffs := []any{result.Lookup("diff")}
	if list, ok := diffs[0].(*value.List); ok {
		diffs = slices.Clone(list.Items)
	}
	for _, name := range []string{"content", "line", "block"} {
		known, _ := t.Args.Str(name)
		present := value.Str(actual.Lookup(name))
		if !hasUnknown(known) || !actual.Has(name) {
			continue
		}
		for i := range diffs {
			diff, _ := diffs[i].(*value.Dict)
			if after, _ := diff.Str("after"); strings.Count(after, present) == 1 {
				diff = diff.Clone()
				diff.Set("after", strings.Replace(after, present, known, 1))
				diffs[i], result = diff, result.Clone()
				result.Set("diff", value.ListOf(diffs...))
			}
		}
	}
	return result
}
