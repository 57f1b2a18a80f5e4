package plan

import (
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

const reasonRelease = "uses the release name of deploy_helper, which differs between runs"

// namesReleaseByTime reports whether the item's facts have a name that is made of the time.
func (it *Item) namesReleaseByTime() bool {
	if it.base() != "deploy_helper" || it.Args == nil || value.Truth(it.Args.Lookup("release")) {
		return false
	}
	return !it.Args.Has("state") || it.state() == "present" || it.state() == "query"
}

// fixedPath matches the facts of deploy_helper that depend neither on the time nor on the host's
// state.
var fixedPath = lazyregexp.New(`\b(ansible_facts\.)?deploy_helper(\.(project|current|releases|shared)_path\b|\.unfinished_filename\b)`)

// WithoutFixedPaths returns a template that has constants in place of the values which are certain,
// although they belong to an uncertain variable. d is the uncertainty about raw. ok is false if raw
// has no such value.
func (d Uncertainty) WithoutFixedPaths(raw any) (rest *value.Template, ok bool) {
	t, isTemplate := raw.(*value.Template)
	if !isTemplate || !d.ofDeployHelper || !fixedPath.MatchString(t.Text) {
		return nil, false
	}
	return value.NewTemplate(fixedPath.ReplaceAllString(t.Text, "'/'"), t.Pos), true
}
