package record

import "slices"

const typePlan = "plan"

// Plan is a part of the file of the plan that the run made. See package plan.
type Plan struct {
	Data []byte `json:"data"`
}

func (*Plan) kind() string { return typePlan }

// Plan writes the file of a plan, in lines of bounded size.
func (r *Recorder) Plan(file []byte) {
	for part := range slices.Chunk(file, 1<<20) {
		r.Line(&Plan{Data: part})
	}
}
