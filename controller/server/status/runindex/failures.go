package runindex

import (
	"context"
	"slices"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status"
)

// Check mode skips commands, so a check may say nothing about the task that has failed on a host.
// No run follows a plan on a host without planned changes, so there only a user can tell that such
// a failure has ended.

// skippedByPlan is shown after the message of such a failure.
const skippedByPlan = "\nThe plan has skipped this task. If no run follows, verify the host, acknowledge this finding, and run the job."

// noteFailures notes the failed task of each host on which a real run has failed.
func (x *indexer) noteFailures(ctx context.Context) (err error) {
	for host, v := range x.visits {
		if v.Found != model.HostFailed {
			continue
		}
		e := model.Event{Kind: model.ReasonTaskFailed, Finding: v.Finding}
		if task, known := x.findingTasks[v.Finding]; known {
			e.Names = []string{clipped(task, maxTitle)}
		}
		x.addEvent(host, e)
	}

	if x.isPlan() {
		x.marks, err = x.tx.Marks(ctx, x.run.Started)
	}
	return err
}

// judgeFailedTasks sets which of the tasks that had failed on a host a check has not evaluated.
func (x *indexer) judgeFailedTasks(host string, v *status.Visit, f *status.Facts) {
	e, failed := f.Event(model.ReasonTaskFailed)
	if !failed || !x.run.Check {
		return
	}

	for _, task := range e.Names {
		outcomes := x.outcomesOf(task)[host]
		skipped := slices.Contains(outcomes, record.Skipped)
		switch {
		case skipped && x.isPlan() && e.SkippedByPlan && x.isAcknowledged(host, task, e):
		case skipped, slices.Contains(outcomes, record.Failed), len(outcomes) == 0 && v.Partial:
			v.Unevaluated = append(v.Unevaluated, task)
			e.SkippedByPlan = e.SkippedByPlan || (skipped && x.isPlan())
		}
	}
	f.Set(e)
}

// outcomesOf returns, by host, the outcomes of the run's tasks with a name.
func (x *indexer) outcomesOf(task string) map[string][]byte {
	if byHost, known := x.outcomes[task]; known {
		return byHost
	}

	byHost := map[string][]byte{}
	for _, t := range x.report.Tasks {
		if clipped(t.Name, maxTitle) != task {
			continue
		}
		for host, outcome := range t.ByHost {
			byHost[host] = append(byHost[host], outcome)
		}
	}
	x.outcomes[task] = byHost
	return byHost
}

// isAcknowledged reports whether a user has done what skippedByPlan asks for.
func (x *indexer) isAcknowledged(host, task string, e model.Event) bool {
	return slices.ContainsFunc(x.marks, func(m model.Mark) bool {
		isOfFailure := m.Key.Matches(model.HostFailed, x.run.Job, task) && slices.Contains(m.Key.Hosts, host)
		return isOfFailure && m.Until.IsZero() && !m.At.Before(e.At)
	})
}
