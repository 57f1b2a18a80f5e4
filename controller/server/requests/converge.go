package requests

import (
	"bufio"
	"context"
	"slices"
	"strings"

	"volant/controller/server/executor"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/internal/jobenv"
)

// asConvergence gives the spec of a released revision the job's current rules. It needs neither plan
// nor waves, and its hosts fail independently of each other.
func (rs *Service) asConvergence(s model.RunSpec) (model.RunSpec, error) {
	s, j, err := rs.asRepetition(s)
	if err != nil {
		return s, err
	}
	d := s.Definition
	d.Plan, d.PlanPrivateDiffs, d.Converge = false, false, j.Converge.Model()
	d.SkipTags = slices.Concat(d.SkipTags, j.Converge.SkipTags)
	s.Rules.Concurrent, s.Rules.StopAboveHosts, s.Rules.StopAbovePercent = false, 0, 0
	return s, nil
}

// ListConverging returns the hosts that the plays of a convergence run would select without its own
// hosts, whether a play has serial, and whether only enrollments can change those hosts.
func (rs *Service) ListConverging(ctx context.Context, s model.RunSpec) (hosts []string, serial, static bool, _ error) {
	q, err := rs.NewRequest(s, nil)
	if err != nil {
		return nil, false, false, err
	}
	spec, p, err := rs.Admit(ctx, q)
	if err != nil {
		return nil, false, false, err
	}
	text, err := rs.listOutput(ctx, q, spec, p, false)
	if err != nil && model.Refusal(err) != "" {
		err = model.Errorf("The hosts of the released revision are unknown. %s", model.Refusal(err))
	}
	if err != nil {
		return nil, false, false, err
	}
	sources := spec.Definition.Inventories
	static = len(sources) > 0 && rs.Projects.StaticInventory(p, model.Without(sources, []string{jobs.Enrolled}))
	hosts, err = executor.ParseHosts(bufio.NewScanner(strings.NewReader(text)))
	return hosts, slices.Contains(strings.Split(text, "\n"), jobenv.SerialMark), static, err
}
