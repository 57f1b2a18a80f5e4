package api

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/work/runspec"
)

// Remediation is what automatic remediation does about one job on one host.
type Remediation struct {
	Project string    `json:"project"`
	Job     string    `json:"job"`
	Host    string    `json:"host,omitempty" doc:"Absent for the stop of a whole job"`
	DueAt   time.Time `json:"due_at,omitzero" doc:"The end of the grace period"`
	Request int64     `json:"request_id,omitempty"`
	Reason  string    `json:"reason,omitempty" doc:"Why nothing is applied"`
	Stopped bool      `json:"stopped" doc:"A user has to resume it"`
}

// RemediateOptions are the options of the job key remediate.
type RemediateOptions struct {
	Grace        float64      `json:"grace_seconds"`
	HostsAtATime int          `json:"hosts_at_a_time"`
	MaxHosts     model.Amount `json:"max_hosts,omitzero" doc:"Default: 10%, but from 2 to 20 hosts"`
	MaxRepeats   int          `json:"max_repeats"`
	SkipTags     []string     `json:"skip_tags,omitempty"`
}

// AlertOptions are the options of the job key alerts.
type AlertOptions struct {
	Match     map[string]string `json:"match"`
	HostLabel string            `json:"host_label"`
	Cooldown  float64           `json:"cooldown_seconds"`
	MaxHosts  int               `json:"max_hosts"`
}

// setTriggers sets the options of remediation, convergence and alerts.
func (out *Job) setTriggers(j *jobs.Job) {
	r := j.Remediate.Rules()
	if j.Remediate.On {
		out.Remediate = &RemediateOptions{r.Grace.Seconds(), r.HostsAtATime, r.MaxHosts, r.MaxRepeats, r.SkipTags}
	}
	if c := j.Converge; c.On {
		out.Converge = &ConvergeOptions{c.SkipTags, c.MaxFailures, c.RunOnce, c.Follow, c.AllowEmpty, runspec.Values(j.After), c.ExactPackages}
	}
	if a := j.Alerts; a != nil {
		out.Alerts = &AlertOptions{a.Match, a.HostLabel, time.Duration(a.Cooldown).Seconds(), a.MaxHosts}
	}
}

func (v *v2) remediations() {
	listByKey(v, op("GET /remediations", "list-remediations", "List what automatic remediation does about drifted hosts, and its stops"), func(r Remediation) string { return r.Project + "/" + r.Job + " " + r.Host },
		func(ctx context.Context, in *struct {
			Paging
			OfJob
			Host string `query:"host"`
		},
		) ([]Remediation, error) {
			list, err := v.Services.Reconciler.RemediationStatuses(ctx, in.Project, "", in.Host)
			list = slices.DeleteFunc(list, func(s model.RemediationStatus) bool { return !in.has(s.Project + "/" + s.Job) })
			return each(list, func(s model.RemediationStatus) Remediation {
				return Remediation{s.Project, s.Job, s.Host, s.Due, s.Request, s.Reason, s.Stopped}
			}), err
		})
	const path = "POST /jobs/{project}/{job}/remediation"
	act(v, op(path+"/resume", "resume-remediation", "End all stops of a job's automatic remediation"), func(ctx context.Context, in *JobBody[*Reason]) error {
		return v.Services.Reconciler.ResumeRemediation(ctx, in.Project, in.Job, "", in.Body.text())
	})
	act(v, op(path+"/hosts/{host}/resume", "resume-host-remediation", "End the stop of a job's automatic remediation on a host"), func(ctx context.Context, in *struct {
		JobInput
		HostInput
		Body *Reason
	},
	) error {
		err := v.Services.Reconciler.ResumeRemediation(ctx, in.Project, in.Job, in.Host, in.Body.text())
		if errors.As(err, new(model.ConflictError)) { // the host has no stop
			_, absent := v.host(ctx, in.Host)
			return cmp.Or(absent, err)
		}
		return err
	})
}
