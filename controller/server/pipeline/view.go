package pipeline

import (
	"slices"

	"volant/controller/server/model"
)

// StageNumber returns the stage that users see a pipeline at, starting at 1, or 0 for none. After
// the end, that is the last stage that failed or else the last that ran.
func StageNumber(p *model.Pipeline) (number int) {
	if p.State.Open() {
		return Current(p) + 1
	}
	for i, s := range slices.Backward(p.Stages) {
		if s.State == model.StageFailed && s.Kind != model.StageOnFailure {
			return i + 1
		} else if number == 0 && len(s.Attempts) > 0 {
			number = i + 1
		}
	}
	return number
}

// HostsToUndo counts the hosts that an undo would cover now.
func HostsToUndo(p *model.Pipeline) int {
	hosts := map[string]bool{}
	for _, s := range undoStages(p) {
		for _, host := range s.Hosts {
			hosts[host] = true
		}
	}
	return len(hosts)
}
