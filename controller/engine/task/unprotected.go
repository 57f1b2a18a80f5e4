package task

import (
	"context"
	"fmt"

	"volant/bootstrap/enrol"
	"volant/controller/change"
	"volant/controller/change/plan"
	"volant/controller/project/lang/playbook"
	"volant/wire"
)

// unprotectedItem is an item with the warnings about safety features that its host lacks.
type unprotectedItem struct{ *item }

// warnUnprotected warns of the safety features that will not work on the item's host, before a
// sub-task may change it. h is connected.
func (h *managedHost) warnUnprotected(task *wire.Task) {
	link, ok := h.transport.(interface{ Info() wire.Hello })
	if !ok || h.target.Local || h.scratch || inspects(task) {
		return
	}
	agent := link.Info()
	readsInCheck := h.runner.opt.Check && plan.Silences(h.Task.Keywords.List(playbook.ChangedWhen))
	if agent.BootID == "" || readsInCheck {
		return
	}

	it := unprotectedItem{h.item}
	if reason := change.Unsupported(&agent); reason != "" {
		configured := h.target.Fleet.Transient == enrol.TransientAlways
		it.warnNoUndo(reason, configured)
	} else if agent.DiskFull && task.Undo != nil {
		it.warnOnce("Undo may not restore the files that this run replaces on %s: its disk is almost full.")
	}

	watched := h.runner.opt.Managed
	switch {
	case watched == nil:
	case agent.Transient:
		it.warnNotWatched("it has a transient agent")
	case watched.Root && agent.NoSystemd && agent.UID != 0:
		it.warnOnce("Files that only root can read will not be watched on %s: the root watcher needs systemd.")
	}
}

// warnAgentless is warnUnprotected for an item that ansible-core's executor is about to run.
func (it unprotectedItem) warnAgentless(ctx context.Context) {
	if it.reach.Local(ctx) {
		return
	}
	fellBack := it.host.fellBack(ctx)
	it.warnNoUndo("its tasks run without an agent", !fellBack)
	if it.runner.opt.Managed != nil {
		it.warnNotWatched("its tasks run without an agent")
	}
}

// warnNoUndo warns of a host that keeps no undo data. If the user has configured the host that
// way, only a rollout that relies on undo warns.
func (it unprotectedItem) warnNoUndo(reason string, configured bool) {
	tracker := it.runner.opt.Changes
	if tracker == nil || tracker.Off != "" {
		return
	}
	if tracker.UndoneOnFailure() {
		it.warnOnce("If this rollout fails, it cannot undo its changes on %s: " + reason + ".")
	} else if !configured {
		it.warnOnce("The changes of this run on %s cannot be undone: " + reason + ".")
	}
}

func (it unprotectedItem) warnNotWatched(reason string) {
	if it.targetName() == it.Host { // delegated tasks are never watched
		it.warnOnce("%s will not be watched for drift: " + reason + ".")
	}
}

// warnOnce prints a warning at once, for the first host of the run that it applies to. format
// takes the host's name.
func (it unprotectedItem) warnOnce(format string) {
	r := it.runner
	if _, warned := r.warned.LoadOrStore(format, true); warned || r.opt.Warn == nil {
		return
	}
	r.opt.Warn(fmt.Sprintf(format, it.targetName()) + " `volant agent doctor` finds all such hosts.")
}
