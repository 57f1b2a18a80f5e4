package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
)

type jobFilter struct {
	Paging
	Project string    `query:"project"`
	Text    string    `query:"q" maxLength:"500" doc:"Text in PROJECT/JOB, the description or the playbooks"`
	Status  RunStatus `query:"status" doc:"Of the last run"`
	Sort    string    `query:"sort" default:"name" enum:"name,-name,status,-status,last_run,-last_run,next_run,-next_run" doc:"A minus sign sorts in descending order"`
}

func (v *v2) listJobs(ctx context.Context, in *jobFilter) (Page[Job], error) {
	type entry struct {
		project, key string
		job          *jobs.Job
	}
	latest, runsErr := v.History.Index.LatestRuns(ctx)
	next, nextErr := v.Scheduler.NextTimes(ctx)
	if err := errors.Join(runsErr, nextErr); err != nil {
		return Page[Job]{}, err
	}
	order, ascending := sortOrder(in.Sort)
	var list []entry
	for _, p := range v.Services.Projects.Visible(ctx) {
		for _, j := range p.Jobs {
			name := p.Name + "/" + j.Name
			last := cmp.Or(latest[name], &model.Run{})
			status := runStatusOf(last.State, last.Check)
			if differs(in.Project, p.Name) || differs(in.Status, status) || lacks(jobSearchText(name, j), in.Text) {
				continue
			}
			key := map[string]string{"status": string(status), "last_run": last.ID, "next_run": next[name].UTC().Format(time.RFC3339)}[order]
			key += " " + name
			if !ascending {
				key = inverted(key)
			}
			list = append(list, entry{p.Name, key, j})
		}
	}
	found, err := pageByKey(in.Paging, list, func(e entry) string { return e.key })
	page := convertPage(found, func(e entry) Job { return definitionOf(e.project, e.job) })
	return page, cmp.Or(err, v.addJobState(ctx, page.Items))
}

func jobSearchText(fullName string, j *jobs.Job) string {
	parts := []string{fullName, j.Description}
	for _, playbook := range j.Playbook {
		parts = append(parts, playbook.Value)
	}
	return strings.Join(parts, " ")
}

// matchingJobs names the visible jobs that have a text in their name, description or playbooks.
func (v *v2) matchingJobs(ctx context.Context, text string) (names []string) {
	text = strings.TrimSpace(text)
	if text == "" {
		return nil
	}
	for _, p := range v.Services.Projects.Visible(ctx) {
		for _, j := range p.Jobs {
			if name := p.Name + "/" + j.Name; !lacks(jobSearchText(name, j), text) {
				names = append(names, name)
			}
		}
	}
	return names
}

// inverted returns a key that sorts in the opposite order.
func inverted(key string) string {
	b := []byte(key + "\x00")
	for i := range b {
		b[i] = ^b[i]
	}
	return fmt.Sprintf("%x", b)
}
