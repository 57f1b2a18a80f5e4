package usererr

import (
	"errors"

	"volant/internal/suggest"
)

// Suggestion is a known name for one that is probably misspelled. The zero value suggests nothing.
type Suggestion struct{ Unknown, Meant string }

// Suggest returns the suggestion of the known name that is closest to an unknown one.
func Suggest(unknown string, known []string) Suggestion {
	meant := suggest.Closest(unknown, known)
	if meant == "" || meant == unknown {
		return Suggestion{}
	}
	return Suggestion{Unknown: unknown, Meant: meant}
}

// Line returns the suggestion as a sentence, or "".
func (s Suggestion) Line() string { return suggest.Line(s.Meant) }

// WithSuggestion sets the suggestion and returns e.
func (e *Error) WithSuggestion(s Suggestion) *Error {
	e.Suggestion = s
	return e
}

// SuggestionOf returns the first suggestion in the chain of err.
func SuggestionOf(err error) Suggestion {
	for ; err != nil; err = errors.Unwrap(err) {
		e, ok := err.(*Error) //nolint:errorlint // every link is looked at
		if ok && e.Suggestion.Meant != "" {
			return e.Suggestion
		}
	}
	return Suggestion{}
}
