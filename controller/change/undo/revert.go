package undo

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/change/lockout"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/wire"
)

// Bounds of the time for which the undo of a revert arms its hosts.
const (
	defaultLockout = 90 * time.Second
	maxLockout     = 5 * time.Minute
)

// ofRevert returns the plan that undoes the lockout revert of p's run. Only the hosts know what
// they reverted, so it has the logins of the run and no steps.
func (p *Plan) ofRevert() (*Plan, error) {
	report, err := readReport(p.Summary)
	if err != nil {
		return nil, fmt.Errorf("run %s: %w", p.ID, err)
	}

	hosts := map[string]*hostPlan{}
	for _, l := range report.Lockouts() {
		if h := p.hosts[l.Host]; h != nil && l.Run == p.ID {
			hosts[h.name] = &hostPlan{name: h.name, logins: h.logins, unsure: true, listed: h.listed, reverted: h}
		}
	}
	if len(hosts) == 0 {
		return nil, fmt.Errorf("no host has reverted run %s after a lockout", p.ID)
	}

	summary := *p.Summary
	summary.Run = new(*p.Run)
	summary.ID += wire.RevertSuffix
	return &Plan{Summary: &summary, listing: p.listing, hosts: hosts, dir: p.dir}, nil
}

// IsRevert reports whether the plan undoes a lockout revert.
func (p *Plan) IsRevert() bool { return strings.HasSuffix(p.ID, wire.RevertSuffix) }

// lockoutWithin returns --revert-on-lockout for the undo, or 0. The undo of a revert applies
// changes again that may have caused a lockout.
func (p *Plan) lockoutWithin() time.Duration {
	if !p.IsRevert() {
		return 0
	}

	words := strings.Fields(strings.ReplaceAll(strings.Join(p.Args, " "), "=", " "))
	if at := slices.Index(words, "--revert-on-lockout"); at >= 0 && at+1 < len(words) {
		if within, err := time.ParseDuration(words[at+1]); err == nil {
			return min(max(within, wire.MinLockout), maxLockout)
		}
	}
	return defaultLockout
}

// noteLockout fails a host that no new login has reached after its undo.
func (u *undoing) noteLockout(r events.Result) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if done := u.results[r.Host]; done != nil && u.plan.IsRevert() && r.Task.Action == lockout.ConfirmAction {
		*done = record.Undone{Run: done.Run, Host: done.Host, Batch: done.Batch, State: record.HostUndoFailed, Reason: failure(r)}
	}
}

// defersResults reports whether the result of a host can change after its batch: by the new login
// that follows the undo of a revert, or by checkSites.
func (u *undoing) defersResults() bool { return u.plan.IsRevert() || u.hasNotedSites() }
