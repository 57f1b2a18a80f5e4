package baseline

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"volant/hostagent/undo/system"
)

type status = system.ServiceStatus

func listening(numbers ...uint16) status {
	s := status{Name: "app", Condition: system.ServiceUp}
	for _, n := range numbers {
		s.Ports = append(s.Ports, system.Port{Number: n, Ephemeral: n > 32767})
	}
	return s
}

func in(c system.Condition) status { return status{Name: "app", Condition: c} }

// timeline gives the status of a service at each second of a check.
type timeline func(second int) status

func always(s status) timeline { return func(int) status { return s } }

func until(end int, first, then status) timeline {
	return func(second int) status {
		if second < end {
			return first
		}
		return then
	}
}

// crashes is a service that systemd restarts so fast that it always seems to be up.
func crashes(times int) timeline {
	return func(second int) status {
		s := listening()
		s.Unit.Restarts = min(second/3, times)
		s.Unit.Invocation = fmt.Sprint(s.Unit.Restarts)
		return s
	}
}

func TestCheck(t *testing.T) {
	restarted := func(ports ...uint16) Expected {
		return Expected{ServiceStatus: listening(ports...), Affected: true, Started: true}
	}
	ran := func(ports ...uint16) *system.Running {
		return &system.Running{Services: []string{"app"}, Ports: listening(ports...).Ports}
	}
	onDemand := Expected{ServiceStatus: status{Name: "app", OnDemand: true}}
	transient := Expected{ServiceStatus: status{Name: "app", Temporary: true}}
	const closed = "it no longer listened on port 80"

	for name, c := range map[string]struct {
		expected  Expected
		beforeRun *system.Running
		after     timeline
		want      string
	}{
		"fails late":                {restarted(), nil, until(5, listening(), in(system.ServiceFailed)), "it failed"},
		"exits with 0":              {restarted(), nil, until(2, listening(), in(system.ServiceStopped)), "it was not running"},
		"crashes in a loop":         {restarted(), nil, crashes(1000), "it kept crashing"},
		"crashes once":              {restarted(), nil, crashes(1), ""},
		"starts slowly":             {restarted(), nil, until(60, in(system.ServiceChanging), listening()), ""},
		"never starts":              {restarted(), nil, always(in(system.ServiceChanging)), "it did not finish starting"},
		"listens late":              {restarted(80), ran(80), until(60, listening(), listening(80)), ""},
		"fails before it listens":   {restarted(81), ran(80), until(40, listening(), in(system.ServiceFailed)), "it failed"},
		"never listens":             {restarted(80), nil, always(listening()), closed},
		"loses an old port":         {restarted(80, 443), ran(80, 443), always(listening(443)), closed},
		"loses the run's port":      {restarted(80, 443), ran(80), always(listening(80)), ""},
		"had no port before":        {restarted(80), ran(), always(listening()), ""},
		"returns to its old port":   {restarted(81), nil, always(listening(80)), ""},
		"has an ephemeral port":     {restarted(40000), ran(40000), always(listening(40001)), ""},
		"unrelated, loses a port":   {Expected{ServiceStatus: listening(80)}, nil, always(listening()), closed},
		"transient, ends":           {transient, nil, always(in(system.ServiceAbsent)), ""},
		"transient, keeps crashing": {transient, nil, always(in(system.ServiceCrashed)), "it kept crashing"},
		"on demand, becomes idle":   {onDemand, nil, always(in(system.ServiceStopped)), ""},
		"on demand, then it fails":  {onDemand, nil, always(in(system.ServiceFailed)), "it failed"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			check := Check{Expected: []Expected{c.expected}, BeforeRun: c.beforeRun, Settle: Settle, Patience: Patience}
			check.Read = func(context.Context) ([]status, []system.Port, error) {
				now := c.after(int(time.Since(began).Seconds()))
				return []status{now}, now.Ports, nil
			}

			failures, err := check.Run(t.Context())
			got := ""
			for _, f := range failures {
				got += f.Reason
			}
			if err != nil || got != c.want {
				t.Errorf("%s: got %q (%v), want %q", name, got, err, c.want)
			}
		})
	}
}
