package undo

import (
	"context"
	"hash/fnv"
	"slices"

	"volant/hostagent/undo/system"
	"volant/wire"
)

// The stop of a firewall such as nftables deletes all rules. A run that starts one therefore notes
// the kernel's rules, so that an undo can tell whether it would delete any that are not the run's.

// liveRules are what an entry knows about the kernel's rules.
type liveRules struct {
	// Earlier counts the rules before the run started a firewall, and Example is one of them.
	Earlier int    `cbor:"1,keyasint,omitempty"`
	Example string `cbor:"2,keyasint,omitempty"`
	// After has a digest of each rule after the sub-task.
	After []uint64 `cbor:"3,keyasint,omitempty"`
}

func ruleDigest(rule string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(rule)) // it never fails
	return h.Sum64()
}

// noteEarlierRules notes the kernel's rules if e is about to start such a firewall.
func (r *Recorder) noteEarlierRules(ctx context.Context, e *entry) {
	starts := e.Kind == wire.ChangeUnit || e.Kind == wire.ChangeRestart
	if !starts || e.Rules != nil || system.Runs(e.Before) || r.watch.task == nil || !system.FlushesRules(ctx, e.Name) {
		return
	}

	rules := system.LiveRules(ctx)
	e.Rules = &liveRules{Earlier: len(rules)}
	if len(rules) > 0 {
		e.Rules.Example = clip(rules[0])
	}
}

// noteLaterRules notes the kernel's rules at the end of a sub-task. Once the run has started a
// firewall, the rules that come with its other services and packages are the run's too, as those
// of Docker are.
func (r *Recorder) noteLaterRules(ctx context.Context) {
	log := r.out.log
	i := slices.IndexFunc(r.entries, func(e *entry) bool { return e.Rules != nil })
	if i < 0 && log != nil && log.startedFirewall.Load() {
		i = slices.IndexFunc(r.entries, func(e *entry) bool { return e.repeated() || e.Kind == wire.ChangeUnit || e.installs() })
	}
	if i < 0 || log == nil {
		return
	}

	log.startedFirewall.Store(true)
	e := r.entries[i]
	if e.Rules == nil {
		e.Rules = &liveRules{}
	}
	for _, rule := range system.LiveRules(ctx) {
		e.Rules.After = append(e.Rules.After, ruleDigest(rule))
	}
}

// addFlushedRules finds the firewalls whose stop would delete the rules of others.
func addFlushedRules(ctx context.Context, p *plan) {
	for it, chain := range p.undecided(wire.ChangeUnit) {
		if chain[0].Rules == nil || system.Runs(chain[0].Before) {
			continue
		}
		if evidence := p.sim.h.rulesLostWith(ctx, it.Name); evidence != "" {
			it.Add(dependency(clip(evidence)))
		}
	}
}

// rulesLostWith returns the evidence that the stop of a service would leave the host without rules
// that the run did not load, or "".
func (h *history) rulesLostWith(ctx context.Context, service string) string {
	var start *liveRules
	ofRun := map[uint64]bool{}
	for _, s := range h.steps {
		for _, e := range s.entries {
			if e.Rules == nil {
				continue
			}
			if start == nil && e.Name == service && e.Kind == wire.ChangeUnit {
				start = e.Rules
			}
			for _, digest := range e.Rules.After {
				ofRun[digest] = true
			}
		}
	}
	if start == nil || !system.FlushesRules(ctx, service) {
		return ""
	}

	if start.Earlier > 0 {
		return "its stop deletes all firewall rules, and those from before the run do not come back, such as " + start.Example
	}
	if len(ofRun) > 0 { // otherwise the task did not end
		for _, rule := range system.LiveRules(ctx) {
			if !ofRun[ruleDigest(rule)] {
				return "its stop deletes all firewall rules, also newer ones such as " + rule
			}
		}
	}
	return ""
}
