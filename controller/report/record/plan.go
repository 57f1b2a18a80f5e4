package record

import (
	"slices"

	"volant/controller/report/events"
	"volant/internal/py/value"
)

const typePlan = "plan"

// planPartSize bounds the data of a Plan line, in bytes.
const planPartSize = 1 << 20

// Plan is a part of the file of the plan that the run made. See package plan.
type Plan struct {
	Data []byte `json:"data"`
}

func (*Plan) kind() string { return typePlan }

// Plan writes the file of a plan, in lines of bounded size.
func (r *Recorder) Plan(file []byte) {
	for part := range slices.Chunk(file, planPartSize) {
		r.Line(&Plan{Data: part})
	}
}

// PrivateFile reports whether the outcome of an item is about a file whose content records leave out.
func PrivateFile(o *events.Outcome) bool {
	return private(value.DictOf("diff", o.Value.Lookup("diff"), "mode", o.Value.Lookup("mode"), "state", o.Value.Lookup("state")), o)
}

// Diffs returns the diffs of a result, which has one or a list.
func Diffs(result *value.Dict) []*value.Dict { return diffsOf(result) }
