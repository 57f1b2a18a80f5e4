package sshconfig

import "slices"

// Knows reports whether the files alone decide the keywords. Otherwise one of them is set in a
// block of which only ssh can tell whether it applies.
func (a *Answer) Knows(keywords []string) bool {
	certain := !a.guessed && a.RouteKnown()
	return certain || !slices.ContainsFunc(keywords, func(k string) bool { return a.skipped[k] })
}
