package notify

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/internal/shorten"
)

// titles are those of notifications, by outcome.
var titles = map[string]string{
	"ok": "%s has recovered", "changed": "%s changed hosts", "drifted": "%s: hosts have drifted", "unreachable": "%s: some hosts were unreachable", "failed": "%s failed",
	"interrupted": "%s was interrupted", "no hosts": "%s matched no hosts", "unknown": "%s: check mode could not evaluate some hosts",
}

// Limits of a notification; the run's page has the rest.
const (
	maxFindings = 10
	maxHosts    = 10
	maxLine     = 300
)

// describe returns the notification for a request.
func (n *Notifier) describe(ctx context.Context, o store.RequestResult, outcome string) *Notification {
	job := o.Project + "/" + o.Job
	out := &Notification{
		Title: fmt.Sprintf(titles[outcome], job), Text: line(o.Error), Project: o.Project, Job: job, Outcome: outcome, Check: o.Options.Check,
		Run: o.Run, Who: o.Initiator(), Ended: o.Finished, URL: n.Address + "/runs/" + url.PathEscape(o.Run),
	}
	if limitedSchedule(o) {
		out.Title += " (limit " + line(o.Options.Limit) + ")"
	}
	if o.Run == "" {
		out.URL = fmt.Sprintf("%s/requests/%d", n.Address, o.ID)
		return out
	}
	if outcome == "ok" {
		return out
	}
	if o.Slices != nil {
		out.URL = fmt.Sprintf("%s/pipelines/%d", n.Address, o.ID)
	}
	var lines []string
	if o.Error != "" {
		lines = append(lines, line(o.Error))
	}
	var findings, changed []*record.Finding
	for _, run := range runsOf(o) {
		r, err := n.History.Report(ctx, run)
		if err != nil {
			n.Log.Warn("A notification has no details because the record cannot be read", "run", run, "error", err)
			return out
		}
		changed = append(changed, r.Changed...)
		if health := verdicts(runindex.HealthOf(r).Health); health != "" {
			lines = append(lines, "Health: "+health)
		}
		if drained := record.StillDrained(r.Health); len(drained) > 0 {
			lines = append(lines, "Still drained: "+some(drained))
		}
		if outcome == "drifted" {
			findings = append(findings, n.drift(ctx, run)...)
		} else if outcome != "changed" {
			failures, _ := r.Failures()
			findings = append(findings, failures...)
		}
		if cause := line(r.Cause()); cause != "" && (o.Slices == nil || !slices.Contains(lines, cause)) {
			lines = append(lines, cause)
		}
	}
	// A later run may have replaced the results, and an unknown host need not have failed.
	if outcome == "changed" || (findings == nil && (outcome == "drifted" || outcome == "unknown")) {
		findings = changed
	}
	seen := map[string]bool{}
	for i, f := range findings {
		for _, h := range f.Hosts {
			if !seen[h] {
				seen[h], out.Hosts = true, append(out.Hosts, record.Cell(h))
			}
		}
		if i < maxFindings {
			text := fmt.Sprintf("%s on %s", line(f.Task), some(f.Hosts))
			if m := line(record.Headline(f.Message)); m != "" {
				text += ": " + m
			}
			lines = append(lines, text)
		}
	}
	if more := len(findings) - maxFindings; more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", more))
	}
	out.Number, out.Text = len(out.Hosts), strings.Join(lines, "\n")
	out.Hosts = out.Hosts[:min(len(out.Hosts), maxHosts)]
	return out
}

// describeJob returns a notification that links to the page of a job.
func (n *Notifier) describeJob(project, job, outcome, title, why string, hosts []string) *Notification {
	out := &Notification{
		Title: project + "/" + job + ": " + title, Text: line(why), Project: project, Job: project + "/" + job, Outcome: outcome,
		URL: n.Address + "/jobs/" + url.PathEscape(project) + "/" + url.PathEscape(job),
	}
	out.setHosts(hosts)
	out.addLine("Hosts: ", some(hosts))
	return out
}

// line returns the first line of an untrusted text, without control characters.
func line(s string) string {
	s, _, _ = strings.Cut(strings.TrimSpace(s), "\n")
	return record.Cell(shorten.Text(s, maxLine, "..."))
}

func some(hosts []string) string {
	const most = 4
	var names []string
	for _, h := range hosts[:min(len(hosts), most)] {
		names = append(names, line(h))
	}
	if more := len(hosts) - most; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}
