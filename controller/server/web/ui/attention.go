package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/reconcile"
	"volant/controller/server/work/scheduler"
	"volant/internal/plural"
)

// attentionItem is a row of the list "Needs attention".
type attentionItem struct {
	Label         statusLabel
	Title, Detail string
	URL           string // only a fragment if Fleet itself has the details
}

// attentionOrder has the classes of labels, the most urgent first.
var attentionOrder = []string{"failed", "lost", "changed", "waits", "none"}

// shownApprovals is how many approvals are listed even if more urgent items would fill the screen.
const shownApprovals = 2

// attention returns what needs the reader, the most urgent first, and the number of further items.
func (p *fleetPages) attention(ctx context.Context, page *fleetPage, stopped []*model.Pipeline) (items []attentionItem, omitted int, _ error) {
	server, serverErr := p.serverItems(ctx)
	jobs, jobsErr := p.failedJobItems(ctx, page)
	unreleased, unreleasedErr := p.Services.Reconciler.UnreleasedJobs(ctx)
	for _, pipeline := range stopped {
		items = append(items, pipelineItem(pipeline))
	}
	items = slices.Concat(items, page.automationItems(), page.hostItems(), jobs, unreleasedItems(unreleased))
	slices.SortStableFunc(items, func(a, b attentionItem) int {
		return slices.Index(attentionOrder, a.Label.Class) - slices.Index(attentionOrder, b.Label.Class)
	})
	items = append(server, items...)

	approvals := approvalItems(page.ForMe)
	items = slices.Insert(items, min(len(items), overviewRows-min(len(approvals), shownApprovals)), approvals...)
	omitted = len(page.Findings) - len(page.Shown) + page.Automatic.MoreStops + page.Convergence.Stops.More + page.Convergence.Lacking.More
	return items, omitted, errors.Join(serverErr, jobsErr, unreleasedErr)
}

// joinDetails joins the parts that are not empty.
func joinDetails(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), " · ")
}

func pipelineItem(p *model.Pipeline) attentionItem {
	title := fmt.Sprintf("%s/%s %s %d", p.Project, p.Job, p.Kind.Noun(), p.ID)
	return attentionItem{pipelineLabel(p.State, p.Substatus()), title, oneLine(p.Message), fmt.Sprint("/pipelines/", p.ID)}
}

func approvalItems(requests []*model.Request) (items []attentionItem) {
	for _, q := range requests {
		title := requestTitle(q)
		if where := q.Options.Where(); where != "" {
			title += " on " + where
		}
		if q.Options.Force {
			title += ", outside its maintenance windows"
		}
		requested := fmt.Sprintf("requested by %s %s", q.Requester.Name, ago(time.Since(q.Requested)))
		detail := joinDetails("Awaiting your approval", requested, q.Reason)
		items = append(items, attentionItem{statusLabel{"waits", "Approval"}, joinDetails(title, promptSummary(q.RunSpec)), detail, fmt.Sprint("/requests/", q.ID)})
	}
	return items
}

// serverItems returns what keeps all jobs from running.
func (p *fleetPages) serverItems(ctx context.Context) (items []attentionItem, _ error) {
	pause, err := p.Services.DB.Pause(ctx)
	if pause != nil {
		items = append(items, attentionItem{statusLabel{"changed", "Paused"}, pause.Who + " paused all runs", pause.Reason, "/jobs"})
	}
	if delay := p.scheduleDelay(); delay > scheduler.MaxDelay {
		items = append(items, attentionItem{statusLabel{"failed", "Delayed"}, "Scheduled runs do not start on time", "", "/jobs"})
	}
	return items, err
}

// automationItems returns what keeps single jobs from running by themselves.
func (f *fleetPage) automationItems() (items []attentionItem) {
	add := func(class, word, title, detail, url string) {
		items = append(items, attentionItem{statusLabel{class, word}, title, oneLine(detail), url})
	}
	for _, failure := range f.Failures {
		name := strings.TrimSuffix(failure.Project+"/"+failure.Job, "/")
		add("failed", "Error", name+": "+failure.Kind.Summary(), failure.Message, "#tab-attention")
	}
	if jobs := len(f.Restore.Jobs.Shown) + f.Restore.Jobs.More; jobs > 0 {
		add("failed", "Not confirmed", "Confirm releases after the restore", plural.Count(jobs, "job"), "#restored")
	}
	for _, stop := range f.Automatic.Stops {
		add("failed", "Stopped", fmt.Sprintf("Remediation of %s/%s on %s", stop.Project, stop.Job, cmp.Or(stop.Host, "all hosts")), stop.Reason, "#stopped")
	}
	for _, stop := range f.Convergence.Stops.Shown {
		add("failed", "Stopped", "Convergence of "+stop.FullName(), stop.Why, "#convergence-stopped")
	}
	for _, hold := range f.Holds {
		add("waits", "Held", hold.FullName()+" on "+someHosts(hold.Hosts), "Runs of the job leave these hosts out.", "#holds")
	}
	return items
}

// hostItems returns the findings, and the hosts that lack a release.
func (f *fleetPage) hostItems() (items []attentionItem) {
	for _, finding := range f.Shown {
		title, hosts := finding.Task, someHosts(finding.Hosts)
		if title == "" || finding.State == model.HostUnreachable {
			title, hosts = hosts, ""
		} else if len(finding.Hosts) > shownHosts { // leaves room for the cause
			hosts = plural.Count(len(finding.Hosts), "host")
		}
		var acknowledged, cause string
		if finding.Mark != nil {
			acknowledged = "Acknowledged by " + finding.Mark.User
		}
		if !finding.State.Differs() {
			cause = oneLine(finding.Message)
		} else if len(finding.By) == 1 && finding.By[0].Who != "" && !finding.By[0].Guess {
			cause = "changed by " + finding.By[0].Who
		}
		items = append(items, attentionItem{hostStatus(finding.State), title, joinDetails(hosts, acknowledged, cause, finding.Job), "#finding-" + finding.Anchor})
	}
	for _, group := range f.Convergence.Lacking.Shown {
		if group.Label.Class != "going" {
			title := fmt.Sprintf("%s not converged in %s/%s", plural.Count(len(group.members), "host"), group.Project, group.Job)
			items = append(items, attentionItem{group.Label, title, oneLine(group.Why), "#lacking"})
		}
	}
	return items
}

func (p *fleetPages) failedJobItems(ctx context.Context, page *fleetPage) (items []attentionItem, _ error) {
	jobs, err := p.Services.FailedJobs(ctx, page.Failures)
	for _, job := range jobs {
		switch q, run := job.Request, job.Run; {
		case q != nil:
			items = append(items, attentionItem{requestStatus(q), job.Name + " did not start", oneLine(q.Error), fmt.Sprint("/requests/", q.ID)})
		case run != nil:
			items = append(items, attentionItem{listedRunLabel(run), "The last run of " + job.Name, oneLine(run.Error), "/runs/" + run.ID})
		default:
			items = append(items, pipelineItem(job.Pipeline))
		}
	}
	return items, err
}

// unreleasedItems returns the jobs whose newest commit waits for a user.
func unreleasedItems(jobs []reconcile.Unreleased) (items []attentionItem) {
	for _, job := range jobs {
		item := attentionItem{statusLabel{"waits", "Unreleased"}, plural.Count(len(job.Hosts), "new host") + " in " + job.Name, job.Sentence(), ""}
		if job.RejectedBy != 0 {
			item.Label, item.Title = statusLabel{"changed", "Rejected"}, "The present revision of "+job.Name
		}
		project, name, _ := strings.Cut(job.Name, "/")
		item.URL = jobURL(project, name)
		items = append(items, item)
	}
	return items
}
