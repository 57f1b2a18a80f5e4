package health

import "slices"

// Turns divides the hosts of a play without serial, so that one host is drained at a time. drain
// has the hosts to drain, and already those that an earlier run has left drained.
//
// The hosts that need no drain share the first turn with the first that does, in the order of the
// play. So run_once has the same host as without a drain. A host that is drained already comes
// first, since the balancer would otherwise lack two.
func Turns(hosts []string, drain, already map[string]bool) [][]string {
	var queue []string
	for _, early := range []bool{true, false} {
		for _, host := range hosts {
			if drain[host] && already[host] == early {
				queue = append(queue, host)
			}
		}
	}
	if len(queue) < 2 {
		return [][]string{hosts}
	}

	var first []string
	placed := false
	for _, host := range hosts {
		switch {
		case !drain[host]:
			first = append(first, host)
		case !placed:
			first, placed = append(first, queue[0]), true
		}
	}
	return slices.AppendSeq([][]string{first}, slices.Chunk(queue[1:], 1))
}

// DrainedFirst moves the batches of serial to the front that have a host that is drained already.
func DrainedFirst(batches [][]string, already map[string]bool) [][]string {
	var first, rest [][]string
	for _, batch := range batches {
		if slices.ContainsFunc(batch, func(host string) bool { return already[host] }) {
			first = append(first, batch)
		} else {
			rest = append(rest, batch)
		}
	}
	return append(first, rest...)
}
