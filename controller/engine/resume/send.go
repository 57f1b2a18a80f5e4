package resume

import (
	"context"
	"errors"

	"volant/actions"
	"volant/controller/engine/resume/journal"
	"volant/controller/link/fleet"
	"volant/wire"
	"volant/wire/frame"
)

// readOnly are the modules that change nothing. One whose result is unknown is run again.
var readOnly = map[string]bool{
	"stat": true, "setup": true, "gather_facts": true, "ping": true, "slurp": true, "find": true, "getent": true,
	"service_facts": true, "package_facts": true, "mount_facts": true, "wait_for": true, "wait_for_connection": true, wire.GetModule: true,
}

func onlyReads(module string) bool {
	return readOnly[actions.Short(module)] || actions.Question(module)
}

// answerFromJournal answers a sub-task from the journal, or prepares req to ask the agent
// what became of it. again: it may run under another id, as it changes nothing or
// the operator interrupted it.
func (t *hostTask) answerFromJournal(req *fleet.Request) (ans *fleet.Answer, again bool, err error) {
	past := t.r.opt.Past
	if past == nil {
		return nil, false, nil
	}
	id := t.r.lastID(req.Task.ID)
	harmless := req.Task.Check || (onlyReads(req.Task.Module) && req.Task.Then == nil)
	sent := past.Sent(id)
	if sent != nil && sent.Module != req.Task.Module {
		return nil, false, actions.ErrLost // the action takes another way than before
	}
	if req.Sink != nil && sent != nil {
		return nil, true, nil // what a file had in it is not in the journal
	}
	if body, ok := past.Answer(id); ok {
		out := new(wire.Outcome)
		if err := frame.Unmarshal(body, out); err != nil {
			return nil, false, err
		}
		switch f := out.Fault; {
		case f != nil && (f.Code == wire.FaultLost && harmless || f.Code == wire.FaultCancelled):
			return nil, true, nil
		case f != nil && f.Code == wire.FaultLost:
			return nil, false, actions.ErrLost
		case f != nil:
			return nil, false, f
		}
		return &fleet.Answer{Outcome: out}, false, nil
	}
	switch {
	case sent != nil && sent.Mortal && harmless:
		return nil, true, nil
	case sent != nil && sent.Mortal:
		return nil, false, actions.ErrLost
	case sent != nil:
		req.Task.ID = id
		req.Before = &wire.Hello{BootID: sent.BootID, JournalID: sent.JournalID}
	case past.Rebooted(t.r.opt.BootID) && !t.r.isUpToDate(t.host):
		// The end of the journal may be missing, so the agent's state takes precedence.
		if last := past.LastSent(t.host); last != nil && !last.Mortal {
			req.Before = &wire.Hello{BootID: last.BootID, JournalID: last.JournalID}
		}
	}
	return nil, harmless && req.Before != nil, nil
}

// isUpToDate reports whether an agent was asked about a sub-task of the host that it had never seen.
// It has then seen none of the later ones.
func (r *Run) isUpToDate(host string) bool {
	_, ok := r.journalUpToDate.Load(host)
	return ok
}

// generation distinguishes the IDs of repeated sub-tasks from the earlier ones.
func (r *Run) generation() uint32 { return uint32(r.opt.Past.Resumed+1) << 16 }

// lastID is the id under which a sub-task ran last.
func (r *Run) lastID(id wire.TaskID) wire.TaskID {
	for g := r.opt.Past.Resumed; g > 0; g-- {
		last := id
		last.N += uint32(g) << 16
		if r.opt.Past.Sent(last) != nil {
			return last
		}
	}
	return id
}

// Send implements Journal: it sends a sub-task, or finds out what became of it when it was sent before
// the run was interrupted.
func (t *hostTask) Send(ctx context.Context, req *fleet.Request, run func(context.Context, *fleet.Request) (*fleet.Answer, error)) (*fleet.Answer, error) {
	t.keepAnswer()
	j := t.r.opt.Journal
	id := req.Task.ID
	ans, again, err := t.answerFromJournal(req)
	if ans != nil || err != nil {
		return ans, err
	}
	useNewID := func() {
		req.Task.ID, req.Before = id, nil
		req.Task.ID.N += t.r.generation()
	}
	if again && req.Before == nil {
		useNewID()
	}
	if !j.On() {
		return run(ctx, req)
	}
	before := req.Before
	sent, mortal := before != nil, false
	req.Hold = true
	req.Sending = func(agent *wire.Hello, ends bool) {
		sent, mortal = true, ends
		t.keepSent(&journal.Sent{ID: req.Task.ID, Module: req.Task.Module, BootID: agent.BootID, JournalID: agent.JournalID, Mortal: ends})
	}
	ans, err = run(ctx, req)
	if before != nil && ctx.Err() == nil && (errors.Is(err, fleet.ErrLost) && again || cancelled(err)) {
		if ans != nil && ans.Acknowledge != nil {
			ans.Acknowledge()
		}
		before = nil
		useNewID()
		ans, err = run(ctx, req)
	}
	switch {
	case ans != nil: // a fault, too
		t.last = &heldAnswer{req.Task.ID, ans}
		if mortal || ctx.Err() != nil {
			t.keepAnswer()
		}
		if before != nil && !ans.Collected {
			t.r.journalUpToDate.Store(t.host, true)
		}
	case ctx.Err() != nil && sent:
		t.keepLost(req.Task.ID)
	}
	return ans, err
}

// keepSent journals a sub-task before it is sent.
func (t *hostTask) keepSent(sent *journal.Sent) {
	j := t.r.opt.Journal
	j.Put(sent)
	// A host's first sub-task is on disk before it is sent, so a host without journal entries has
	// been sent nothing. If the write fails, journaling stops.
	if _, met := t.r.everSentTo.LoadOrStore(t.host, true); met {
		_ = j.Commit()
	} else {
		j.Sync()
	}
}

// Start implements Journal.
func (t *hostTask) Start(id wire.TaskID, module string, check bool) bool {
	if check || onlyReads(module) {
		return true
	}
	if past := t.r.opt.Past; past != nil && past.Sent(id) != nil {
		return false
	}
	if t.r.opt.Journal.On() {
		t.keepSent(&journal.Sent{ID: id, Module: module, Mortal: true})
	}
	return true
}

// cancelled reports whether a sub-task was ended because its run was interrupted.
func cancelled(err error) bool {
	var f *wire.Fault
	return errors.As(err, &f) && f.Code == wire.FaultCancelled
}
