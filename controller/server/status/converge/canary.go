package converge

import (
	"cmp"
	"fmt"
	"slices"

	"volant/controller/server/model"
)

// needsCanary reports whether the release was made without hosts, and has succeeded on none since.
func (d *decider) needsCanary() bool {
	if !d.History.ReleasedEmpty {
		return false
	}

	released := d.History.Released
	if model.HasManagedHost(model.Without(released.Hosts, released.Incomplete)) {
		return false
	}

	// The history has only the last run of a host, which may have failed on a changed input.
	return !slices.ContainsFunc(released.Incomplete, func(host string) bool {
		c := d.State[host]
		return c.HasRelease() && c.Revision == released.ID && model.HasManagedHost([]string{host})
	})
}

// stopAfterCanary stops the job if a host has just used up its attempts at an untested release.
func (d *decider) stopAfterCanary(c model.Convergence) {
	_, stopped := d.State[""]
	if stopped || c.Failures < MaxAttempts || c.Release != d.release || !d.needsCanary() {
		return
	}

	d.stop([]string{c.Host}, fmt.Sprintf("The revision was released without hosts, and has failed on the first one, %s.", c.Host))
}

// keepToCanary returns those of the due hosts that may start. An untested release goes to one host.
func (d *decider) keepToCanary(due []model.Convergence) []model.Convergence {
	if len(due) == 0 || !d.needsCanary() {
		return due
	}

	canary := d.canary(due)
	return slices.DeleteFunc(due, func(c model.Convergence) bool {
		if c.Host == canary {
			return false
		}
		if c.State == model.ConvergencePending {
			c.Why = fmt.Sprintf("The revision was released without hosts, so %s gets it first.", canary)
			d.State[c.Host] = c
		}
		return true
	})
}

// canary returns the host that is trying the release, or else the due host that should.
func (d *decider) canary(due []model.Convergence) string {
	var trying []string
	for host, c := range d.State {
		willRetry := c.State == model.ConvergenceFailed && !c.Since.IsZero()
		if c.Release == d.release && (c.State == model.ConvergenceRunning || willRetry) {
			trying = append(trying, host)
		}
	}
	if len(trying) > 0 {
		return slices.Min(trying)
	}

	// After a stop, the fault may have been that of the host, so one without a request goes first.
	return slices.MinFunc(due, func(a, b model.Convergence) int {
		return cmp.Or(cmp.Compare(a.Misses, b.Misses), cmp.Compare(a.Request, b.Request), a.Since.Compare(b.Since))
	}).Host
}
