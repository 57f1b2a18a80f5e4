package scheduler

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/server/store"
)

const (
	// catchUpInterval is how often reconnected hosts are collected into a run.
	catchUpInterval = 10 * time.Second
	// maxCatchUpHosts bounds such a run, so that hundreds of hosts that reconnect together take turns.
	maxCatchUpHosts = 50
)

// catchUp requests runs for schedules with catch_up, on the hosts with outbound agents that missed
// the last run and have connected since.
func (s *Scheduler) catchUp(ctx context.Context) error {
	connected := s.Connected()
	if len(connected) == 0 {
		return nil
	}
	pauses, err := s.DB.SchedulePauses(ctx)
	if err != nil {
		return err
	}
	for _, e := range s.entries() {
		converges := e.job.Converge.On && !e.Check // the hosts get the released revision instead
		if e.CatchUp == 0 || converges || e.paused(pauses) != nil {
			continue
		}
		missed, err := s.Unreachable(ctx, e.project+"/"+e.job.Name, s.Now().Add(-time.Duration(e.CatchUp)))
		if err != nil {
			return fmt.Errorf("catching up %q: %w", e.name, err)
		}
		hosts := reconnected(missed, connected)
		if len(hosts) == 0 {
			continue
		}
		run := e.run("Catching up on hosts that missed the last run and have reconnected.")
		run.Hosts, run.CatchUp, run.Overlap = hosts, true, ""
		rejected, err := s.Submit(ctx, run, func(*store.Tx, int64) error { return nil })
		if err != nil {
			return fmt.Errorf("catching up %q: %w", e.name, err)
		}
		if rejected != "" { // the next call tries again
			s.Log.Debug("A catch-up run was postponed", "project", e.project, "job", e.job.Name, "reason", rejected)
		}
	}
	return nil
}

// reconnected returns the hosts that connected after the run they missed, earliest first.
func reconnected(missed, connected map[string]time.Time) []string {
	var hosts []string
	for name, run := range missed {
		if connected[name].After(run) {
			hosts = append(hosts, name)
		}
	}
	slices.SortFunc(hosts, func(a, b string) int { return cmp.Or(connected[a].Compare(connected[b]), strings.Compare(a, b)) })
	return hosts[:min(len(hosts), maxCatchUpHosts)]
}
