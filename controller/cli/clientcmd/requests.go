package clientcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/report/record"
)

// request is the part of the API's request that the commands interpret.
type request struct {
	ID                                          int64
	Project, Job, Status, Reason, Error, Digest string

	approval
	RunStatus   string    `json:"run_status"`
	UndoResult  string    `json:"undo_result"`
	NoHosts     bool      `json:"no_hosts_matched"`
	NoTask      bool      `json:"no_task_ran"`
	Unreachable bool      `json:"only_unreachable"`
	Initiator   string    `json:"initiator"`
	Requested   time.Time `json:"requested_at"`
	MayApprove  bool      `json:"may_approve"`
	WaitingFor  string    `json:"waiting_for"`
	PlanRun     string    `json:"plan_run_id"`
	Pipeline    string    `json:"pipeline_status"`
	Substatus   string    `json:"pipeline_substatus"`
	Options     struct {
		Check bool
		Undo  *struct{}
	}
}

func (q *request) jobWithMode() string {
	return withMode(withUndo(q.Project+"/"+q.Job, q.Options.Undo != nil), q.Options.Check)
}

// withUndo keeps an undo from passing for a run of its job.
func withUndo(text string, undo bool) string {
	if undo {
		return text + " (undo)"
	}
	return text
}

// withMode keeps a check from passing for a real run.
func withMode(text string, check bool) string {
	if check {
		return text + " (check)"
	}
	return text
}

// outcome returns the status of the request's pipeline or finished run, or else its own.
func (q *request) outcome() string {
	if q.NoHosts && q.Pipeline == "" {
		return noHostsMatched
	}
	if q.NoTask && q.Pipeline == "" {
		return noTaskRan
	}
	return label(cmp.Or(q.Substatus, q.Pipeline, q.UndoResult, runStatus(q.RunStatus, q.Unreachable), q.Status))
}

func (q *request) summary() string {
	text := fmt.Sprintf("Request %d of %s: %s. %s%s", q.ID, q.jobWithMode(), strings.ToLower(q.outcome()), q.Error, q.WaitingFor)
	return record.Cell(strings.TrimSpace(text))
}

func requestsMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		itemOptions
		Digest *string `help:"The digest of the request as you reviewed it."`
	}
	if err := opt.parse(p, &opt, args); err != nil {
		return err
	}
	if opt.Digest != nil && len(*opt.Digest) != 64 {
		return cli.UsageError("--digest must be the 64 characters that volant requests show %d prints", opt.ID)
	}
	r, err := opt.connect(p)
	if err != nil {
		return err
	}
	switch {
	case opt.Action == "list":
		return r.listRequests(ctx, &opt.itemOptions)
	case opt.Action == "show" && !opt.JSON:
		_, err = r.review(ctx, opt.ID)
		return err
	case opt.Action == "preview":
		return r.submit(ctx, fmt.Sprintf("requests/%d/preview", opt.ID), nil)
	case opt.Action == "cancel":
		err = r.Cancel(ctx, opt.ID)
	case opt.Action == "reject":
		err = r.Reject(ctx, opt.ID, valueOf(opt.Reason))
	case opt.Action == "approve" && opt.Digest != nil:
		err = r.Approve(ctx, opt.ID, *opt.Digest, "")
	case opt.Action == "approve":
		err = r.askAndApprove(ctx, opt.ID)
	}
	if err != nil {
		return err
	}
	var q request
	text, err := r.get(ctx, "requests", opt.ID, &q)
	if err != nil {
		return err
	}
	if opt.JSON {
		return r.PrintJSON(text)
	}
	return r.printLines(q.summary())
}

func (r *remote) listRequests(ctx context.Context, opt *itemOptions) error {
	items, err := r.newest(ctx, "requests", opt.query(), opt.limit())
	if err != nil {
		return err
	}
	if opt.query().Get("status") == "failed" && !r.json {
		fmt.Fprintln(r.Stderr, "A request whose run has failed has the status finished. To list those runs, use volant runs --on "+r.URL+" --status failed")
	}
	return r.printRequests(items)
}

func (r *remote) printRequests(items []json.RawMessage) error {
	return printList(r, items, "ID\tJOB\tSTATUS\tREQUESTED\tBY\tREASON", func(q request) []string {
		return []string{fmt.Sprint(q.ID), q.jobWithMode(), q.outcome(), localTime(q.Requested), q.Initiator, q.Reason}
	})
}

// askAndApprove shows a request, and approves it with the digest that was shown if the user confirms.
func (r *remote) askAndApprove(ctx context.Context, id int64) error {
	if r.Prompt == nil || r.json {
		return cli.UsageError("without a terminal or with --json, approve requires the --digest that volant requests show %d prints", id)
	}
	q, err := r.review(ctx, id)
	if err != nil {
		return err
	}
	if q.Pipeline == "awaiting_approval" {
		return fmt.Errorf("request %d has started, and its pipeline awaits approval; run volant pipeline approve %[1]d", id)
	}
	if !q.MayApprove {
		return fmt.Errorf("you cannot approve request %d: it is not ready for approval, it is your own, or you lack the right to approve its job", id)
	}
	yes, _ := r.Prompt.Confirm(ctx, fmt.Sprintf("\nApprove request %d?", id)) // no answer means no
	if !yes {
		return fmt.Errorf("request %d was not approved", id)
	}
	return r.Approve(ctx, id, q.Digest, q.Review.Preview.Shown)
}
