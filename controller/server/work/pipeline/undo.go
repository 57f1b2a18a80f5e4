package pipeline

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/internal/plural"
)

// HasReleased reports whether all waves of a rollout have succeeded in a job with converge, so
// that convergence may have given its revision to other hosts.
func HasReleased(p *model.Pipeline) bool {
	unfinished := func(s model.Stage) bool { return !s.OfUndo && s.State != model.StageSucceeded }
	return p.Converges && p.Kind == model.PipelineRollout && !slices.ContainsFunc(p.Stages, unfinished)
}

// FirstConfigured returns the sorted hosts whose first configuration was a wave, and that have yet
// to get the earlier release. Undoing the wave would stop their services.
func FirstConfigured(p *model.Pipeline) []string {
	if p.Previous == 0 {
		return nil
	}
	var reached, undone []string
	for _, s := range p.Stages {
		switch {
		case s.Kind == model.StageWave && ran(s):
			reached = union(reached, Reached(p, s))
		case s.Kind == model.StageUndo && s.State == model.StageSucceeded:
			undone = union(undone, s.Hosts)
		}
	}
	unreached := model.Without(p.New, reached)
	return model.Without(p.New, union(unreached, undone, rolledBack(p)))
}

// NeedsSurvey reports whether an undo involves more than undoing the waves.
func NeedsSurvey(p *model.Pipeline) bool {
	return HasReleased(p) || len(FirstConfigured(p)) > 0
}

// hasChangesToUndo reports whether an undo may find something to do.
func hasChangesToUndo(p *model.Pipeline) bool {
	if p.State == model.PipelineUndone || p.State == model.PipelineRolledBack {
		return false
	}
	return len(undoStages(p)) > 0 || (p.State == model.PipelinePartlyUndone && NeedsSurvey(p))
}

// rolledBack returns the sorted hosts that a rollback stage has given the earlier release.
func rolledBack(p *model.Pipeline) (hosts []string) {
	for _, s := range p.Stages {
		if s.Kind == model.StageRollback && ran(s) {
			hosts = union(hosts, model.Without(model.Without(s.Hosts, s.Departed), union(s.Attempts[0].Failed)))
		}
	}
	return hosts
}

// undoStages returns a stage for each attempt of a wave that ran and is not undone, the latest
// first.
func undoStages(p *model.Pipeline) (stages []model.Stage) {
	undone := map[int64]bool{}
	leftOut := union(p.Pending, rolledBack(p))
	for _, s := range slices.Backward(p.Stages) {
		if s.Kind == model.StageUndo && s.State == model.StageSucceeded {
			undone[s.Undoes] = true
		}
		for n, a := range slices.Backward(s.Attempts) {
			if s.Kind == model.StageWave && !a.NotRun && !undone[a.Request] && (len(s.Attempts) > 1 || len(Reached(p, s)) > 0) {
				stages = append(stages, model.Stage{
					Kind: model.StageUndo, Name: undoName(s, n), State: model.StageNotStarted, Job: s.Job, Undoes: a.Request, OfUndo: true,
					Hosts: model.Without(Hosts(model.Stage{Hosts: s.Hosts, Attempts: s.Attempts[:n]}), leftOut),
				})
			}
		}
	}
	return stages
}

// undoName names the stage that undoes an attempt of a wave.
func undoName(wave model.Stage, attempt int) string {
	if len(wave.Attempts) == 1 {
		return "Undo of " + wave.Name
	}
	return fmt.Sprintf("Undo of %s, attempt %d", wave.Name, attempt+1)
}

// startUndo adds the stages of an undo, after an approval by team unless that is "".
func (m *machine) startUndo(u model.PipelineUndoRequest, team string) {
	u.First, u.Before, u.BeforeCause, u.BeforeMessage = len(m.Stages), m.State, m.Cause, m.Message
	m.HadSucceeded = m.HadSucceeded || m.State == model.PipelineSucceeded
	u.Message += u.Sentences()
	u.FindRuns = NeedsSurvey(&m.Pipeline)
	u.Verify = HasReleased(&m.Pipeline)
	stages := undoStages(&m.Pipeline)
	if team != "" {
		stages = slices.Insert(stages, 0, model.Stage{Kind: model.StageApproval, Name: "Approval of the undo", State: model.StageNotStarted, Team: team, OfUndo: true})
	}
	m.Undo, m.Stages = &u, append(m.Stages, stages...)
	m.State, m.Cause, m.Message, m.Finished = model.PipelineUndoing, "", u.Message, time.Time{}
}

// stopUndo cancels the stages of an undo that follow a failed one, so that the failure does not
// spread.
func (m *machine) stopUndo(failed int) {
	for i := failed + 1; i < len(m.Stages); i++ {
		m.Stages[i].State, m.Stages[i].Message = model.StageCanceled, "Not reached, because "+m.Stages[failed].Name+" failed. Correct that and undo again."
	}
}

// closeUndo cancels the stages of the undo that have not started.
func (m *machine) closeUndo() {
	for i := m.Undo.First; i < len(m.Stages); i++ {
		if m.Stages[i].State == model.StageNotStarted {
			m.Stages[i].State = model.StageCanceled
		}
	}
	m.Undo = nil
}

// SurveyDue reports whether an undo waits for Surveyed.
func SurveyDue(p *model.Pipeline) bool {
	if p.State != model.PipelineUndoing || p.Canceling != "" {
		return false
	}
	return p.Undo.FindRuns || (p.Undo.Verify && Current(p) < 0)
}

// LaterRun is a run that has given hosts the revision of a rollout after its release.
type LaterRun struct {
	Request int64
	Hosts   []string // sorted; they are present and still have the revision
	Inputs  bool     // it has applied changed inputs
}

// Surveyed says which hosts got the revision of a release from other runs than its waves.
type Surveyed struct {
	Runs     []LaterRun // of convergence, the latest first
	New      []string   // sorted hosts that had no configuration before; with Release, Runs leaves them out
	Release  int64      // the earlier release that they get, or 0 if none can be reproduced
	Others   []string   // sorted hosts of runs that the undo does not cover
	Departed []string   // sorted
}

// UndoesInputs is the warning about an undo that covers a LaterRun with Inputs.
const UndoesInputs = "The undo also puts back the earlier values of secrets or inventory changes that were followed since the rollout. " +
	"The hosts keep those while the job is held on them. Release the holds to have the present values applied."

// maxLaterRuns bounds the convergence runs that one undo covers. Another undo continues with the
// rest.
const maxLaterRuns = 500

func (e Surveyed) apply(m *machine) bool {
	if !SurveyDue(&m.Pipeline) {
		return false
	}
	u := new(*m.Undo)
	m.Undo = u
	u.Departed = union(u.Departed, e.Departed)
	if !u.FindRuns {
		remaining := [][]string{e.New, e.Others}
		for _, run := range e.Runs {
			remaining = append(remaining, run.Hosts)
		}
		u.Verify, u.Remaining = false, union(remaining...)
		return true
	}

	u.FindRuns = false
	var stages []model.Stage
	for _, run := range e.Runs[:min(len(e.Runs), maxLaterRuns)] {
		stages = append(stages, model.Stage{
			Kind: model.StageUndo, Name: fmt.Sprint("Undo of convergence request ", run.Request), State: model.StageNotStarted,
			Undoes: run.Request, OfUndo: true, Hosts: run.Hosts,
		})
	}
	first := Current(&m.Pipeline) // they ran after the waves, so they are undone before them
	if first < 0 {
		first = len(m.Stages)
	}
	m.Stages = slices.Insert(m.Stages, first, stages...)
	if slices.ContainsFunc(e.Runs, func(run LaterRun) bool { return run.Inputs }) {
		u.Message += " " + UndoesInputs
	}

	switch {
	case len(e.New) == 0:
	case e.Release == 0:
		u.Message += " No earlier release can be reproduced for the hosts that were new, so the undo removes their configuration: " + model.HostList(e.New) + "."
	default:
		for i := first; i < len(m.Stages); i++ { // a wave may have been their first configuration
			m.Stages[i].Hosts = model.Without(m.Stages[i].Hosts, e.New)
		}
		m.Stages = append(m.Stages, rollbackStage("Rollback of new hosts", e.Release, e.New))
	}
	m.Message = u.Message
	return true
}

func rollbackStage(name string, release int64, hosts []string) model.Stage {
	return model.Stage{Kind: model.StageRollback, Name: name, State: model.StageNotStarted, OfUndo: true, Release: release, Hosts: hosts}
}

// startRollback adds the stage that gives the hosts of a failed rollout the earlier release.
func (m *machine) startRollback() {
	var changed [][]string
	for _, s := range m.Stages {
		if s.Kind == model.StageWave && ran(s) {
			changed = append(changed, model.Without(Reached(&m.Pipeline, s), m.Held))
		}
	}
	m.Undo = &model.PipelineUndoRequest{
		Message: m.Message + " The rollback started automatically.", First: len(m.Stages), Rollback: true,
		Before: m.State, BeforeCause: m.Cause, BeforeMessage: m.Message,
	}
	m.Stages = append(m.Stages, rollbackStage("Rollback", m.Previous, union(changed...)))
	m.State, m.Message = model.PipelineUndoing, m.Undo.Message
}

// healthUnknown ends the message of a rollout that was rolled back.
const healthUnknown = " A rollback removes nothing that the earlier playbook does not manage, and no gate was evaluated after it. Check that the hosts work."

// finishUndo ends a pipeline whose undo or rollback has no stage left, or was canceled.
func (m *machine) finishUndo() {
	u := m.Undo
	m.closeUndo()
	stages := m.Stages[u.First:]

	var notes strings.Builder
	departed := [][]string{u.Departed}
	for _, s := range stages {
		departed = append(departed, s.Departed)
		hosts := model.Without(s.Hosts, s.Departed)
		if s.Kind != model.StageRollback || s.State != model.StageSucceeded || len(hosts) == 0 {
			continue
		}
		if !u.Rollback {
			notes.WriteString(" Hosts that were new have no earlier state to return to.")
		}
		fmt.Fprintf(&notes, " The release of request %d was applied to %s.", s.Release, model.HostList(hosts))
		if s.Message != "" {
			notes.WriteString(" " + s.Message)
		}
	}
	notes.WriteString(departedSentence(union(departed...)))

	allUndone := " All changes were undone."
	if notes.Len() > 0 {
		allUndone = " All changes on other hosts were undone."
	}
	if hosts := commandsStay(&m.Pipeline); len(hosts) > 0 {
		allUndone = " The effects of commands stay on " + model.HostList(hosts) + ", where verify has passed. All other changes were undone."
	}
	n := ProgressOf(&m.Pipeline)
	m.NothingUndone = n.LeftAlone > 0 && n.Undone+n.PartlyUndone+n.RolledBack == 0

	switch problems := undoProblems(u, stages); {
	case u.Rollback && problems != "":
		m.end(model.PipelineFailed, model.CausePipelineFailed, u.Message+problems+notes.String())
	case u.Rollback:
		m.end(model.PipelineRolledBack, model.CausePipelineFailed, u.Message+notes.String()+healthUnknown)
	case problems != "":
		m.end(model.PipelinePartlyUndone, model.CausePipelineFailed, u.Message+problems+notes.String())
	default:
		m.end(model.PipelineUndone, model.CauseUndone, u.Message+notes.String()+allUndone)
	}
}

// undoProblems says why an undo with some stages is incomplete, with a space before it, or returns
// "".
func undoProblems(u *model.PipelineUndoRequest, stages []model.Stage) (text string) {
	left := slices.DeleteFunc(slices.Clone(stages), func(s model.Stage) bool { return s.State == model.StageSucceeded })
	if len(left) > 0 {
		text = " " + strings.TrimSpace(left[0].Name+" is incomplete. "+left[0].Message)
	}
	if len(left) > 1 {
		text += " The undo is also incomplete in " + plural.Count(len(left)-1, "other stage") + "."
		if last := left[len(left)-1]; last.State == model.StageCanceled && len(last.Attempts) == 0 {
			text += " It did not reach all waves."
		}
	}

	var partly []string
	for _, s := range left {
		for _, attempt := range s.Attempts {
			partly = union(partly, attempt.PartlyUndone)
		}
	}
	untouched := model.Without(u.Remaining, partly)
	if len(untouched) > 0 {
		text += " These hosts still have the revision from later runs: " + model.HostList(untouched) + "."
	}
	if hosts := model.Without(u.Remaining, untouched); len(hosts) > 0 {
		text += " These hosts may keep a part of the revision from later runs: " + model.HostList(hosts) + "."
	}
	if u.Verify {
		text += " Hosts that got the revision by convergence may still have it."
	}
	return text
}
