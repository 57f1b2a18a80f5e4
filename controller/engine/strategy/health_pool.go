package strategy

import (
	"context"
	"slices"

	"volant/controller/engine/health"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/controller/report/record"
)

// This file keeps a host of each pool in service. A pool is the hosts of one play of the drain
// playbook, whatever the run's limit. A host is in service if it is not drained and answers. It is
// asked before each drain, since a wave or an undo has not contacted the hosts outside its limit.

// askGrowth is the factor by which more hosts are asked after none has answered. One usually
// suffices, and many that are down must not cost a timeout each.
const askGrowth = 8

// Outage returns why draining some hosts together would leave a pool without a host in service, or
// nil. The hosts of gone belong to no pool. login is the play with whose login hosts are asked, or
// nil for that of the pool.
func (r *Runner) Outage(ctx context.Context, login *playbook.Play, hosts []string, gone map[string]bool) (*health.Outage, error) {
	h, together := r.opt.Health, setOf(hosts)
	if !slices.ContainsFunc(hosts, h.mayServe) {
		return nil, nil
	}
	for _, p := range h.plays(record.StepDrain) {
		pool, err := h.pool(p)
		if err != nil {
			return nil, err
		}
		last := those(pool, func(host string) bool { return together[host] && h.mayServe(host) })
		others := those(pool, func(host string) bool { return !together[host] && !gone[host] })
		if len(last) == 0 || len(others) == 0 { // a single host, or serial, accepts the interruption
			continue
		}

		asked := login
		if asked == nil {
			asked = withRemoteLogin(p)
		}
		if outage, err := r.outageOf(ctx, asked, last, others); outage != nil || err != nil {
			return outage, err
		}
	}
	return nil, nil
}

// outageOf is Outage for one pool.
func (r *Runner) outageOf(ctx context.Context, login *playbook.Play, last, others []string) (*health.Outage, error) {
	h := r.opt.Health
	candidates := those(others, h.mayServe)
	if answers, err := r.anyAnswers(ctx, login, candidates); answers || err != nil {
		return nil, err
	}
	if len(candidates) > 0 {
		// A drain play that only delegates may lack a login, and then no host answers.
		if isValid, err := r.anyAnswers(ctx, login, last); !isValid || err != nil {
			return nil, err
		}
	}
	return &health.Outage{Last: last, Unreachable: candidates, Drained: those(others, func(host string) bool { return !h.mayServe(host) })}, nil
}

// anyAnswers reports whether one of the hosts can be reached. A host on which the task fails has
// answered too. The results are not shown, since the hosts may be outside the limit.
func (r *Runner) anyAnswers(ctx context.Context, login *playbook.Play, hosts []string) (bool, error) {
	h := r.opt.Health
	rest, err := r.inOrderOfAsking(hosts)
	if err != nil {
		return false, err
	}
	for size := 1; len(rest) > 0; size *= askGrowth {
		asked := rest[:min(size, len(rest))]
		rest = rest[len(asked):]
		out := newRelay(r.opt.Bus, record.StepDrain)
		out.quiet = true
		if err := r.runOwn(ctx, login, out, &compile.OwnTask{Name: "Find a host that stays in service", Module: "ansible.builtin.ping"}, nil, asked); err != nil {
			return false, err
		}

		answers := false
		for _, host := range asked {
			result, ran := out.results[host]
			h.silent[host] = !ran || result.Status == events.Unreachable
			answers = answers || !h.silent[host]
		}
		if answers {
			return true, nil
		}
	}
	return false, nil
}

// inOrderOfAsking puts the hosts within the limit first, which the run contacts anyway. Those that
// have not answered before come last.
func (r *Runner) inOrderOfAsking(hosts []string) ([]string, error) {
	h := r.opt.Health
	selected, err := h.Selected(record.StepDrain)
	var within, outside, silent []string
	for _, host := range hosts {
		switch {
		case h.silent[host] || r.unreachable[host]:
			silent = append(silent, host)
		case selected[host]:
			within = append(within, host)
		default:
			outside = append(outside, host)
		}
	}
	return slices.Concat(within, outside, silent), err
}

// withRemoteLogin returns a play without connection: local, with which every host would answer.
func withRemoteLogin(p *playbook.Play) *playbook.Play {
	if p.Keywords.Text(playbook.Connection) != "local" {
		return p
	}
	remote := *p
	remote.Keywords = slices.DeleteFunc(slices.Clone(p.Keywords), func(s playbook.Setting) bool { return s.Key == playbook.Connection })
	return &remote
}

func (h *Health) mayServe(host string) bool { return !h.outOfService[host] }

// pool returns the hosts of a play without regard to the limit.
func (h *Health) pool(p *playbook.Play) (names []string, err error) {
	var hosts []*inventory.Host
	h.Store.Inventory(func(inv *inventory.Inventory) { hosts, err = inv.Match(p.Values.Hosts...) })
	for _, host := range hosts {
		names = append(names, host.Name)
	}
	return names, err
}
