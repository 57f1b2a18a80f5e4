package plugins

import (
	"cmp"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/trust"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/py/value"
	"volant/internal/wait"
)

// VariableChange is a variable that a callback set or removed.
type VariableChange struct {
	// Of is whose it is: host, group, play, extra, or what a task would give a host: fact,
	// set_fact or include_vars.
	Of, Owner, Name string
	Value           any
	Removed         bool
	// Untrusted is set if the callbacks may have seen text of a managed host.
	Untrusted bool
}

// sync gives effect to the variables that callbacks have set, when a playbook, play or task
// begins, and stops the run if one has exited. The run waits for callbacks only if they are
// expected to do either.
func (c *Callbacks) sync(e events.Event) {
	var play *playbook.Play
	_, isTask := e.(events.TaskStart)
	if start, ok := e.(events.PlayStart); ok {
		play, _ = start.Play.Source.(*playbook.Play)
	}
	waits := c.opt.SetsVariables || c.opt.MayExit
	if isTask {
		waits = c.opt.SetsVariablesLater || c.opt.MayExitLater
	}
	if waits {
		select {
		case <-c.ready:
		case <-c.over:
		case <-c.opt.Interrupted:
		}
	}
	if waits || !isTask {
		c.syncs++
		c.send(value.DictOf("op", "sync", "number", c.syncs))
	}
	for waits && c.synced.Load() < c.syncs {
		select {
		case <-c.news:
		case <-c.over:
			waits = false
		case <-c.opt.Interrupted:
			waits = false
		}
	}
	if _, exited := c.Exited(); exited && c.opt.Stop != nil {
		c.opt.Stop()
		return
	}
	c.mu.Lock()
	changes := c.changes
	c.changes = nil
	c.mu.Unlock()
	if len(changes) > 0 && !waits {
		c.opt.SetsVariables, c.opt.SetsVariablesLater = true, true
		c.warnOf("took effect late; from now on, tasks wait for callbacks", changes)
	}
	var now, ignored []VariableChange
	for _, ch := range changes {
		if ch.Of == "play" && play == nil || ch.Of == "extra" && isTask { // hosts may be reading them
			ignored = append(ignored, ch)
		} else {
			now = append(now, ch)
		}
	}
	c.warnOf("are ignored: play variables and extra variables can be set only when a play starts", ignored)
	if len(now) > 0 && c.opt.SetVariables != nil {
		c.opt.SetVariables(play, now)
	}
}

func (c *Callbacks) warnOf(what string, changes []VariableChange) {
	var names []string
	seen := map[string]bool{}
	for _, ch := range changes {
		if !seen[ch.Name] {
			seen[ch.Name], names = true, append(names, ch.Name)
		}
	}
	if len(names) > 0 {
		c.opt.Display.Warning(&usererr.Error{Msg: "Variables that a callback plugin set (" + strings.Join(names, ", ") + ") " + what + "."})
	}
}

// handleSync handles the reply to a sync frame.
func (c *Callbacks) handleSync(frame *value.Dict) {
	got, err := codec{raw: true, vault: c.h.opt.Vault}.decode(frame.Lookup("changes"), 0)
	if err != nil {
		c.opt.Display.Warning(&usererr.Error{Msg: "Variables that a callback plugin set are ignored.", Cause: err})
	}
	list, _ := got.(*value.List)
	c.mu.Lock()
	for _, e := range items(list) {
		d, _ := e.(*value.Dict)
		ch := VariableChange{Value: d.Lookup("value"), Removed: !d.Has("value"), Untrusted: frame.Bool("untrusted")}
		ch.Of, _ = d.Str("of")
		ch.Owner, _ = d.Str("owner")
		ch.Name = value.Str(cmp.Or(d.Lookup("name"), any("")))
		if !ch.Untrusted {
			ch.Value = trust.KeepAll(ch.Value)
		}
		c.changes = append(c.changes, ch)
	}
	c.mu.Unlock()
	n, _ := value.ToInt(frame.Lookup("synced"))
	c.synced.Store(n)
	wait.Signal(c.news)
}
