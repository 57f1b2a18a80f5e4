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
	Changed  bool   // something changed
	Since    time.Time
	Until    time.Time
	Most     int // runs; 0 for all
}

// List returns the matching runs, the latest first. A record that cannot be read is passed to bad and
// omitted.
func (d Dir) List(q Query, bad func(id string, err error)) ([]*Summary, error) {
	ids, err := d.IDs()
	if err != nil {
		return nil, err
	}
	var out []*Summary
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
		s, err := d.Summary(id)
		if err != nil {
			bad(id, err)
			continue
		}
		if s.Fits(&q) {
			out = append(out, s)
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
func (s *Summary) Fits(q *Query) bool {
	took := func(host string) bool {
		return s.Recap(host) != nil || s.End == nil && s.Hosts != nil && slices.Contains(s.Hosts.Hosts, host)
	}
	switch {
	case q.Host != "" && !took(q.Host):
		return false
	case q.Group != "" && (s.Hosts == nil || !slices.ContainsFunc(s.Members(q.Group), took)):
		return false
	case q.Who != "" && s.User != q.Who:
		return false
	case q.Playbook != "" && !s.plays(q.Playbook):
		return false
	case q.Failed && !s.State.Bad():
		return false
	case q.Changed && (s.End == nil || !slices.ContainsFunc(s.End.Hosts, (*HostRecap).HasChanges)):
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
