package undo

import (
	"os"
	"testing"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/wire"
)

func TestTriggerRanBeforeIfItEndedSinceTheRunBegan(t *testing.T) {
	h := newHost(t)
	h.check(os.MkdirAll(h.path("systemd/system"), 0o755))
	mask := h.path("systemd/system/masked.timer")
	h.check(os.Symlink(os.DevNull, mask))

	began := time.Now()
	before, after := began.Add(-time.Hour), began.Add(time.Second)
	p := &plan{sim: &undoer{}, decided: decide.Plan{Items: []decide.Action{{Verb: decide.Restore}}}}
	p.host.Items = []decide.Item{{Key: decide.Key{Kind: wire.ChangeFile, Name: mask}, New: true, Link: true}}
	s := &services{plan: p, beforeRun: &system.Running{}, began: began}

	for _, c := range []struct {
		name           string
		started, ended time.Time
		ran            bool
	}{
		{"masked.timer", before, time.Time{}, true}, // a reload leaves no time
		{"masked.timer", time.Time{}, time.Time{}, false},
		{"masked.timer", before, before.Add(time.Minute), false},
		{"other.timer", before, time.Time{}, false},
		{"other.path", before, after, true},
		{"other.socket", after, after.Add(time.Second), false},
	} {
		v := &system.ServiceStatus{Name: c.name, Unit: system.Unit{Started: c.started, Ended: c.ended, Failed: true}}
		if got := s.ranBefore(v); got != c.ran {
			t.Errorf("%+v: expected ranBefore to be %t", c, c.ran)
		}
		if failed := s.conditionAfterRestore(v) == system.ServiceFailed; failed != (c.name == "masked.timer") {
			t.Errorf("%+v: expected only the unit that is unmasked to count as failed", c)
		}
	}
}

func TestActivatedServiceThatLosesItsUnitFileIsStopped(t *testing.T) {
	const file = "/etc/systemd/system/activated-proxy.service"
	for _, c := range []struct {
		follows string
		verb    decide.Verb // for the unit file
		stops   bool
	}{
		{"proxy.socket", decide.Restore, true},
		{"proxy.timer", decide.Restore, true},
		{"proxy.path", decide.Restore, true},
		{"proxy.socket", decide.Keep, false},
		{"whole", decide.Restore, false}, // systemd stops the parts of a unit
	} {
		p := &plan{index: map[subject]int{{wire.ChangeFile, file}: 0}}
		p.decided.Items = []decide.Action{{Verb: c.verb}}
		p.host.Items = []decide.Item{{Key: decide.Key{Kind: wire.ChangeFile, Name: file}, New: true}}
		v := &system.ServiceStatus{Name: "activated-proxy", Condition: system.ServiceUp}
		v.Unit = system.Unit{File: file, Follows: []string{c.follows}}

		s := &services{plan: p}
		a := s.stopWithOthers(v, func(name string) bool { return name == c.follows })[0]
		if a.Verb != verbStop || a.Added != c.stops {
			t.Errorf("%+v: expected a stop by the undo to be %t, got %+v", c, c.stops, a)
		}
	}
}

func TestActivatedServiceThatKeepsRunningIsReported(t *testing.T) {
	const socket = "proxy.socket"
	for name, c := range map[string]struct {
		unit     system.Unit
		reported bool
	}{
		"keeps running":       {system.Unit{Resident: true, Follows: []string{socket}}, true},
		"requires its socket": {system.Unit{Resident: true, Follows: []string{socket}, Needs: []string{socket}}, false},
		"part of another":     {system.Unit{Resident: true, Follows: []string{socket, "whole"}}, false},
		"ends by itself":      {system.Unit{Follows: []string{socket}}, false},
	} {
		s := &services{plan: &plan{}}
		v := &system.ServiceStatus{Name: "proxy", Condition: system.ServiceUp, Unit: c.unit}
		got := s.stopWithOthers(v, func(name string) bool { return name != v.Name })
		if hasAction(got, v.Name, verbReport) != c.reported {
			t.Errorf("%s: expected a report to be %t, got %+v", name, c.reported, got)
		}
	}
}
