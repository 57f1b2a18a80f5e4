package task

import (
	"context"
	"fmt"

	"volant/actions"
	"volant/controller/change/plan"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// plannedItem is an item with the operations that complete check mode, for a plan and its apply.
type plannedItem struct{ *item }

// inspect has the plan look at what check mode has not reported.
func (it plannedItem) inspect(ctx context.Context) {
	if it.host == nil {
		return
	}
	files := it.out.Files // they say whether the item's own file is private
	it.out.Files = nil
	defer func() { it.out.Files = files }()
	with := plan.Inspector{Host: it.host, Controller: &controllerSide{item: it.item, ctx: ctx}, Head: it.head}
	plan.Inspect(ctx, with, it.planned, it.try)
}

// head is plan.Inspector.Head.
func (it plannedItem) head(ctx context.Context, args *value.Dict) (*value.Dict, error) {
	actual, keywords := it.keywords, *it.keywords
	defer func() { it.keywords = actual }()
	keywords.check = false
	it.keywords = &keywords
	return it.host.Module(ctx, "ansible.builtin.uri", args)
}

// pinCommit makes git check out the planned commit if its branch or tag has moved during the apply.
func (it plannedItem) pinCommit(ctx context.Context, run *actions.Run) {
	res, _ := it.trial(ctx, run) // the real run reports errors
	planned, current := it.held.binding.Commit, plan.CommitOf(res)
	if current == "" || current == planned || !IsChanged(res) {
		return
	}
	run.Args = run.Args.Clone()
	run.Args.Set("version", planned)
	it.warn(events.Warning{
		Msg: fmt.Sprintf("The repository has moved to commit %.12s since the plan. Checking out the planned commit %.12s.", current, planned),
		Pos: it.Task.Pos,
	})
}

// WouldWrite implements actions.PlannedHost.
func (h *managedHost) WouldWrite(path, sha1 string) {
	if h.planned.Checksums == nil {
		h.planned.Checksums = map[string]string{}
	}
	h.planned.Checksums[path] = sha1
}
