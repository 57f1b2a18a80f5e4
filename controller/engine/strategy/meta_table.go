package strategy

import (
	"context"
	"errors"
	"maps"
	"slices"

	"volant/controller/project/inventory"
)

// metaAction is an action of the meta module. In its messages, HOST and ROLE are placeholders.
type metaAction struct {
	perHost bool // done for every host at the step; otherwise once
	// whenFalse ends the message of a task that its condition skipped. Where it is
	// empty, the action ignores `when`.
	whenFalse   string
	ignoresWhen bool   // the operator is warned that `when` is ignored
	didNothing  string // its message when nothing was done; "": its name
	didIt       string // its message when something was
	// do performs the action and reports whether there was anything to do.
	do func(ctx context.Context, m *metaTask) (did bool, err error)
}

// metaActions are the meta actions by name.
var metaActions = map[string]metaAction{
	"noop":              {perHost: true, ignoresWhen: true, do: func(context.Context, *metaTask) (bool, error) { return false, nil }},
	"flush_handlers":    {perHost: true, whenFalse: ", not running handlers for HOST", didIt: "triggered running handlers for HOST", do: flushHandlers},
	"refresh_inventory": {ignoresWhen: true, didIt: "inventory successfully refreshed", do: refreshInventory},
	"clear_facts":       {whenFalse: ", not clearing facts and fact cache for HOST", didIt: "facts cleared", do: clearFacts},
	"clear_host_errors": {whenFalse: ", not clearing host error state for HOST", didIt: "cleared host errors", do: clearHostErrors},
	"end_batch":         {whenFalse: ", continuing current batch", didIt: "ending batch", do: endBatch},
	"end_play":          {whenFalse: ", continuing play", didIt: "ending play", do: endPlay},
	"end_host": {
		perHost: true, whenFalse: ", continuing execution for HOST", didIt: "ending play for HOST", do: endHost,
		didNothing: "end_host conditional evaluated to false, continuing execution for HOST",
	},
	"role_complete":    {perHost: true, didIt: "role_complete for HOST", do: roleComplete},
	"end_role":         {perHost: true, whenFalse: "continuing role ROLE for HOST", didIt: "ending role ROLE for HOST", do: endRole},
	"reset_connection": {perHost: true, ignoresWhen: true, didIt: "reset connection", do: resetConnection},
}

// MetaActions returns the names that the meta module accepts.
func MetaActions() []string { return slices.Sorted(maps.Keys(metaActions)) }

func flushHandlers(_ context.Context, m *metaTask) (bool, error) {
	m.b.resolveNotifications(m.h)
	if m.step == m.b.lastFlush {
		m.b.notifyOverdue(m.h)
	}
	if inFlush(m.step) {
		return false, errors.New("flush_handlers cannot be used as a handler")
	}
	m.flush = !m.b.runner.unreachable[m.h.name]
	return true, nil
}

func refreshInventory(ctx context.Context, m *metaTask) (did bool, err error) {
	m.b.reading.Wait()    // with the strategy free, a task of a host that is about to be dropped
	m.b.updateLogins(ctx) // while such a host still has its variables
	m.b.runner.refreshed = true
	m.b.runner.opt.Store.Change(func(inv *inventory.Inventory) { err = inv.Refresh(ctx) })
	m.b.runner.opt.Store.Renew()
	if err == nil {
		err = m.b.reselectHosts()
	}
	return true, err
}

func clearFacts(_ context.Context, m *metaTask) (bool, error) {
	for _, h := range m.b.hosts {
		m.b.runner.opt.Store.ClearFacts(h.name)
	}
	return true, nil
}

func clearHostErrors(_ context.Context, m *metaTask) (bool, error) {
	for _, h := range m.b.hosts {
		if m.b.runner.aborted[h.name] {
			continue
		}
		delete(m.b.runner.failed, h.name)
		delete(m.b.runner.unreachable, h.name)
		h.cursor.ClearErrors()
	}
	m.b.hostsChanged, m.b.stillReachable = true, nil
	return true, nil
}

func endBatch(_ context.Context, m *metaTask) (bool, error) {
	m.b.endAll()
	return true, nil
}

func endPlay(_ context.Context, m *metaTask) (bool, error) {
	m.b.endPlay = m.b.endAll() || m.b.endPlay
	return true, nil
}

func endHost(_ context.Context, m *metaTask) (bool, error) {
	m.b.end(m.h)
	return true, nil
}

func roleComplete(_ context.Context, m *metaTask) (bool, error) {
	t := m.step.Task
	if !t.Implicit || t.Role == nil {
		return false, nil
	}
	r := m.b.play.CachedRole(t.Role)
	if !m.b.startedRoles[r][m.h.name] {
		return false, nil
	}
	mark(m.b.completedRoles, r, m.h.name)
	return true, nil
}

func endRole(_ context.Context, m *metaTask) (bool, error) {
	cur := m.h.cursor
	for s := cur.Peek(); s != nil && s.Task.Meta() != "role_complete"; s = cur.Peek() {
		cur.Take()
	}
	return true, nil
}

func resetConnection(ctx context.Context, m *metaTask) (bool, error) {
	return true, m.b.resetConnection(ctx, m.step, m.h)
}
