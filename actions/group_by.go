package actions

import (
	"context"
	"strings"

	"volant/controller/project/compat"
	"volant/internal/py/value"
)

// groupBy puts the host in a group named by key.
func groupBy(_ context.Context, r *Run) (Result, error) {
	key, ok := r.Args.Get("key")
	if !ok {
		return value.DictOf("failed", true, "msg", "the 'key' param is required when using group_by"), nil
	}
	name, ok := value.Text(key)
	if !ok {
		return nil, &pythonError{"'" + value.TaggedName(key) + "' object has no attribute 'replace'"}
	}
	if r.Marked("key") && strings.ContainsAny(name, "/\\") {
		return nil, Fail("the 'key' of this task was named by a managed host, and '%s' is not a plain group name", name)
	}
	var parents []string
	switch p := r.Args.Lookup("parents").(type) {
	case nil:
		parents = []string{"all"}
	case *value.List:
		parents, ok = stringList(p)
		if !ok {
			return nil, &pythonError{"group_by parents must be strings"}
		}
	default:
		text, ok := value.Text(p)
		if !ok {
			return nil, &pythonError{"'" + value.TaggedName(p) + "' object is not iterable"}
		}
		parents = []string{text}
	}
	for i, p := range parents {
		parents[i] = strings.ReplaceAll(p, " ", "-")
	}
	res := value.DictOf("changed", false,
		"add_group", strings.ReplaceAll(name, " ", "-"),
		"parent_groups", value.Strings(parents...))
	if r.Behavior.Has(compat.GroupByKeepsSpaces) {
		res.Set(GroupName, name)
	}
	return res, nil
}

// pythonError is a fault that ansible-core meets as a Python exception.
type pythonError struct{ text string }

// Error returns the exception's text.
func (e *pythonError) Error() string { return e.text }

// GroupName is the internal key of a group_by result that overrides add_group as the name of the group.
const GroupName = "_ansible_group_name"
