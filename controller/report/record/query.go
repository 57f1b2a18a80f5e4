package record

import (
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Query selects runs. Zero fields match all runs.
type Query struct {
	Host     string // that took part
	Group    string // of which a host took part
	Who      string // started it
	Playbook string // its path, or the end of it
	Failed   bool   // something failed or was unreachable, or the run did not come to its end
	Changed  bool   // something changed, and not only in check mode
	Since    time.Time
	Until    time.Time
	Most     int // runs; 0 for all
}

// List returns the matching runs, the latest first. A record that cannot be read is passed to bad and
// omitted. The parts of the entries may have only what a Summary says.
func (d Dir) List(q Query, bad func(id string, err error)) ([]*Entry, error) {
	ids, err := d.IDs()
	if err != nil {
		return nil, err
	}
	var out []*Entry
	for _, id := range ids {
		if q.Most > 0 && len(out) == q.Most {
			break
		}
		// A name begins with the time, so most files need not be opened.
		if begun, err := time.Parse(idTime, id[:min(len(idTime), len(id))]); err == nil {
			if !q.Until.IsZero() && begun.After(q.Until) {
				continue
			}
			if !q.Since.IsZero() && begun.Before(q.Since.Truncate(time.Second)) {
				break
			}
		}
		e, err := d.entry(id, false, q.Host)
		if err != nil {
			bad(id, err)
			continue
		}
		if e != nil && e.fits(&q) {
			out = append(out, e)
		}
	}
	return out, nil
}

// Recap returns a host's recap, or nil if it was not in the run.
func (s *Summary) Recap(host string) *HostRecap {
	if s.End == nil {
		return nil
	}
	for _, h := range s.End.Hosts {
		if h.Host == host {
			return h
		}
	}
	return nil
}

// Fits reports whether a run matches the query.
func (s *Summary) Fits(q *Query) bool { return new(entryBuilder).entry(s).fits(q) }

func (e *Entry) fits(q *Query) bool {
	s := e.Outline
	switch {
	case q.Host != "" && !e.tookPart(e.Host(q.Host)):
		return false
	case q.Group != "" && !e.groups.has(q.Group):
		return false
	case q.Who != "" && s.User != q.Who:
		return false
	case q.Playbook != "" && !s.plays(q.Playbook):
		return false
	case q.Failed && !s.State.Bad():
		return false
	case q.Changed && s.Hosts != nil && s.Check:
		return false
	case q.Changed && !slices.ContainsFunc(e.parts, func(p Part) bool { return p.HasChanges }):
		return false
	}
	return true
}

func (s *Summary) plays(name string) bool {
	if s.Hosts == nil {
		return false
	}
	return slices.ContainsFunc(s.Playbooks, func(p string) bool {
		return p == name || strings.HasSuffix(p, "/"+name) || filepath.Join(s.Dir, p) == name
	})
}

// Bad reports whether a run with this state needs attention.
func (s State) Bad() bool {
	switch s {
	case StateSomeFailed, StateSomeUnreachable, StateFailed, StateInterrupted, StateCancelled:
		return true
	}
	return false
}

// HasNoHosts reports whether the plays of a run selected no host.
func (s State) HasNoHosts() bool { return s == StateNoHosts }

// Succeeded reports whether a run succeeded on all its hosts, except those with HostRecap.Offline.
func (s State) Succeeded() bool { return s == StateOK || s == StateChanged }

// HasChanges reports whether a task or a loop item has reported a change on the host.
func (h *HostRecap) HasChanges() bool { return h.Changed > 0 || h.PartlyChanged }

// State returns the state of a host.
func (h *HostRecap) State() State {
	switch {
	case h.Failed > 0:
		return StateFailed
	case h.IsUnreachable():
		return StateUnreachable
	case h.HasChanges():
		return StateChanged
	}
	return StateOK
}
