package clientcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"volant/controller/cli"
	"volant/controller/server/web/client"
	"volant/internal/manual"
)

// StatusCommand is volant status.
var StatusCommand = &cli.Command{
	Run: statusMain,
	Page: manual.Page{
		Summary:     "show a server's fleet, pause and open requests",
		Text:        []string{"Shows who you are, whether runs are paused, the hosts by status, holds, failed projects and jobs, and the requests that wait or run. " + tokenText},
		Environment: cli.ConfigEnvironment, Exit: cli.PlainExit,
		Examples: []manual.Item{{Term: "volant status", Text: "see what needs attention"}},
		See:      []string{"volant findings", "volant requests", "volant pause"},
	},
}

// failure is a problem of a project or a job.
type failure struct{ Project, Job, Message string }

func (f failure) String() string {
	return strings.TrimSuffix(f.Project+"/"+f.Job, "/") + ": " + f.Message
}

// unreleasedJob is a job whose newest commit waits for a user.
type unreleasedJob struct{ Job, Summary string }

// failedJob has the last request, pipeline or run of a job.
type failedJob struct {
	Job      string
	Request  *request
	Pipeline *client.Pipeline
	Run      run
}

func (j *failedJob) String() string {
	switch {
	case j.Request != nil:
		return j.Request.summary()
	case j.Pipeline != nil:
		return j.Pipeline.Summary()
	}
	text := fmt.Sprintf("Run %s of %s: %s. %s", j.Run.ID, j.Job, strings.ToLower(j.Run.statusWithMode()), firstLine(j.Run.Error))
	return strings.TrimSpace(text)
}

func statusMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt serverOptions
	if err := cli.Parse(p, &opt, "", args); err != nil {
		return err
	}
	r, err := opt.connect(p)
	if err != nil {
		return err
	}
	queue, _, err := r.List(ctx, "queue", nil, 0)
	if err != nil {
		return err
	}
	holds, _, err := r.List(ctx, "holds", nil, 0)
	if err != nil {
		return err
	}
	var (
		me     account
		paused pause
		fleet  struct {
			Hosts      map[string]int
			Failures   []failure
			FailedJobs []failedJob     `json:"failed_jobs"`
			Unreleased []unreleasedJob `json:"unreleased_jobs"`
		}
	)
	all := map[string]any{"server": r.URL, "queue": queue, "holds": holds}
	for path, out := range map[string]any{"account": &me, "pause": &paused, "fleet": &fleet} {
		if all[path], err = r.fetch(ctx, path, out); err != nil {
			return err
		}
	}
	if r.json {
		return r.PrintJSON(all)
	}

	var d details
	d.add("Server", r.URL)
	d.add("User", me.String())
	d.add("Paused", paused.String())
	d.add("Hosts", counts(fleet.Hosts, "failed", "unreachable", "drifted", "pending_changes", "new", "unknown", "in_sync"))
	if len(holds) > 0 {
		d.add("Holds", fmt.Sprintf("%d (see volant holds)", len(holds)))
	}
	for _, f := range fleet.Failures {
		for line := range strings.Lines(f.String()) {
			d.add("Failure", strings.TrimSpace(line))
		}
	}
	for _, j := range fleet.FailedJobs {
		d.add("Failure", j.String())
	}
	for _, j := range fleet.Unreleased {
		d.add("Unreleased", j.Job+": "+j.Summary)
	}
	if err := d.write(r.Stdout); err != nil || len(queue) == 0 {
		return err
	}
	fmt.Fprintln(r.Stdout)
	return r.printRequests(queue)
}

// counts lists the numbers that are not zero, in the order of the statuses.
func counts(byStatus map[string]int, statuses ...string) string {
	var parts []string
	for _, status := range statuses {
		if n := byStatus[status]; n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", strings.ToLower(label(status))))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "none")
}
