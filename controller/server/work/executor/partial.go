package executor

import (
	"context"
	"fmt"
	"os/exec"

	"volant/controller/server/model"
	"volant/internal/jobenv"
)

// PassPartial sets jobenv.Partial for a repair, a run of catch_up or a run for an alert, which
// would each repeat a migration. s is the spec as it was requested, before it is confined to its
// hosts.
func (e *Executor) PassPartial(ctx context.Context, s model.RunSpec, cmd *exec.Cmd) error {
	allowed := s.Converges() && s.Definition.Converge.RunOnce
	if allowed || s.Options.Check {
		return nil
	}

	// The stages of every rollout have hosts of their own, so the whole request decides.
	whole := s
	for whole.Options.Parent != nil {
		q, err := e.DB.Request(model.Unrestricted(ctx), whole.Options.Parent.Pipeline)
		if err != nil {
			return fmt.Errorf("reading the request of the pipeline: %w", err)
		}
		if q == nil {
			break
		}
		whole = q.RunSpec
	}
	if kind := partialKind(whole); kind != "" {
		cmd.Env = append(cmd.Env, jobenv.Partial+"="+string(kind), jobenv.JobLimit+"="+s.Definition.Limit)
	}
	return nil
}

func partialKind(s model.RunSpec) jobenv.PartialKind {
	switch {
	case len(s.Options.Hosts) == 0:
		return ""
	case s.Options.Remediation != nil: // also that of a user, who has asked only to remove drift
		return jobenv.PartialRepair
	case s.Requester.Kind == model.ByAlert:
		return jobenv.PartialAlert
	case s.Requester.Kind == model.BySchedule: // only catch_up names hosts
		return jobenv.PartialCatchUp
	}
	return ""
}
