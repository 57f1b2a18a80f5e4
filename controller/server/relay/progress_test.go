package relay

import (
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/wire/outbound"
)

func TestProgressSumsUpTheJobsOfTheLink(t *testing.T) {
	host := &model.EnrolledHost{Name: "web", Jobs: []string{"p/a", "p/b"}, Enrolled: time.Unix(100, 0)}
	row := func(job string, state model.ConvergenceState, arrived int64) model.Convergence {
		return model.Convergence{Project: "p", Job: job, Host: "web", State: state, Why: "a reason", Run: "r1", Arrived: time.Unix(arrived, 0)}
	}
	done := row("a", model.ConvergenceDone, 100)
	started := row("b", model.ConvergenceRunning, 100)
	started.Why = ""
	retried := func(job string) model.Convergence {
		c := row(job, model.ConvergenceFailed, 100)
		c.RetryAt = time.Unix(130, 0)
		return c
	}
	unseen := outbound.Progress{State: outbound.Pending, Job: "p/b", Why: "The job has not seen the host yet."}
	for name, c := range map[string]struct {
		rows []model.Convergence
		want outbound.Progress
	}{
		"all converged":      {[]model.Convergence{done, row("b", model.ConvergenceDone, 101), row("c", model.ConvergenceFailed, 100)}, outbound.Progress{State: outbound.Converged, Job: "p/a, p/b"}},
		"no row":             {[]model.Convergence{done}, unseen},
		"departed":           {[]model.Convergence{done, row("b", model.ConvergenceDeparted, 100)}, unseen},
		"replaced converged": {[]model.Convergence{done, row("b", model.ConvergenceDone, 99)}, unseen},
		"replaced failed":    {[]model.Convergence{done, row("b", model.ConvergenceFailed, 99)}, unseen},
		"running":            {[]model.Convergence{row("a", model.ConvergencePending, 100), started}, outbound.Progress{State: outbound.Running, Job: "p/b"}},
		"queued":             {[]model.Convergence{row("a", model.ConvergenceRunning, 100), row("b", model.ConvergencePending, 100)}, outbound.Progress{State: outbound.Queued, Job: "p/a", Why: "a reason"}},
		"pending first":      {[]model.Convergence{row("a", model.ConvergencePending, 100), row("b", model.ConvergencePending, 100)}, outbound.Progress{State: outbound.Pending, Job: "p/a", Why: "a reason"}},
		"will be retried":    {[]model.Convergence{retried("a")}, outbound.Progress{State: outbound.Pending, Job: "p/a", Run: "r1", Why: "The run r1 has failed on this host. The server will try again."}},
		"stopped":            {[]model.Convergence{done, retried("b")}, outbound.Progress{State: outbound.Failed, Job: "p/b", Run: "r1"}},
		"failed first":       {[]model.Convergence{row("b", model.ConvergenceFailed, 100)}, outbound.Progress{State: outbound.Failed, Job: "p/b", Run: "r1"}},
	} {
		stopped := map[string][]string{"stopped": {"p/b"}}[name]
		if got := progress(host, c.rows, stopped); got != c.want {
			t.Errorf("%s: expected %+v, got %+v", name, c.want, got)
		}
	}
}
