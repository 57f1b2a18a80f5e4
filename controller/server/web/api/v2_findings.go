package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/report/events"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// Finding is something that needs attention, with the hosts on which it is the same.
type Finding struct {
	ID         string       `json:"id" doc:"From a list of one group, it stands only for the hosts of that group"`
	ExactID    string       `json:"exact_id" doc:"Use it in place of id to act on exactly these hosts. If the finding has others by then, the answer is 409"`
	Status     HostStatus   `json:"status"`
	Job        string       `json:"job,omitempty"`
	Task       string       `json:"task,omitempty"`
	Message    string       `json:"message,omitempty" doc:"The error or the diff"`
	Varied     bool         `json:"varied" doc:"The diff differs on some hosts"`
	Run        string       `json:"run_id"`
	Number     int          `json:"task_number,omitempty"`
	Since      time.Time    `json:"since"`
	Hosts      List[string] `json:"hosts"`
	ChangedBy  List[Cause]  `json:"changed_by"`
	Mark       *Mark        `json:"mark,omitempty" doc:"Its acknowledgment or silence"`
	Dormant    bool         `json:"dormant,omitempty" doc:"The hosts do not have the finding now, but its silence still stands"`
	Remediable bool         `json:"remediable" doc:"A job of this server can remediate it"`
	RejectedBy int64        `json:"rejected_by_request_id,omitempty" doc:"The rollout or run that has rejected the job's present revision. Only drift is remediable then"`

	Remedies List[Remedy] `json:"remedies,omitempty" doc:"Only from get-finding, for a user who may run the job: the runs that its hosts need, one for each revision"`
}

// Remedy is a run that remediate-finding requests for some hosts of a finding.
type Remedy struct {
	Hosts   List[string] `json:"hosts"`
	Repeats string       `json:"repeats_run_id,omitempty" doc:"The run whose revision it applies again. Without it, the hosts get the present revision"`
	Refusal string       `json:"refusal,omitempty" doc:"Why only a check of the present revision can be requested"`
	Preview *Preview     `json:"preview,omitempty"`
}

// Cause is a user or command that caused drift.
type Cause struct {
	Who     string    `json:"user,omitempty"`
	At      time.Time `json:"changed_at,omitzero"`
	Command string    `json:"command,omitempty"`
	Guess   bool      `json:"guess" doc:"The user is linked to the change only by its timing"`
}

// Mark is the acknowledgment or the silence of a finding.
type Mark struct {
	ID        int64        `json:"id"`
	Type      string       `json:"type" enum:"acknowledgment,silence"`
	Status    HostStatus   `json:"status"`
	Job       string       `json:"job,omitempty"`
	Task      string       `json:"task,omitempty"`
	Hosts     List[string] `json:"hosts"`
	Reason    string       `json:"reason,omitempty"`
	CreatedBy string       `json:"created_by"`
	CreatedAt time.Time    `json:"created_at"`
	ExpiresAt time.Time    `json:"expires_at,omitzero"`
}

// Acknowledgment is the input of acknowledge-finding.
type Acknowledgment struct {
	Reason string       `json:"reason,omitempty" maxLength:"1000"`
	Hosts  List[string] `json:"hosts,omitempty" minItems:"1" doc:"Default: all hosts that the finding has now"`
}

// Silence is the input of silence-finding.
type Silence struct {
	Acknowledgment
	ExpiresAt time.Time `json:"expires_at" doc:"At most a year ahead. A silence also needs a reason"`
}

func markOf(m model.Mark) Mark {
	out := Mark{m.ID, "acknowledgment", hostStatuses[m.Key.State], m.Key.Job, m.Key.Task, m.Key.Hosts, m.Reason, m.User, m.At, m.Until}
	if !m.Until.IsZero() {
		out.Type = "silence"
	}
	return out
}

// findingOf returns the conversion of findings for one response.
func (v *v2) findingOf(ctx context.Context) func(*runindex.Finding) Finding {
	rejectedBy := v.Services.Reconciler.Rejections(ctx)
	return func(f *runindex.Finding) Finding {
		out := plainFinding(f)
		out.RejectedBy = rejectedBy(f.Job)
		out.Remediable = !f.Dormant && (out.RejectedBy == 0 || f.State == model.HostDrifted) && v.Services.Reconciler.Remediates(f)
		return out
	}
}

func (v *v2) remediesOf(ctx context.Context, f *runindex.Finding) (out []Remedy, _ error) {
	const maxPreviews = 10 // each may need a listing of the hosts

	project, job, _ := strings.Cut(f.Job, "/")
	if f.Dormant || !v.Services.Reconciler.Remediates(f) || !v.Services.Requests.Derived().MayRequest(ctx, project, job) {
		return nil, nil
	}
	remedies, err := v.Services.Reconciler.Remedies(ctx, project, job, f.Hosts, nil)
	for i, r := range remedies {
		o := r.Spec.Options
		remedy := Remedy{Hosts: o.Hosts, Repeats: cmp.Or(o.Remediation, &model.Remediation{}).Run, Refusal: r.Refusal}
		if r.Refusal == "" && i < maxPreviews {
			p, err := v.Services.Reconciler.PreviewOf(ctx, r)
			if err != nil {
				return nil, err
			}
			remedy.Preview = previewOf(p)
		}
		out = append(out, remedy)
	}
	return out, err
}

func plainFinding(f *runindex.Finding) Finding {
	out := Finding{
		ID: f.ID(), ExactID: f.ExactID(), Status: hostStatuses[f.State], Job: f.Job, Task: f.Task, Message: f.Message, Varied: f.Varied, Run: f.Run, Number: f.Number,
		Since: f.Since, Hosts: f.Hosts, Dormant: f.Dormant, ChangedBy: each(f.By, func(c *events.Cause) Cause { return Cause(*c) }),
	}
	if f.Mark != nil {
		out.Mark = new(markOf(*f.Mark))
	}
	return out
}

// findingKey sorts the most severe findings first. Each silence has its own part of a finding.
func findingKey(f *runindex.Finding) string {
	key := strconv.Itoa(len(model.HostStatuses)-f.State.Severity()) + f.ID()
	if f.Mark != nil && !f.Mark.Until.IsZero() {
		key += fmt.Sprint("/", f.Mark.ID)
	}
	return key
}

// FindingsQuery is the input of list-findings.
type FindingsQuery struct {
	Paging
	InGroup
	Status HostStatus `query:"status"`
	OfJob
	Host     string `query:"host"`
	Silenced bool   `query:"silenced" doc:"List the silenced findings instead of the open ones"`
}

func (v *v2) listFindings(ctx context.Context, in *FindingsQuery) (Page[Finding], error) {
	fleet, err := v.History.Fleet(ctx, in.Group)
	if err != nil {
		return Page[Finding]{}, err
	}
	list := fleet.Findings
	if in.Silenced {
		list = fleet.Silences()
	}

	list = slices.DeleteFunc(slices.Clone(list), func(f *runindex.Finding) bool {
		lacksHost := in.Host != "" && !slices.Contains(f.Hosts, in.Host)
		return lacksHost || differs(in.Status, hostStatuses[f.State]) || !in.has(f.Job)
	})
	page, err := pageByKey(in.Paging, list, findingKey)
	return convertPage(page, v.findingOf(ctx)), err
}

func (v *v2) findings() {
	respond(v, op("GET /findings", "list-findings", "List findings, the most severe first"), v.listFindings)
	respond(v, op("GET /findings/{id}", "get-finding", "Get an open or silenced finding"), func(ctx context.Context, in *ByID[string]) (out Finding, err error) {
		f, err := v.History.AnyFinding(ctx, in.ID)
		if err != nil {
			return out, err
		}
		out = v.findingOf(ctx)(f)
		out.Remedies, err = v.remediesOf(ctx, f)
		return out, err
	})
	create(v, http.StatusCreated, op("POST /findings/{id}/acknowledge", "acknowledge-finding", "Acknowledge a finding"), func(ctx context.Context, in *IDBody[string, Acknowledgment]) (Mark, string, error) {
		return v.markFinding(ctx, in.ID, Silence{Acknowledgment: in.Body})
	})
	create(v, http.StatusCreated, op("POST /findings/{id}/silence", "silence-finding", "Silence a finding until a time"), func(ctx context.Context, in *IDBody[string, Silence]) (Mark, string, error) {
		if in.Body.ExpiresAt.IsZero() { // it would be an acknowledgment
			return Mark{}, "", model.UserError("The end of the silence is in the past.")
		}
		return v.markFinding(ctx, in.ID, in.Body)
	})
	collection[Mark, int64]{"mark", func(m Mark) int64 { return m.ID }, func(ctx context.Context) ([]Mark, error) {
		list, err := v.Access.DB.Marks(ctx, time.Now())
		hidden := func(m model.Mark) bool { return m.Key.Job == "" && !model.PermissionsFrom(ctx).SeesAll() } // it covers all projects
		return each(slices.DeleteFunc(list, hidden), markOf), err
	}}.register(v, "/marks", "mark")
	act(v, op("DELETE /marks/{id}", "delete-mark", "End an acknowledgment or a silence"), func(ctx context.Context, in *ByID[int64]) error {
		return v.History.Unmark(ctx, in.ID)
	})
}

func (v *v2) markFinding(ctx context.Context, id string, in Silence) (Mark, string, error) {
	f, err := v.History.FindingToActOn(ctx, id, in.Hosts)
	if err != nil {
		return Mark{}, "", err
	}
	m := &model.Mark{Reason: strings.TrimSpace(in.Reason), Until: in.ExpiresAt, Key: f.Key()}
	err = v.History.Mark(ctx, m)
	return markOf(*m), fmt.Sprint("/marks/", m.ID), err
}

// differs reports whether a filter is set and excludes a value.
func differs[T ~string](filter, value T) bool { return filter != "" && filter != value }
