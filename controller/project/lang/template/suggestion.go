package template

import (
	"maps"
	"slices"
	"strings"

	"volant/controller/project/lang/jinja"
	"volant/controller/project/usererr"
)

// SuggestPlugin suggests a built-in "filter", "test" or "lookup" for an unknown one.
func SuggestPlugin(kind, name string) usererr.Suggestion {
	var known []string
	switch kind {
	case "filter":
		known = slices.AppendSeq(jinja.FilterNames(), maps.Keys(builtinFilters))
	case "test":
		known = slices.AppendSeq(jinja.TestNames(), maps.Keys(builtinTests))
	case "lookup":
		known = slices.Collect(maps.Keys(builtinLookups))
	}
	base, _ := short(name)
	s := usererr.Suggest(base, known)
	if s.Meant == "" || builtinTests[base] != nil { // a test that is used as a filter is not misspelled
		return usererr.Suggestion{}
	}
	return usererr.Suggestion{Unknown: name, Meant: strings.TrimSuffix(name, base) + s.Meant}
}
