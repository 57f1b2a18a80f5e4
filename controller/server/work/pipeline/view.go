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

// HostProgress counts each host of the waves or slices of a pipeline once.
type HostProgress struct {
	Total      int `json:"total"`
	Succeeded  int `json:"succeeded"`
	Running    int `json:"running" doc:"Including those that await their gates"`
	Failed     int `json:"failed" doc:"Including those that were unreachable, could not be planned, failed a gate or were not fully undone"`
	Undone     int `json:"undone"`
	Held       int `json:"held"`
	Pending    int `json:"pending,omitempty" doc:"Left to convergence, mostly because they were offline"`
	NotStarted int `json:"not_started"`
	Departed   int `json:"departed,omitempty" doc:"Have left since they got the revision"`
	RolledBack int `json:"rolled_back,omitempty" doc:"Have got an earlier release"`

	PartlyUndone int `json:"partly_undone,omitempty" doc:"They also count as failed"`
	LeftAlone    int `json:"left_alone,omitempty" doc:"An undo has not changed them. They also count as failed"`
}

// OnlyFailed counts the failed hosts that are neither partly undone nor left alone.
func (n HostProgress) OnlyFailed() int { return n.Failed - n.PartlyUndone - n.LeftAlone }

// ProgressOf returns the progress of a pipeline. Steps have none.
func ProgressOf(p *model.Pipeline) HostProgress {
	n := HostProgress{Failed: p.Unplanned}
	counters := hostCounters(p, &n)
	for _, counter := range counters {
		*counter++
	}
	n.Failed += n.PartlyUndone + n.LeftAlone
	n.Total = len(counters) + p.Unplanned
	return n
}

// ProgressByStage returns for each stage the present state of its hosts, which a later undo may
// have changed.
func ProgressByStage(p *model.Pipeline) []HostProgress {
	var n HostProgress
	counters := hostCounters(p, &n)
	stages := make([]HostProgress, len(p.Stages))
	for i, s := range p.Stages {
		n = HostProgress{Total: len(s.Hosts)}
		for _, host := range s.Hosts {
			if counter := counters[host]; counter != nil {
				*counter++
			}
		}
		n.Failed += n.PartlyUndone + n.LeftAlone
		stages[i] = n
	}
	return stages
}

// hostCounters returns the field of n that counts each host.
func hostCounters(p *model.Pipeline, n *HostProgress) map[string]*int {
	counters := map[string]*int{}
	set := func(hosts []string, counter *int) {
		for _, host := range hosts {
			counters[host] = counter
		}
	}
	for _, s := range p.Stages {
		switch {
		case s.OfUndo && (!ran(s) || HasRequest(s)):
		case !ran(s):
			set(s.Hosts, &n.NotStarted)
		case s.Kind == model.StageRollback:
			set(s.Hosts, &n.RolledBack)
		case s.OfUndo:
			set(s.Hosts, &n.Undone)
		case s.State == model.StageRunning && !p.Gated: // a later attempt has only the failed hosts
			set(s.Hosts, &n.Succeeded)
			set(Hosts(s), &n.Running)
		case s.State == model.StageRunning, s.State == model.StageBaking:
			set(s.Hosts, &n.Running)
		case failed(s) && len(s.Gates) > 0:
			set(s.Hosts, &n.Failed)
		default:
			set(s.Hosts, &n.Succeeded)
		}
		for _, a := range slices.Backward(s.Attempts) {
			if !a.NotRun {
				set(a.Failed, &n.Failed)
				set(a.PartlyUndone, &n.PartlyUndone)
				break
			}
		}
		set(s.LeftAlone, &n.LeftAlone)
		set(s.Skipped, &n.Failed)
		set(s.Departed, &n.Departed)
		if !s.OfUndo { // convergence may have reached them since, and an undo then covers them
			set(model.Within(s.Hosts, p.Pending), &n.Pending)
		}
	}
	set(slices.DeleteFunc(slices.Clone(p.Pending), func(host string) bool { return counters[host] != nil }), &n.Pending)
	set(p.Held, &n.Held)
	return counters
}
