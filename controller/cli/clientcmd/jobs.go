package clientcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/server/web/client"
)

// job is the part of the API's job that the commands show.
type job struct {
	Project, Name, Description, Limit string
	Playbooks, Inventories, Rights    []string
	Verify, Drain, Undrain            string

	Rules struct {
		Approve string
		Windows []string `json:"maintenance_windows"`
	}
	Prompts []struct {
		Name, Type string
		Required   bool
		Choices    []string
	}
	Schedules []schedule
	Failures  []failure
	LastRun   run       `json:"last_run"`
	NextRun   time.Time `json:"next_run_at"`
	Pipeline  *client.Pipeline
	Check     bool `json:"pipeline_check"`
}

// status prefers the job's pipeline, since its last run is at most one stage of that.
func (j *job) status() string {
	switch {
	case j.Pipeline == nil:
		return j.LastRun.statusWithMode()
	case j.Check:
		return pipelineStatus(j.Pipeline) + " (check)"
	}
	return pipelineStatus(j.Pipeline)
}

type schedule struct {
	pause
	ID, Cron, At string
	Zone         string  `json:"time_zone"`
	Every        float64 `json:"every_seconds"`
	Check        bool
}

func (s schedule) String() string {
	text := strings.TrimSpace(cmp.Or(s.Cron, s.At, "every "+seconds(s.Every)) + " " + s.Zone)
	if s.Check {
		text += ", check mode"
	}
	if s.Paused {
		text += ", paused " + s.pause.String()
	}
	return text
}

// automation is what convergence or remediation does about a host, or the stop of a whole job.
type automation struct {
	Host, Status, Reason string

	Stopped bool
	Request int64     `json:"request_id"`
	Due     time.Time `json:"due_at"`
}

func (a automation) row() []string {
	status := label(a.Status)
	switch {
	case a.Status != "": // only convergence has one
	case a.Stopped:
		status = "Stopped"
	case a.Request != 0:
		status = fmt.Sprint("Request ", a.Request)
	case !a.Due.IsZero():
		status = "Due " + localTime(a.Due)
	}
	return []string{cmp.Or(a.Host, "(all)"), status, a.Reason}
}

type jobsOptions struct {
	actionOptions
	reasonOption
	Project     *string `placeholder:"NAME" help:"List only the jobs of this project."`
	Schedule    *string `xor:"part" placeholder:"ID" help:"The schedule, as volant jobs show names it."`
	Convergence bool    `xor:"part" help:"Resume convergence, and retry its failed hosts."`
	Remediation bool    `xor:"part" help:"Resume automatic remediation."`
	Host        *string `placeholder:"HOST" help:"With --remediation: resume it only on this host."`
}

func jobsMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt jobsOptions
	r, err := opt.start(p, &opt, args)
	if err != nil {
		return err
	}
	if opt.Action == "list" {
		return listAll(ctx, r, "jobs", filters{"project": opt.Project}.query(), "JOB\tAPPROVAL\tLAST RUN\tNEXT RUN\tDESCRIPTION", func(j job) []string {
			return []string{j.Project + "/" + j.Name, cmp.Or(j.Rules.Approve, "-"), j.status(), localTime(j.NextRun), j.Description}
		})
	}

	path, err := cli.JobPath(opt.Name)
	if err != nil {
		return err
	}
	switch opt.Action {
	case "show":
		return printResult(ctx, r, http.MethodGet, path, nil, r.showJob)
	case "confirm":
		return r.confirmRelease(ctx, opt.Name, path, opt.Reason)
	case "convergence", "remediations":
		return r.listAutomation(ctx, opt.Action, opt.Name, path)
	}
	part, name, err := opt.part()
	if err != nil {
		return err
	}
	done := map[string]string{"pause": "paused", "resume": "resumed"}[opt.Action]
	return r.act(ctx, http.MethodPost, path+part+"/"+opt.Action, input{Reason: opt.Reason}, fmt.Sprintf("%s: %s is %s.", opt.Name, name, done))
}

// confirmRelease confirms the release of a job, and names its revision.
func (r *remote) confirmRelease(ctx context.Context, name, path, reason string) error {
	items, _, err := r.List(ctx, path+"/revisions", url.Values{}, 0)
	if err != nil {
		return err
	}

	detail := "The job has no released revision."
	for _, item := range items {
		var v revision
		if err := json.Unmarshal(item, &v); err != nil {
			return fmt.Errorf("reading the revisions: %w", err)
		}
		if v.Status == "released" {
			detail = "It is " + v.title()
		}
	}
	return r.act(ctx, http.MethodPost, path+"/release/confirm", input{Reason: reason}, "The release of "+name+" is confirmed. "+detail)
}

// listAutomation prints the collection convergence or remediations of a job, or why it is empty.
func (r *remote) listAutomation(ctx context.Context, collection, name, path string) error {
	var j struct{ Converge, Remediate *struct{} }
	if err := r.Get(ctx, path, &j); err != nil {
		return err
	}
	items, err := r.newest(ctx, collection, url.Values{"job": {name}}, 0)
	switch {
	case err != nil:
		return err
	case r.json || len(items) > 0:
		return printList(r, items, "HOST\tSTATUS\tREASON", automation.row)
	case collection == "convergence" && j.Converge == nil:
		return r.printLines("Convergence is off for " + name + ". To turn it on, set converge in volant.yml.")
	case collection == "convergence":
		return r.printLines("No host of " + name + " has a convergence status yet.")
	case j.Remediate == nil:
		return r.printLines("Automatic remediation is off for " + name + ". To turn it on, set remediate in volant.yml.")
	}
	return r.printLines("No remediation of " + name + " is pending or stopped.")
}

// part returns what to pause or resume: its path below that of the job, and its name.
func (o *jobsOptions) part() (path, name string, err error) {
	switch {
	case o.Host != nil && (!o.Remediation || !cli.IsSegment(*o.Host)):
		return "", "", cli.UsageError("--host requires --remediation and the name of a host")
	case o.Host != nil:
		return "/remediation/hosts/" + url.PathEscape(*o.Host), "remediation on " + *o.Host, nil
	case o.Remediation:
		return "/remediation", "remediation", nil
	case o.Convergence:
		return "/convergence", "convergence", nil
	case o.Schedule != nil && o.Action == "resume" && o.Reason != "":
		return "", "", cli.UsageError("--reason does not apply when a schedule is resumed")
	case cli.IsSegment(valueOf(o.Schedule)):
		return "/schedules/" + url.PathEscape(*o.Schedule), "the schedule " + *o.Schedule, nil
	case o.Action == "pause":
		return "", "", cli.UsageError("specify --schedule ID; to pause all runs, use volant pause")
	}
	return "", "", cli.UsageError("specify --schedule ID, --convergence or --remediation")
}

func (r *remote) showJob(j job) error {
	var d details
	d.add("Job", j.Project+"/"+j.Name)
	d.add("Description", j.Description)
	d.add("Playbooks", j.Playbooks...)
	d.add("Drains hosts with", j.Drain)
	d.add("Verifies hosts with", j.Verify)
	d.add("Undrains hosts with", j.Undrain)
	d.add("Inventories", j.Inventories...)
	d.add("Job limit", j.Limit)
	for _, p := range j.Prompts {
		text := p.Type
		if len(p.Choices) > 0 {
			text += " (" + strings.Join(p.Choices, ", ") + ")"
		}
		if p.Required {
			text += ", required"
		}
		d.add("Prompt "+p.Name, text)
	}
	d.add("Approving team", j.Rules.Approve)
	for _, window := range j.Rules.Windows {
		d.add("Maintenance window", window)
	}
	for _, s := range j.Schedules {
		d.add("Schedule "+s.ID, s.String())
	}
	if j.Pipeline != nil {
		d.add("Last pipeline", fmt.Sprint(j.Pipeline.ID), j.status())
	}
	if j.LastRun.ID != "" {
		d.add("Last run", j.LastRun.ID, j.LastRun.statusWithMode())
	}
	for _, f := range j.Failures {
		d.add("Failure", f.Message)
	}
	d.add("Your rights", j.Rights...)
	return d.write(r.Stdout)
}
