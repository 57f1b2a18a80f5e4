package ui

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"volant/controller/change/summary"
	"volant/controller/report/record"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/pipeline"
	"volant/wire"
)

// stoppedHosts are the hosts that an undo leaves alone for a cause.
type stoppedHosts struct {
	Groups    []*stoppedGroup
	Ungrouped []string // the hosts beyond those of Groups
	Revoked   bool     // one of the causes is a revoked credential
	// Overridden says that the page is about an undo that overrides the causes.
	Overridden bool
	// These are the addresses of the forms that deal with the hosts, or "" for one that is not
	// offered.
	Override, Options, RollBack string

	preview bool
}

// stoppedGroup has the hosts with the same causes, on which an override would do the same.
type stoppedGroup struct {
	Hosts                   []string
	Causes, Actions         []labeledItem
	MoreCauses, MoreActions int  // that the lists have no room for
	AwaitsVerify            bool // see summary.AwaitsVerify

	key string
}

// labeledItem is an item with its cause, or with what an override does with it.
type labeledItem struct{ Label, Subject string }

// stoppedHostsOf returns nil if no cause stops a host.
func stoppedHostsOf(results []*record.Undone, preview bool) *stoppedHosts {
	stopped := &stoppedHosts{preview: preview}
	for _, u := range byHost(results) {
		if u.Refused() {
			stopped.add(u)
		}
	}
	if len(stopped.Groups) == 0 {
		return nil
	}
	return stopped
}

func (s *stoppedHosts) add(u *record.Undone) {
	s.Revoked = s.Revoked || slices.Contains(u.Causes, wire.CauseCredential)
	var causes, actions []labeledItem
	for _, l := range summary.Causes(u, false) {
		causes = append(causes, labeledItem{summary.Cause(l.Cause), l.Subject()})
	}
	for _, l := range summary.HostLines(u, false) {
		if l.Cause != "" { // the list of causes has the evidence
			l.Reason = ""
		}
		if l.Status != wire.UndoUnchanged {
			actions = append(actions, labeledItem{summary.Words(l.Did, true), l.Subject()})
		}
	}

	awaitsVerify := s.preview && summary.AwaitsVerify(u)
	key := fmt.Sprintf("%q %q %t", causes, actions, awaitsVerify)
	i := slices.IndexFunc(s.Groups, func(g *stoppedGroup) bool { return g.key == key })
	switch {
	case i >= 0:
		s.Groups[i].Hosts = append(s.Groups[i].Hosts, u.Host)
	case len(s.Groups) == shownHostGroups:
		s.Ungrouped = append(s.Ungrouped, u.Host)
	default:
		g := &stoppedGroup{Hosts: []string{u.Host}, AwaitsVerify: awaitsVerify, key: key}
		g.Causes = causes[:min(len(causes), shownLeftovers)]
		g.MoreCauses = len(causes) - len(g.Causes)
		g.Actions = actions[:min(len(actions), shownLeftovers)]
		g.MoreActions = len(actions) - len(g.Actions)
		s.Groups = append(s.Groups, g)
	}
}

// stoppedByRollout returns the hosts of some stops with their causes, or nil if there are none.
func (p *jobPages) stoppedByRollout(ctx context.Context, stops []pipeline.Stop) (*stoppedHosts, error) {
	if len(stops) == 0 {
		return nil, nil
	}
	stopped := &stoppedHosts{}
	for _, stop := range stops {
		report, err := p.History.Report(ctx, stop.Run)
		if errors.Is(err, store.ErrUnavailable) {
			return nil, fmt.Errorf("reading the undo %s: %w", stop.Run, err)
		}
		if err != nil { // its record has expired
			stopped.Ungrouped = append(stopped.Ungrouped, stop.Hosts...)
			continue
		}
		for _, u := range byHost(report.Undone) {
			if _, present := slices.BinarySearch(stop.Hosts, u.Host); present {
				stopped.add(u)
			}
		}
	}
	return stopped, nil
}
