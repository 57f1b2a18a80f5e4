package server

import (
	"context"

	"volant/metrics"
)

// remediationCounts counts the statuses of remediation by job and state, and the stops among them.
func (s *Server) remediationCounts(ctx context.Context) (counts map[metrics.JobCount]int, stops int, _ error) {
	list, err := s.services.Reconciler.RemediationStatuses(ctx, "", "", "")
	counts = map[metrics.JobCount]int{}
	for _, r := range list {
		state := "waiting"
		switch {
		case r.Stopped:
			state = "stopped"
			stops++
		case r.Request != 0:
			state = "requested"
		case r.Reason != "":
			state = "suspended"
		}
		counts[metrics.JobCount{Job: r.Project + "/" + r.Job, State: state}]++
	}
	return counts, stops, err
}
