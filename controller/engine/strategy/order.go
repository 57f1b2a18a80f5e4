package strategy

import (
	"cmp"
	"slices"

	"volant/controller/project/lang/compile"
)

// nextGroup returns the step that the linear strategy runs after cur, and the hosts whose next step
// it is, in the order of the play. The step is nil when all hosts have finished.
//
// Only the hosts of an inclusion can be at one of its steps, so the others are not examined.
// Otherwise an inclusion for each host would take time with the square of the hosts.
func nextGroup(b *batch, cur *compile.Step) (*compile.Step, []*host) {
	examined := map[*compile.Splice]map[*compile.Step][]*host{}
	for step := range b.plan.StepsAfter(cur) {
		splice := step.Splice
		_, allExamined := examined[nil]
		forMostHosts := splice != nil && len(splice.Hosts) > len(b.hosts)/2
		if allExamined || forMostHosts {
			splice = nil
		}
		waiting, known := examined[splice]
		if !known {
			waiting = byNextStep(b, hostsOf(b, splice))
			examined[splice] = waiting
		}
		if group := waiting[step]; len(group) > 0 {
			return step, group
		}
	}
	return nil, nil
}

// byNextStep groups hosts by their next step.
func byNextStep(b *batch, hosts []*host) map[*compile.Step][]*host {
	waiting := map[*compile.Step][]*host{}
	for _, h := range hosts {
		if step := b.nextStep(h); step != nil {
			waiting[step] = append(waiting[step], h)
		}
	}
	return waiting
}

// hostsOf returns the reachable hosts of a splice in the order of the play, or all for nil.
func hostsOf(b *batch, splice *compile.Splice) []*host {
	if splice == nil {
		return b.reachable()
	}
	var hosts []*host
	for name := range splice.Hosts {
		if h := b.byName[name]; !h.dropped && !b.runner.unreachable[name] {
			hosts = append(hosts, h)
		}
	}
	slices.SortFunc(hosts, func(x, y *host) int { return cmp.Compare(x.place, y.place) })
	return hosts
}
