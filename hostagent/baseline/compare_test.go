package baseline

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"volant/hostagent/undo/system"
)

// scriptedHost has units that follow timelines. Second 0 is that of the change.
type scriptedHost struct {
	changed time.Time
	boot    string
	units   []timeline
	starts  []system.Start // of app
	lastJob string
}

func (s *scriptedHost) at(second int) time.Time {
	return s.changed.Add(time.Duration(second) * time.Second)
}

// up is an enabled daemon that has run since a second.
func (s *scriptedHost) up(since int, ports ...uint16) status {
	u := listening(ports...)
	u.Unit = system.Unit{Invocation: fmt.Sprint(since), Started: s.at(since), Changed: s.at(since), Resident: true, Wanted: true, Clean: true}
	return u
}

// restarted is a daemon that systemd has restarted at some seconds. It adds those to the journal.
func (s *scriptedHost) restarted(first status, cause system.Cause, seconds ...int) timeline {
	s.starts = append(s.starts, system.Start{At: first.Unit.Started})
	for _, second := range seconds {
		s.starts = append(s.starts, system.Start{Cause: cause, At: s.at(second)})
	}
	return func(now int) status {
		u := first
		for i, second := range seconds {
			if second <= now {
				u = s.up(second)
				u.Unit.Restarts, u.Unit.Ended = i+1, s.at(second)
			}
		}
		return u
	}
}

// down is a unit that started and ended at two seconds.
func (s *scriptedHost) down(c system.Condition, started, ended int) status {
	u := s.up(started)
	u.Condition, u.Unit.Resident, u.Unit.Changed = c, false, s.at(ended)
	return u
}

func (s *scriptedHost) host() *host {
	read := func(context.Context) (list []status, _ error) {
		for _, unit := range s.units {
			list = append(list, unit(int(time.Since(s.changed).Seconds())))
		}
		return list, nil
	}
	ports := func([]status) (_ []status, open []system.Port) {
		list, _ := read(context.Background())
		for _, u := range list {
			open = append(open, u.Ports...)
		}
		return list, open
	}
	return &host{
		boot:      func() string { return s.boot },
		monotonic: func() time.Duration { return time.Since(s.changed) + time.Hour },
		units:     read,
		addPorts:  ports,
		read:      func(ctx context.Context, _ []string) ([]status, error) { return read(ctx) },
		lastJob:   func(context.Context, string) (string, time.Time) { return s.lastJob, s.changed },
		starts: func(context.Context, string) []system.Start {
			past, _ := history(s.starts).split(time.Now())
			return past
		},
		reader: func([]Expected) func(context.Context) ([]status, []system.Port, error) {
			return func(context.Context) ([]status, []system.Port, error) {
				list, open := ports(nil)
				return list, open, nil
			}
		},
	}
}

func with(u status, change func(*status)) status {
	change(&u)
	return u
}

func TestCompare(t *testing.T) {
	const old = -1000
	type script = func(s *scriptedHost) (before status, after timeline)
	becomes := func(after func(s *scriptedHost) timeline) script {
		return func(s *scriptedHost) (status, timeline) { return s.up(old), after(s) }
	}
	stopped := func(change func(*status)) script {
		return becomes(func(s *scriptedHost) timeline { return always(with(s.down(system.ServiceStopped, old, 0), change)) })
	}
	released := func(cause system.Cause, restarts ...int) script {
		return becomes(func(s *scriptedHost) timeline { return s.restarted(s.up(0), cause, restarts...) })
	}
	notStarted := func(unit system.Unit) script {
		return becomes(func(*scriptedHost) timeline {
			return always(status{Name: "app", Condition: system.ServiceStopped, Unit: unit})
		})
	}
	failsAgain := func(s *scriptedHost) (status, timeline) {
		return s.down(system.ServiceFailed, old, old), until(2, s.up(0), s.down(system.ServiceFailed, 0, 2))
	}
	unchanged := func(*status) {}
	watch := Options{Watch: true}

	for name, c := range map[string]struct {
		script script
		opt    Options
		boot   bool
		delay  int    // seconds from the change to the comparison
		want   string // Restarted, the seconds that it takes, and the reason
	}{
		"nothing changes":             {script: becomes(func(s *scriptedHost) timeline { return always(s.up(old)) }), opt: watch, want: "false 0"},
		"restart":                     {script: released(0), opt: watch, want: "true 15"},
		"restart earlier in the play": {script: released(0), opt: watch, delay: 10, want: "true 5"},
		"restart without a watch":     {script: released(0), want: "true 0"},
		"one crash while starting":    {script: released(system.AfterCrash, 2), opt: watch, want: "true 17"},
		"the same at the second look": {script: released(system.AfterCrash, 2), delay: 60, want: "true 0"},
		"crash loop":                  {script: released(system.AfterCrash, 10, 20, 30), opt: watch, want: "true 20 it crashed"},
		"crash after the watch":       {script: released(system.AfterCrash, 40), delay: 60, want: "true 0 it crashed"},
		"one clean exit":              {script: released(system.AfterExit, 40), delay: 60, want: "true 0"},
		"regular exits begin":         {script: released(system.AfterExit, 20, 40), delay: 60, want: "true 0 it kept exiting"},
		"worker": {script: func(s *scriptedHost) (status, timeline) {
			line := s.restarted(s.up(old), system.AfterExit, -500, 20, 40)
			return line(-1), line
		}, opt: watch, delay: 60, want: "false 0"},
		"crashing before": {script: func(s *scriptedHost) (status, timeline) {
			line := s.restarted(s.up(old), system.AfterCrash, -40, -20, 20, 40)
			return line(-1), line
		}, opt: watch, delay: 60, want: "false 0"},
		"crash loop without the journal": {script: becomes(func(s *scriptedHost) timeline {
			defer func() { s.starts = nil }()
			return s.restarted(s.up(0), system.AfterCrash, 10, 20, 30)
		}), opt: watch, want: "true 20 it kept crashing"},
		"slow crash loop at the second look": {script: released(system.AfterCrash, 25, 50), delay: 60, want: "true 0 it crashed"},

		"fails again":              {script: failsAgain, opt: watch, want: "true 2 it failed"},
		"fails again at each boot": {script: failsAgain, opt: watch, boot: true, want: "true 0"},
		"stopped":                  {script: stopped(unchanged), want: "false 0 it was not running"},
		"stopped by a task":        {script: stopped(unchanged), opt: Options{Stopped: []string{"app.service"}}, want: "false 0"},
		"ignored":                  {script: stopped(unchanged), opt: Options{Ignored: []string{"a*"}}, want: "false 0"},
		"disabled":                 {script: stopped(func(u *status) { u.Unit.Wanted = false }), want: "false 0"},
		"its init script remains":  {script: stopped(func(u *status) { u.Unit.Generated = true }), want: "false 0"},
		"idle":                     {script: stopped(func(u *status) { u.OnDemand = true }), want: "false 0"},
		"enabled, with a bus name": {script: stopped(func(u *status) { u.OnDemand, u.Unit.Permanent = true, true }), want: "false 0 it was not running"},
		"stopped with its target": {
			script: stopped(func(u *status) { u.Unit.Follows = []string{"shop.target"} }), opt: Options{Stopped: []string{"shop.target"}}, want: "false 0",
		},
		"needs a unit that is not read": {script: stopped(func(u *status) { u.Unit.Needs = []string{"sysinit.target"} }), want: "false 0 it was not running"},
		"not enabled": {
			script: func(s *scriptedHost) (status, timeline) {
				return with(s.up(old), func(u *status) { u.Unit.Wanted = false }), always(in(system.ServiceStopped))
			},
			boot: true, want: "true 0 it is not enabled, so the boot did not start it",
		},
		"static": {script: notStarted(system.Unit{Static: true}), boot: true, want: "true 0"},
		"waits long in a boot": {script: becomes(func(s *scriptedHost) timeline {
			return until(120, status{Name: "app", Condition: system.ServiceStopped, Unit: system.Unit{Queued: true}}, s.up(120))
		}), opt: watch, boot: true, want: "true 135"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &scriptedHost{changed: time.Now().Add(time.Second)}
			before, after := c.script(s)
			s.units = []timeline{always(before)}
			snapshot, err := s.host().take(t.Context(), false)
			if err != nil {
				t.Fatal(err)
			}

			s.units = []timeline{after}
			if c.boot {
				s.boot = "next"
			}
			time.Sleep(time.Until(s.at(c.delay))) // the simulated time of the change
			began := time.Now()
			v, err := s.host().compare(t.Context(), throughText(t, snapshot), c.opt)
			got := fmt.Sprint(v.Restarted, " ", time.Since(began).Seconds())
			for _, problem := range v.Problems {
				got += strings.TrimSuffix(strings.TrimPrefix(problem, "The service app.service does not work:"), ".")
			}
			if err != nil || got != c.want {
				t.Errorf("%s: got %q (%v), want %q", name, got, err, c.want)
			}
		})
	}
}

func throughText(t *testing.T, s *Snapshot) *Snapshot {
	t.Helper()
	text, err := s.Text()
	if err == nil {
		s, err = Parse(text)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestParseRejectsOtherText(t *testing.T) {
	script, err := (&Snapshot{Time: 1, Services: []service{{Name: "/tmp/script"}}}).Text()
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"", "1:", "1:oA", "1:?", "2:oQMB", format + strings.Repeat("A", maxText), script} {
		if _, err := Parse(text); err == nil {
			t.Errorf("expected an error for %.20q", text)
		}
	}
}

func TestSnapshotOfFirstFormatOpens(t *testing.T) {
	s, err := Parse("1:ogMBBIGjAWNhcHACAgOBGFA")
	if err != nil || len(s.Services) != 1 {
		t.Fatalf("got %+v, %v", s, err)
	}
	if got := s.Services[0]; got.Name != "app" || got.State != cycling || !slices.Equal(got.TCP, []uint16{80}) {
		t.Errorf("got %+v", got)
	}
}

func TestDown(t *testing.T) {
	job := func(*scriptedHost) timeline {
		return always(status{Name: "app", Condition: system.ServiceStopped, Unit: system.Unit{Finished: true}})
	}
	waits := func(cause system.Cause) func(*scriptedHost) timeline {
		return func(s *scriptedHost) timeline {
			s.restarted(s.up(-10), cause, -5)
			return always(in(system.ServiceCrashed))
		}
	}
	for name, c := range map[string]struct {
		app   func(*scriptedHost) timeline
		ports []system.Port
		down  bool
	}{
		"stopped":                     {app: func(*scriptedHost) timeline { return always(in(system.ServiceStopped)) }, down: true},
		"returns with the network":    {app: func(s *scriptedHost) timeline { return until(4, in(system.ServiceFailed), s.up(4)) }},
		"finished":                    {app: job},
		"finished, and a port closed": {app: job, ports: []system.Port{{Number: 80}}, down: true},
		"worker":                      {app: waits(system.AfterExit)},
		"crash loop":                  {app: waits(system.AfterCrash), down: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &scriptedHost{changed: time.Now()}
			s.units = []timeline{c.app(s)}
			down, err := s.host().down(t.Context(), []string{"app.service"}, c.ports)
			if err != nil || slices.Equal(down, []string{"app.service"}) != c.down {
				t.Errorf("%s: got %q, %v", name, down, err)
			}
		})
	}
}
