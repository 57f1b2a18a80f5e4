package api

import (
	"context"
	"encoding/json"
	"slices"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/controller/server/runindex"
)

// detail is the result of a task on the hosts where it was the same.
type detail struct {
	Number   int             `json:"task_number"`
	Task     string          `json:"task"`
	Item     string          `json:"item,omitempty"`
	Outcome  string          `json:"outcome"`
	Message  string          `json:"message,omitempty"`
	Diff     string          `json:"diff,omitempty"`
	Warnings []string        `json:"warnings,omitempty"`
	Result   json.RawMessage `json:"result,omitempty" doc:"The full result; only present when a single host is requested"`
	Hosts    []string        `json:"hosts"`
}

func detailOf(d *record.Detail) detail {
	return detail{d.Task.Number, d.Task.Name, d.Item, record.Word(d.Outcome), d.Message, d.Diff, d.Warnings, d.Result, d.Hosts}
}

func (a *API) details() {
	respond(a, operation("get-task", "/runs/{run}/tasks/{number}", "Get the results of a task on each host"),
		func(ctx context.Context, in *struct {
			RunInput
			Number int `path:"number" minimum:"1" doc:"The number of the task in the run"`
		},
		) ([]detail, error) {
			_, list, err := a.taskDetails(ctx, in.Run, in.Number)
			return each(list, detailOf), err
		})
	respond(a, operation("get-host-in-run", "/runs/{run}/hosts/{host}", "Get the results of a host in a run"),
		func(ctx context.Context, in *struct {
			RunInput
			Host string `path:"host" doc:"The name of the host in the inventory"`
		},
		) ([]detail, error) {
			_, list, err := a.hostDetails(ctx, in.Run, in.Host)
			return each(list, detailOf), err
		})
}

func (a *API) taskDetails(ctx context.Context, run string, number int) (*record.Report, []*record.Detail, error) {
	dir, err := a.History.Record(ctx, run)
	if err != nil {
		return nil, nil, err
	}
	r, list, err := dir.TaskDetails(run, number)
	if err == nil && number > len(r.Tasks) {
		err = model.NotFoundError("The run has no such task.")
	}
	return r, list, err
}

func (a *API) hostDetails(ctx context.Context, run, host string) (*record.Report, []*record.Detail, error) {
	dir, err := a.History.Record(ctx, run)
	if err != nil {
		return nil, nil, err
	}
	r, details, err := dir.HostDetails(run, host)
	if err != nil || len(details) > 0 {
		return r, details, err
	}
	if !slices.ContainsFunc(runindex.StoppedHostsOf(r).AddTo(r.Recaps()), func(h *record.HostRecap) bool { return h.Host == host }) {
		err = model.NotFoundError("The run has no such host.")
	}
	return r, details, err
}
