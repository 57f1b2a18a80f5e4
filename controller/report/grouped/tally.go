package grouped

import (
	"cmp"
	"strings"

	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/masking"
)

// Tally is a callback that prints nothing, and collects what the summary needs besides the recap.
// It keeps a bounded amount for each host.
type Tally struct {
	hosts    map[string]*hostTally
	failures events.Callback // masks secrets, which other results then need not pay for
}

type hostTally struct {
	started     bool   // a task has started on the host
	changed     bool   // outside check mode
	wouldChange bool   // in check mode
	itemError   result // of the first failed item of the current task
	failure     result // the first that was neither ignored nor rescued
	missed      result // the first failed connection that was ignored since the host last answered
	contact     record.Contact
}

// NewTally returns an empty Tally that keeps none of the masker's secrets.
func NewTally(m *masking.Masker) *Tally {
	t := &Tally{hosts: map[string]*hostTally{}}
	t.failures = events.MaskedData(m, failureCollector{t})
	return t
}

func (t *Tally) host(name string) *hostTally {
	h := t.hosts[name]
	if h == nil {
		h = &hostTally{}
		t.hosts[name] = h
	}
	return h
}

// Event implements events.Callback.
func (t *Tally) Event(e events.Event) {
	switch e := e.(type) {
	case events.PlayStart:
		for _, name := range e.Play.Hosts {
			t.host(name)
		}
	case events.HostStart:
		t.host(e.Host).started = true
	case events.Stopping:
		for _, name := range e.Hosts {
			t.host(name).started = true
		}
	case events.Item:
		if isError(e.Outcome) && t.host(e.Host).itemError.text == "" {
			t.failures.Event(e)
		}
	case events.Result:
		h := t.host(e.Host)
		if isTrue(e.Outcome, "changed") {
			h.changed = h.changed || !e.Task.Check
			h.wouldChange = h.wouldChange || e.Task.Check
		}
		connects := e.Status != events.Skipped && e.Task.DelegateTo == "" && record.NeedsConnection(e.Task.Action)
		if connects {
			h.contact = h.contact.After(e.Task.Action, e.Status != events.Unreachable)
		}
		if connects && e.Status != events.Unreachable {
			h.missed = result{}
		}
		firstMiss := connects && e.Status == events.Unreachable && !Fails(e) && h.missed.status == ok
		firstFailure := Fails(e) && h.failure.status == ok
		if firstFailure || firstMiss {
			t.failures.Event(e)
		}
		h.started, h.itemError = true, result{}
	}
}

// failureCollector receives the failed items and results of a Tally.
type failureCollector struct{ tally *Tally }

// Event implements events.Callback.
func (c failureCollector) Event(e events.Event) {
	switch e := e.(type) {
	case events.Item:
		c.tally.host(e.Host).itemError = result{text: itemText(e, false), delegated: isDelegatedError(e.Host, e.Task, e.Outcome)}
	case events.Result:
		h := c.tally.host(e.Host)
		r := cmp.Or(h.itemError, result{text: textOf(e.Host, e.Task, e.Outcome, false), delegated: isDelegatedError(e.Host, e.Task, e.Outcome)})
		r.task = strings.TrimSpace(e.Task.Name)
		if Fails(e) {
			r.status = statusOf(e)
			h.failure = r
		} else {
			r.status, r.text = unreachable, "(ignored) "+r.text
			h.missed = r
		}
	}
}
