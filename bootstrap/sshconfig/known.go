package sshconfig

import "slices"

// Extras are the keywords that add a forward or a variable to each session.
var Extras = []string{"localforward", "remoteforward", "dynamicforward", "tunnel", "forwardagent", "forwardx11", "sendenv", "setenv"}

// ExtrasKnown reports whether the files alone decide the keywords of Extras. Otherwise one of them
// is set in a block of which only ssh can tell whether it applies.
func (a *Answer) ExtrasKnown() bool {
	certain := !a.guessed && a.RouteKnown()
	return certain || !slices.ContainsFunc(Extras, func(k string) bool { return a.skipped[k] })
}

// ExtrasUniform reports whether the keywords of Extras are the same for all hosts.
func (a *Answer) ExtrasUniform() bool { return !a.extrasVary }
