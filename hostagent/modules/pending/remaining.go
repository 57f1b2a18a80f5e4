package pending

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/internal/updates"
)

// Goal is the state in which patching should leave a host.
type Goal struct {
	Selection
	// MayReboot says that no reason to reboot should remain.
	MayReboot bool
	// NoRestart is the argument of Host.Restarts.
	NoRestart []string
	// IgnoreHeld are the packages that may be blocked, or partly installed by dnf.
	IgnoreHeld []string
	// IgnoreDoubts are the kinds of doubt that may remain.
	IgnoreDoubts []string
}

// Remaining is what a host lacks after patching. The names are sorted.
type Remaining struct {
	// These miss the goal.
	Withheld, Unfinished, Outdated, Reboot []string
	Doubts                                 []Doubt
	// These do not: all blocked updates, and the units that may run old code.
	Blocked, Leftovers []string
}

// Doubts returns why it is unknown whether the host is up to date.
func (h *Host) Doubts(ctx context.Context, g Goal) ([]Doubt, error) {
	found, err := h.list(ctx)
	if err != nil {
		return nil, err
	}
	all := slices.Concat(found.Doubts, h.Restarts(ctx, g.NoRestart).doubts)
	return slices.DeleteFunc(all, func(d Doubt) bool {
		return slices.Contains(g.IgnoreDoubts, d.Kind) || (g.SecurityOnly && !d.Security)
	}), nil
}

// Remaining compares the host with a goal, after its updates and restarts.
func (h *Host) Remaining(ctx context.Context, g Goal) (r Remaining, err error) {
	if r.Doubts, err = h.Doubts(ctx, g); err != nil {
		return r, err
	}
	if err := h.findLeftOut(ctx, g, &r); err != nil {
		return r, err
	}

	restarts := h.Restarts(ctx, g.NoRestart)
	r.Outdated, r.Leftovers = slices.Concat(restarts.Units, restarts.Manual), restarts.Leftovers
	for _, uid := range restarts.UserManagers {
		r.Leftovers = append(r.Leftovers, fmt.Sprintf("user@%d.service", uid))
	}
	if g.MayReboot {
		r.Reboot = restarts.Reboot
	}
	for _, names := range []*[]string{&r.Withheld, &r.Unfinished, &r.Outdated, &r.Blocked, &r.Leftovers} {
		slices.SortFunc(*names, strings.Compare)
		*names = slices.Compact(*names)
	}
	return r, nil
}

// findLeftOut adds the blocked and the unfinished packages to r. An update that is merely pending
// is neither, since it may be newer than the plan.
func (h *Host) findLeftOut(ctx context.Context, g Goal, r *Remaining) error {
	found, err := h.list(ctx)
	if err != nil {
		return err
	}
	isIgnored := func(name string) bool { return slices.Contains(g.IgnoreHeld, name) }
	for _, p := range found.Unfinished {
		r.Unfinished = append(r.Unfinished, p.Name)
	}
	var keptBack []string
	if h.manager != "apt" {
		if r.Unfinished, err = h.dnfUnfinished(ctx); err != nil {
			return err
		}
		r.Unfinished = slices.DeleteFunc(r.Unfinished, isIgnored)
		if slices.ContainsFunc(found.Updates, func(u updates.Update) bool { return u.Blocked == "" }) {
			if keptBack, err = h.dnfKeptBack(ctx); err != nil {
				return err
			}
		}
	}

	for _, u := range found.Updates {
		isBlocked := (u.Blocked != "" && u.Blocked != updates.Phased) || slices.Contains(keptBack, u.Name) || slices.Contains(found.Capped, u.Name)
		if !isBlocked || isIgnored(u.Name) || isIgnored(u.Name+":"+u.Arch) {
			continue
		}
		r.Blocked = append(r.Blocked, u.Name)
		if g.requires(u) {
			r.Withheld = append(r.Withheld, u.Name)
		}
	}
	return nil
}
