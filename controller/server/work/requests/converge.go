package requests

import (
	"slices"

	"volant/controller/server/model"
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
	if !s.Options.Check || s.Options.Converge.Inputs { // a check for drift has to see every task
		d.SkipTags = slices.Concat(d.SkipTags, j.Converge.SkipTags)
	}
	s.Rules.Concurrent, s.Rules.StopAboveHosts, s.Rules.StopAbovePercent = false, 0, 0
	return s, nil
}
