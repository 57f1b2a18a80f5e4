package scheduler

import (
	"errors"
	"testing"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

func TestStoredNamesAreStable(t *testing.T) {
	f := newFixture(t, `[{every: 1h}, {name: nightly, cron: "30 3 * * *", zone: UTC, check: true}]`)
	for i, want := range []string{"infra/site 1h0m0s  false", "infra/site 0s30 3 * * * UTC true"} {
		if e := f.entries()[i]; e.name != want || e.seed != want {
			t.Errorf("got the name %q and the seed %q, want %q", e.name, e.seed, want)
		}
	}
}

func TestOnceFiresOnce(t *testing.T) {
	f := newFixture(t, `[{at: 2026-01-03 04:30, zone: Europe/Berlin, missed: once}, {at: 2020-01-01 00:00, zone: UTC, missed: once}]`)
	f.expect(0, 0)
	f.expect(3*time.Hour-time.Second, 0)
	f.expect(5*time.Hour, 1) // the server was down
	f.expect(0, 1)           // the clock is set back
	f.expect(3*time.Hour, 1)
	must(t, f.Prune(t.Context(), f.now.Add(2*firingRetention)))
	f.expect(2*firingRetention, 1)
	f.expectSkipped()
}

func TestSchedulesWithOtherOptionsFireSeparately(t *testing.T) {
	f := newFixture(t, "[{every: 1h}, {every: 1h, limit: a}, {every: 1h, limit: b}, {every: 1h, limit: b, vars: {x: 1}}]")
	f.expect(0, 0)
	f.expect(30*time.Minute, 4)
}

func TestPauseAndResume(t *testing.T) {
	f := newFixture(t, "{name: hourly, every: 1h, missed: once}")
	ana := auth.With(t.Context(), &model.User{Name: "ana", Role: model.Operator})
	viewer := model.WithPermissions(ana, &model.Permissions{Others: model.RightView})
	if err := f.Pause(viewer, "infra", "site", "hourly", ""); !errors.As(err, new(model.ForbiddenError)) {
		t.Errorf("a viewer: got %v, want a refusal", err)
	}
	if err := f.Pause(model.WithPermissions(ana, &model.Permissions{}), "infra", "site", "hourly", ""); !errors.As(err, new(model.NotFoundError)) {
		t.Errorf("a hidden job: got %v, want not found", err)
	}
	f.expect(0, 0)
	must(t, f.Pause(ana, "infra", "site", "hourly", "freeze"))
	f.expect(30*time.Minute, 0)
	f.expectSkipped("The schedule was paused by ana.")
	f.schedule("{name: hourly, every: 30m, missed: once}")
	f.expect(40*time.Minute, 0)
	f.expect(time.Hour, 0)
	list, err := f.Schedules(ana, "infra", f.jobs[0], 1)
	next, nextErr := f.NextTimes(ana)
	must(t, err, nextErr)
	if p := list[0].Paused; p == nil || p.Who != "ana" || p.Reason != "freeze" || len(next) != 0 {
		t.Errorf("after an edit: got the pause %+v and the times %v, want ana's pause and no time", p, next)
	}
	f.now = start.Add(10*time.Hour + time.Minute)
	must(t, f.Resume(ana, "infra", "site", "hourly"))
	f.expect(10*time.Hour+time.Minute, 0)
	f.expect(10*time.Hour+30*time.Minute, 1)
	if entries, err := f.DB.AuditEntries(ana, model.AuditQuery{Who: "ana", Most: 10}); err != nil || len(entries) != 2 || entries[1].Detail != "hourly: freeze" {
		t.Errorf("got the audit log %+v, %v; want the pause and its end", entries, err)
	}
}

func TestEditedScheduleStaysPaused(t *testing.T) {
	const nightly, noon = `{cron: "0 3 * * *", zone: UTC}`, `{cron: "0 12 * * *", zone: UTC, check: true}`
	for name, c := range map[string]struct {
		edits []string // of [nightly, noon], of which the first is paused
		want  []bool   // whether each schedule is paused
	}{
		"zone":     {[]string{`{cron: "0 3 * * *", zone: Europe/Berlin}, ` + noon}, []bool{true, false}},
		"time":     {[]string{noon + `, {cron: "15 4 * * *", zone: UTC}`}, []bool{false, true}},
		"limit":    {[]string{`{cron: "0 3 * * *", zone: UTC, limit: web}, ` + noon}, []bool{true, false}},
		"interval": {[]string{`{every: 1h}, ` + noon}, []bool{true, false}},
		"all zones": {
			[]string{`{cron: "0 12 * * *", zone: Asia/Tokyo, check: true}, {cron: "0 3 * * *", zone: Asia/Tokyo}`}, []bool{false, true},
		},
		"two edits":             {[]string{`{every: 1h}`, `{name: often, every: 2h}`}, []bool{true}},
		"added":                 {[]string{nightly + ", " + noon + ", {every: 1h}"}, []bool{true, false, false}},
		"added, then removed":   {[]string{nightly + ", {every: 1h}", "{every: 1h}"}, []bool{false}},
		"removed, then added":   {[]string{"", "{every: 1h}"}, []bool{false}},
		"removed, other edited": {[]string{`{cron: "0 13 * * *", zone: UTC, check: true}`}, []bool{false}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, "["+nightly+", "+noon+"]")
			ana := auth.With(t.Context(), &model.User{Name: "ana", Role: model.Operator})
			must(t, f.Pause(ana, "infra", "site", f.entries()[0].ID(), "freeze"))
			for _, edit := range c.edits {
				f.schedule("[" + edit + "]")
				f.expect(0, 0)
			}
			list, err := f.Schedules(ana, "infra", f.jobs[0], 1)
			must(t, err)
			for i, s := range list {
				if paused := s.Paused != nil; paused != c.want[i] || (paused && s.Paused.Reason != "freeze") {
					t.Errorf("schedule %d: got the pause %+v, want paused: %t", i+1, s.Paused, c.want[i])
				}
				must(t, f.Resume(ana, "infra", "site", s.ID()))
			}
			f.expect(0, 0)
			if paused, err := f.PausedSchedules(ana); err != nil || len(paused) > 0 {
				t.Errorf("after Resume: got the paused schedules %v, %v; want none", paused, err)
			}
		})
	}
}
