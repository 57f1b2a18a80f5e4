package undo

import (
	"slices"
	"strings"

	"volant/controller/change"
	"volant/controller/report/record"
	"volant/wire"
)

// addUntracked adds the effects that only the outcomes of tasks show: all of a release that did
// not record changes, or else those of the programs that were running when the controller was killed.
func (p *Plan) addUntracked(report *record.Report, tracked bool) {
	if tracked {
		p.addRunning(report.Tasks)
		return
	}
	for _, t := range report.Tasks {
		for host, outcome := range t.ByHost {
			if outcome == record.Changed && !t.Play.Check {
				p.addStep(host, change.Step{Task: t.Name, NotUndoable: "the run's release kept no undo data"})
			}
		}
	}
}

// addRunning adds the opaque tasks that the record ends with. Unless the strategy is linear, each host may be in another one.
func (p *Plan) addRunning(tasks []*record.TaskReport) {
	if len(tasks) == 0 || len(p.hosts) == 0 {
		return
	}
	play := tasks[len(tasks)-1].Play
	if play.Strategy == "" || strings.HasSuffix(play.Strategy, "linear") {
		tasks = tasks[len(tasks)-1:]
	}
	for n, host := range play.Hosts {
		reached := p.hosts[host] != nil
		for _, t := range slices.Backward(tasks) {
			if t.Play != play || n < len(t.Outcomes) && t.Outcomes[n] != record.None {
				break
			}
			if record.Opaque(t.Action) && (reached || t.Delegated) {
				p.addStep(host, change.Step{Task: t.Name, Changes: []wire.Change{{
					Kind: wire.ChangeProgram, Name: t.Action, Reversal: wire.ReversalNone, Note: "its result was not recorded, so its effects are unknown",
				}}})
			}
		}
	}
}

func (p *Plan) addStep(host string, step change.Step) {
	if p.hosts[host] == nil {
		p.hosts[host] = &hostPlan{name: host}
	}
	p.hosts[host].steps = append(p.hosts[host].steps, step)
}

func readReport(s *record.Summary) (*record.Report, error) {
	r, err := record.Open(s.Path)
	if err != nil {
		return nil, err
	}
	defer r.Close() //nolint:errcheck // only read
	b := record.NewBuilder(s)
	for {
		line, err := r.Next()
		if line == nil || err != nil {
			return b.Report(), err
		}
		b.Line(line)
	}
}
