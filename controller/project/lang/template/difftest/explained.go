package difftest

import (
	"strings"

	"volant/internal/lazyregexp"
)

// The differences that are known and stay, as docs/reference/templates.md lists them.
const (
	whichError = "of several errors another one is told of first"
	lazyKind   = "the reference tells literals and results from variables in the text of an error"
	sliceKey   = "since Python 3.12 a slice is hashable, so slicing a dict fails as a missing key"
	plainParts = "urlsplit gives plain text for Markup, so there is no warning about its conversion"
)

const markupWarning = "Type 'Markup' is unsupported in variable storage, converting to 'str'."

var (
	markupRepr = lazyregexp.New(`Markup\(('[^']*'|"[^"]*")\)`)
	sliceRepr  = lazyregexp.New(`slice\([^()]*\)$`)
	lazyName   = strings.NewReplacer("ansible._internal._templating._lazy_containers.", "", "_AnsibleLazyTemplateList", "list",
		"_AnsibleLazyTemplateDict", "dict", "_AnsibleLazyAccessTuple", "tuple", "Markup", "str")
)

// Explained says why a difference is known and stays, or "".
func Explained(text string, reference, ours Answer) string {
	sameValue := reference.Want == ours.Want && reference.Error == ours.Error
	switch {
	case sameValue && reference.Warnings == markupWarning && ours.Warnings == "" && strings.Contains(text, "urlsplit"):
		return plainParts
	case reference.Error == "" || ours.Error == "" || reference.Warnings != ours.Warnings:
		return ""
	case strings.HasSuffix(reference.Error, ": list indices must be integers or slices, not str") && strings.Contains(text, ".pop("):
		return lazyKind
	case lazyName.Replace(markupRepr.ReplaceAllString(reference.Error, "$1")) == lazyName.Replace(ours.Error):
		return lazyKind
	case reference.Class == ours.Class && sliceRepr.ReplaceAllString(reference.Error, "unhashable type: 'slice'") == ours.Error:
		return sliceKey
	case strings.HasSuffix(reference.Error, "is unsupported for variable storage.") && reference.Class != ours.Class:
		return whichError
	}
	return ""
}
