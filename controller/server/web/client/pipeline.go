package client

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// Pipeline is a rollout, a job's steps or its slices. Lists have no stages and no actions.
type Pipeline struct {
	ID        int64               `json:"id"`
	Project   string              `json:"project"`
	Job       string              `json:"job"`
	Kind      string              `json:"kind"`
	Status    model.PipelineState `json:"status"`
	Substatus string              `json:"substatus"`
	Check     bool                `json:"check"`
	Message   string              `json:"message"`
	Pending   []string            `json:"pending_hosts"`
	StartedAt time.Time           `json:"started_at"`
	Hosts     model.SummaryCounts `json:"host_counts"`
	Progress  Progress            `json:"progress"`
	Actions   []string            `json:"actions"`
	Stages    []Stage             `json:"stages"`

	// WaitingFor is why the request of the stage with the number Stage has not started.
	WaitingFor string `json:"waiting_for"`
	Stage      int    `json:"stage"`

	ResumeHosts  []string `json:"resume_hosts"` // of slices that have failed
	UndoWarnings []string `json:"undo_warnings"`
	Drained      []string `json:"drained_hosts"`

	ResumeRefusal     string `json:"resume_refusal"`
	IncompleteChanged int    `json:"incomplete_changed"` // Hosts has them as both

	Undo         *PipelineUndo `json:"undo"` // while one awaits approval or runs
	LeftAlone    []string      `json:"left_alone_hosts"`
	NextCommands []string      `json:"next_commands"`
}

// PipelineUndo has the options of the undo of a pipeline.
type PipelineUndo struct {
	Exact       bool     `json:"exact,omitempty"`
	Override    bool     `json:"override,omitempty"`
	Credentials bool     `json:"restore_credentials,omitempty"`
	Keep        []string `json:"keep,omitempty"`
}

// Progress counts each host of the waves or slices once.
type Progress struct {
	Total, Succeeded, Failed, Undone, Held, Pending, Departed int
	RolledBack                                                int `json:"rolled_back"`
	NotStarted                                                int `json:"not_started"`
	PartlyUndone                                              int `json:"partly_undone"` // also in Failed
	LeftAlone                                                 int `json:"left_alone"`    // also in Failed
}

// describe lists the counts that are not zero.
func (n Progress) describe() string {
	var parts []string
	add := func(count int, state string) {
		if count > 0 {
			parts = append(parts, fmt.Sprint(count, " ", state))
		}
	}
	add(n.Undone, "undone")
	add(n.PartlyUndone, "partly undone")
	add(n.LeftAlone, "left alone")
	add(n.RolledBack, "rolled back")
	add(n.Departed, "departed")
	add(n.Succeeded, "not undone")
	add(n.Failed-n.PartlyUndone-n.LeftAlone, "failed")
	add(n.Held, "held")
	add(n.Pending, "pending")
	add(n.NotStarted, "not started")
	return strings.Join(parts, ", ")
}

// Stage is a part of a pipeline.
type Stage struct {
	Number   int      `json:"number"`
	Kind     string   `json:"kind"`
	Name     string   `json:"name"`
	Status   string   `json:"status"`
	Message  string   `json:"message"`
	Hosts    []string `json:"hosts"`
	Departed []string `json:"departed_hosts"`
	Attempts []struct {
		Request int64    `json:"request_id"`
		Run     string   `json:"run_id"`
		Failed  []string `json:"failed_hosts"`
		Server  string   `json:"server_name"`
	} `json:"attempts"`
	Health []Result `json:"health"`
	Gates  []Result `json:"gates"`
}

// Result is that of a gate, or of drain, baseline, verify or undrain.
type Result struct{ Name, Verdict, Message string }

// Label returns the name of a step at the start of a line.
func (r Result) Label() string {
	first := min(1, len(r.Name))
	return strings.ToUpper(r.Name[:first]) + r.Name[first:]
}

// Summary returns the verdict with its message.
func (r Result) Summary() string { return stateAndMessage(r.Verdict, r.Message) }

// ShownStatus returns the status that pages show, in the spelling of the API.
func (p *Pipeline) ShownStatus() string {
	return cmp.Or(p.Substatus, string(p.Status))
}

// Summary describes the state of the pipeline in one line, which is safe for a terminal.
func (p *Pipeline) Summary() string {
	state := stateAndMessage(p.ShownStatus(), p.Message)
	if p.ResumeRefusal != "" {
		state += " " + p.ResumeRefusal
	}
	if p.Check {
		state += " This is a check run."
	}
	return record.Cell(fmt.Sprintf("%s/%s %s %d: %s", p.Project, p.Job, model.PipelineKind(p.Kind).Noun(), p.ID, state))
}

// Summary describes the stage in one line and each result in another. They are safe for a terminal.
func (s *Stage) Summary() string { return s.headline() + s.results() }

// Progress is Summary for a terminal that prints each change. It leaves out the results while the
// stage is in progress, since they would be printed again at its end.
func (s *Stage) Progress() string {
	if s.Status == string(model.StageRunning) || s.Status == string(model.StageBaking) {
		return s.headline()
	}
	return s.Summary()
}

func (s *Stage) headline() string {
	text := fmt.Sprintf("Stage %d, %s", s.Number, s.Name)
	if n := len(s.Hosts); n == 1 {
		text += " (1 host)"
	} else if n > 1 {
		text += fmt.Sprintf(" (%d hosts)", n)
	}
	status := s.Status
	if s.Kind == string(model.StageApproval) && status == string(model.StageRunning) {
		status = string(model.PipelineAwaitingApproval)
	}
	if isResumed := status == string(model.StageNotStarted) && len(s.Attempts) > 0; isResumed {
		status = "not yet repeated"
	}
	if n := len(s.Attempts); status == string(model.StageSucceeded) && n > 0 && len(model.Without(s.Attempts[n-1].Failed, s.Departed)) > 0 {
		status = "failures tolerated"
	}
	return record.Cell(text + ": " + stateAndMessage(status, s.Message))
}

func (s *Stage) results() (text string) {
	if len(s.Departed) > 0 {
		text += "\n  " + record.Cell("Departed: "+model.HostList(s.Departed))
	}
	for _, r := range s.Health {
		if r.Name == string(record.StepUndrain) && r.Verdict == string(record.HealthInconclusive) { // as on the pages
			r.Verdict = "left drained"
		}
		text += "\n  " + record.Cell(r.Label()+": "+r.Summary())
	}
	for _, g := range s.Gates {
		text += "\n  " + record.Cell("Gate "+g.Name+": "+g.Summary())
	}
	return text
}

// HostSummary describes the combined results of the stages, or returns "" if there are none.
func (p *Pipeline) HostSummary() string {
	c := p.Hosts
	c.Changed -= p.IncompleteChanged
	if c.Hosts() == 0 {
		return ""
	}
	text := fmt.Sprintf("Hosts: %d ok, %d changed, %d failed, %d unreachable", c.OK, c.Changed, c.Failed, c.Unreachable)
	if c.Incomplete > 0 {
		text += fmt.Sprintf(", %d incomplete", c.Incomplete)
	}
	if c.NotRun > 0 {
		text += fmt.Sprintf(", %d not run", c.NotRun)
	}
	text += "."
	if n := p.Progress; n.Undone+n.PartlyUndone+n.LeftAlone+n.RolledBack > 0 { // the counts above are still those of the waves
		text += " Now " + n.describe() + "."
	} else if n.Succeeded < n.Total {
		text += fmt.Sprintf(" %d of %d succeeded.", n.Succeeded, n.Total)
	}
	if len(p.Drained) > 0 {
		text += record.Cell(" Still drained: " + model.HostList(p.Drained) + ".")
	}
	return text
}

func stateAndMessage(state, message string) string {
	return strings.TrimSpace(strings.ReplaceAll(state, "_", " ") + ". " + message)
}

// Pipeline decodes a pipeline into out.
func (c *Client) Pipeline(ctx context.Context, id int64, out any) error {
	return c.Get(ctx, fmt.Sprintf("pipelines/%d", id), out)
}

// Act takes an action on a pipeline. Unless stage is 0, the pipeline must be at that stage. undo
// must be zero for other actions.
func (c *Client) Act(ctx context.Context, id int64, action, reason string, stage int, undo PipelineUndo) error {
	body := struct {
		Reason string `json:"reason,omitempty"`
		Stage  int    `json:"stage,omitempty"`
		PipelineUndo
	}{reason, stage, undo}
	return c.Do(ctx, http.MethodPost, fmt.Sprintf("pipelines/%d/%s", id, url.PathEscape(action)), body, nil)
}
