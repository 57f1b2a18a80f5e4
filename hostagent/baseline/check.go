// Package baseline answers whether what worked on a host before a change still works: whether its
// services run, keep running and listen, and whether its web sites answer.
//
// A Check watches services. An undo tells it what to expect. The lockout guard uses it through
// Down, and rollouts and patching through a Snapshot, which the controller keeps for them.
package baseline

import (
	"context"
	"fmt"
	"slices"
	"time"

	"volant/hostagent/undo/system"
)

const (
	// Settle is how long a service has to stay up after it was started.
	Settle = 6 * time.Second
	// Patience is how long a service may take to start and to listen.
	Patience = 90 * time.Second
	// crashesFor is how long a service may keep crashing, as one does that waits for another.
	crashesFor = 15 * time.Second
	interval   = time.Second
)

// Expected is a service that has to work.
type Expected struct {
	system.ServiceStatus // before the change
	// Worked says that it worked before the change. In an undo, the others only ran before the run.
	Worked bool
	// Affected says that the change restarts it or edits its files.
	Affected bool
	// Started says that the change starts or restarts it.
	Started bool
}

// MayEnd reports whether a service is a temporary one that counts only if it fails or crashes.
func (e *Expected) MayEnd() bool {
	reloadedServer := e.Affected && len(e.Ports) > 0
	return e.Temporary && !e.Started && !reloadedServer
}

// NotRunning is the Failure.Reason of a service that was stopped, or exited with 0.
const NotRunning = "it was not running"

// Failure is a service that does not work.
type Failure struct {
	Name, Reason string
	Worked       bool // see Expected
	Stopped      bool // the Reason is NotRunning
}

// Check describes one examination of a host.
type Check struct {
	Expected []Expected
	// BeforeRun tells which ports an undo rightly closes. It is nil if it is unknown.
	BeforeRun *system.Running
	// Settle is how long the services are watched at least, and Patience how long at most.
	Settle, Patience time.Duration
	// Grace is how long a service may take to recover from any problem.
	Grace time.Duration
	// Stable is how long an affected service has to be up since its last start.
	Stable time.Duration
	// Read returns the present status of the expected services, and all ports of the host.
	Read func(context.Context) ([]system.ServiceStatus, []system.Port, error)
	// EndedUnrelated reports whether a service has ended on purpose, or for another reason than the
	// change, and so does not count. It may be nil.
	EndedUnrelated func(*Expected) bool
	// Fault returns what was wrong with a service before the last Read, or "". It may be nil.
	Fault func(*Expected) string
}

// progress is what a check has seen of one service so far.
type progress struct {
	invocation string
	crashed    time.Time // when it last ended or was started again
	dismissed  bool      // see Check.EndedUnrelated
}

// Run watches the services, and returns those that do not work. It returns as soon as one that
// worked is certainly down, since the outage lasts until then.
func (c *Check) Run(ctx context.Context) ([]Failure, error) {
	began := time.Now()
	seen := make([]progress, len(c.Expected))
	for len(c.Expected) > 0 {
		elapsed := time.Since(began)
		services, ports, err := c.Read(ctx)
		if err != nil && elapsed >= c.Settle {
			return nil, err
		}

		if err == nil {
			failures, waiting := c.examine(services, ports, seen, elapsed)
			if Broken(failures) || (!waiting && elapsed >= c.Settle) {
				return failures, nil
			}
		}

		select {
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(interval):
		}
	}
	return nil, nil
}

// Broken reports whether one of the failures is of a service that worked before the change.
func Broken(failures []Failure) bool {
	return slices.ContainsFunc(failures, func(f Failure) bool { return f.Worked })
}

// Find returns the service with a name, or an absent one.
func Find(services []system.ServiceStatus, name string) *system.ServiceStatus {
	for i := range services {
		if services[i].Is(name) {
			return &services[i]
		}
	}
	return &system.ServiceStatus{Name: name}
}

func (c *Check) examine(services []system.ServiceStatus, ports []system.Port, seen []progress, elapsed time.Duration) (failures []Failure, waiting bool) {
	for i := range c.Expected {
		want := &c.Expected[i]
		now := Find(services, want.Name)
		reason, grace := c.problem(want, now, ports, &seen[i])
		switch {
		case reason == "", seen[i].dismissed:
		case elapsed < min(max(grace, c.Grace), c.Patience):
			waiting = true
		case c.EndedUnrelated != nil && c.EndedUnrelated(want):
			seen[i].dismissed = true
		default:
			failures = append(failures, Failure{Name: want.Name, Reason: reason, Worked: want.Worked, Stopped: !want.Unmanaged && now.HasEnded()})
		}
	}
	return failures, waiting
}

// problem returns what is wrong with a service, and until when it may still recover.
func (c *Check) problem(want *Expected, now *system.ServiceStatus, ports []system.Port, seen *progress) (reason string, grace time.Duration) {
	mayIdle := want.OnDemand && !want.Started
	ended := now.HasEnded()
	restarted := seen.invocation != "" && seen.invocation != now.Unit.Invocation && now.Unit.Restarts > 0
	if restarted || now.Condition == system.ServiceCrashed {
		seen.crashed = time.Now()
	}
	seen.invocation = now.Unit.Invocation

	switch {
	case want.Unmanaged:
		return c.closedPort(want, now, ports), c.Patience
	case now.Condition == system.ServiceFailed:
		return "it failed", 0
	case now.Condition == system.ServiceStopped && mayIdle, ended && want.MayEnd():
		return "", 0
	case ended:
		return NotRunning, 0
	case c.Fault != nil && c.Fault(want) != "":
		return c.Fault(want), 0
	case time.Since(seen.crashed) < Settle:
		return "it kept crashing", max(crashesFor, c.Stable+Settle)
	case !now.Up():
		return "it did not finish starting", c.Patience
	case want.Affected && time.Since(now.Unit.Started) < c.Stable:
		return "it did not stay up", c.Patience
	}
	return c.closedPort(want, now, ports), c.Patience
}

// closedPort describes a port that a service has lost without a reason, or returns "".
func (c *Check) closedPort(want *Expected, now *system.ServiceStatus, open []system.Port) string {
	moved := slices.ContainsFunc(now.Ports, func(p system.Port) bool { return !p.Ephemeral && !slices.Contains(want.Ports, p) })
	silent := want.Affected && len(now.Ports) == 0 && c.mayHaveListened(want.Name, open)
	for _, port := range want.Ports {
		older := c.BeforeRun != nil && slices.Contains(c.BeforeRun.Ports, port)
		unrelated := !want.Affected && !want.Unmanaged
		needed := (older || unrelated) && !port.Ephemeral && !moved
		if (needed || silent) && !slices.Contains(open, port) {
			return fmt.Sprintf("it no longer listened on port %d", port.Number)
		}
	}
	return ""
}

// mayHaveListened is false if a service is known to have run without a port before the run.
func (c *Check) mayHaveListened(name string, open []system.Port) bool {
	if c.BeforeRun == nil || !slices.Contains(c.BeforeRun.Services, name) {
		return true
	}
	return slices.ContainsFunc(c.BeforeRun.Ports, func(p system.Port) bool { return !slices.Contains(open, p) })
}
