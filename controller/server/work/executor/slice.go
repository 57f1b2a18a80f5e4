package executor

import (
	"context"

	"volant/controller/server/model"
)

// hasSiblingSlices reports whether a spec is of one slice among several. A request on a single host
// has only one, which repeats nothing.
func (e *Executor) hasSiblingSlices(ctx context.Context, s model.RunSpec) (bool, error) {
	in := s.Options.Parent
	if in == nil || in.Kind != model.StageSlice {
		return false, nil
	}
	p, err := e.DB.Pipeline(model.Unrestricted(ctx), in.Pipeline)
	if p == nil {
		return false, err
	}
	for i, stage := range p.Stages {
		if i != in.Stage && stage.Kind == model.StageSlice {
			return true, nil
		}
	}
	return false, nil
}
