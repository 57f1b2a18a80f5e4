package api

import (
	"context"
	"slices"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/wire"
)

// Undo is the input of undo-run.
type Undo struct {
	Answered
	Credentials bool `json:"restore_credentials,omitempty" doc:"Also restore the passwords and SSH keys that the run revoked"`
	Handlers    bool `json:"run_handlers,omitempty" doc:"Also repeat the handlers that are commands"`
	Purge       bool `json:"purge,omitempty" doc:"Also delete the configuration files and data of the packages that are removed"`

	Exact      bool         `json:"exact,omitempty" doc:"Leave mixed hosts alone: the effects of commands would stay, or a used port may close"`
	AllowMixed List[string] `json:"allow_mixed,omitempty" maxItems:"100000" doc:"With exact: the hosts to undo even if they are mixed"`

	SkipHTTPCheck bool `json:"skip_http_check,omitempty" doc:"Do not check web sites for server errors"`
	NoVerify      bool `json:"no_verify,omitempty" doc:"Do not run the verify playbook of the run"`
	NoDrain       bool `json:"no_drain,omitempty" doc:"Do not run the drain and undrain playbooks of the run"`

	UndoOverride
}

// UndoOverride are the options that let an undo go ahead on a host that it would leave alone.
type UndoOverride struct {
	Override bool         `json:"override,omitempty" doc:"Go ahead despite the causes that would leave a host alone. Credentials stay revoked without restore_credentials"`
	Keep     List[string] `json:"keep,omitempty" maxItems:"256" doc:"The items to leave as they are: absolute paths, which include what is below them, or the names of other items"`
}

// ChosenUndo is the undo of a request.
type ChosenUndo struct {
	Run         string `json:"run_id" doc:"The run to undo"`
	Credentials bool   `json:"restore_credentials"`
	Handlers    bool   `json:"run_handlers"`
	Purge       bool   `json:"purge"`
	Adhoc       bool   `json:"-"`
	Revert      bool   `json:"lockout_revert,omitempty" doc:"It undoes the lockout revert of the run, which is requested for the run ID-revert"`

	Exact      bool     `json:"exact"`
	AllowMixed []string `json:"allow_mixed,omitempty"`

	SkipHTTPCheck bool `json:"skip_http_check,omitempty"`
	NoVerify      bool `json:"no_verify,omitempty"`
	NoDrain       bool `json:"no_drain,omitempty"`

	Override bool     `json:"override,omitempty"`
	Keep     []string `json:"keep,omitempty"`
}

// RunChange is a change that a task made on some hosts.
type RunChange struct {
	Task     string       `json:"task,omitempty"`
	Path     string       `json:"path,omitempty" doc:"FILE:LINE"`
	Kind     string       `json:"kind,omitempty" doc:"Such as file, unit or package. Absent if the changes are not listed; note says why"`
	Name     string       `json:"name,omitempty"`
	Before   string       `json:"before,omitempty" doc:"On the first host; omitted if it did not exist"`
	After    string       `json:"after,omitempty"`
	Varied   bool         `json:"varied" doc:"Other hosts have other states"`
	Observed bool         `json:"observed" doc:"No module described it: it happened while the task ran"`
	Reversal string       `json:"reversal,omitempty" enum:"exact,counter-action,none"`
	Result   string       `json:"result,omitempty" enum:"restored,unchanged,conflict,not_reversed,failed" doc:"Only in the items of an undo"`
	Action   string       `json:"action,omitempty" doc:"What the undo did, such as removed, stopped or not restarted"`
	Harmless bool         `json:"harmless,omitempty" doc:"It was not reversed, and its host still counts as undone"`
	Note     string       `json:"note,omitempty"`
	Hosts    List[string] `json:"hosts"`
	Command  string       `json:"command,omitempty" doc:"In the items of an undo: the command lines of a program"`

	Cause    string `json:"cause,omitempty" enum:"changed_since,irreversible,dependency,newer_data,credential" doc:"Why the item stops the undo of its hosts, or would without the options of the undo. note has the evidence"`
	Override string `json:"override_action,omitempty" doc:"With the action 'left alone': what an override would do"`
}

// RunChanges is a page of the changes of a run.
type RunChanges struct {
	Page[RunChange]
	Recorded   bool   `json:"recorded" doc:"False for a run that did not record its changes"`
	Incomplete string `json:"incomplete,omitempty" doc:"Why changes may be missing"`
}

// Reversal is the result of an undo or of a lockout timer on some hosts.
type Reversal struct {
	Run      string       `json:"run_id" doc:"The run that was reversed"`
	Reporter string       `json:"reported_by_run_id,omitempty" doc:"The undo, or the run that learned the result of the timer"`
	Kind     string       `json:"kind" enum:"undo,lockout"`
	Result   string       `json:"result" enum:"undone,partly_undone,conflict,not_undoable,left_alone,departed,failed,armed,disarmed,unconfirmed,reverted,access_restored"`
	Check    bool         `json:"check" doc:"It is only a preview"`
	Hosts    List[string] `json:"hosts"`

	ChangesRemain  List[string] `json:"changes_remain,omitempty" doc:"The hosts on which changes remain. Only in the list of the undo"`
	UnknownEffects List[string] `json:"unknown_effects,omitempty" doc:"The hosts on which commands ran whose effects are unknown. Only in the list of the undo"`
	NotReached     List[string] `json:"not_reached,omitempty" doc:"The hosts before which the undo stopped. Only in the list of the undo"`

	Redone List[string] `json:"redone_hosts,omitempty" doc:"Those of hosts on which the undo was itself undone, so changes of the run are back"`
}

// Hold keeps a job from changing hosts after an undo or a lockout.
type Hold struct {
	ID      int64        `json:"id"`
	Project string       `json:"project"`
	Job     string       `json:"job"`
	Hosts   List[string] `json:"hosts"`
	Run     string       `json:"run_id" doc:"The run that was undone, or the first wave of the rollout"`
	Request int64        `json:"request_id,omitempty" doc:"The undo, or the rollout that failed a gate"`
	User    string       `json:"held_by,omitempty" doc:"A user, 'a rollout' after an automatic undo, or 'a failed gate'. Absent after a lockout"`
	Since   time.Time    `json:"held_at"`
}

// Release is the input of release-hold.
type Release struct {
	Hosts List[string] `json:"hosts,omitempty" minItems:"1" maxItems:"100000" doc:"Only these hosts; default: all of the hold"`
}

func runChangeOf(g *runindex.ChangeGroup) RunChange {
	return RunChange{
		Task: g.Task, Path: g.Path, Kind: string(g.Kind), Name: g.Name, Before: g.Before, After: g.After, Varied: g.Varied, Observed: g.Observed,
		Reversal: string(g.Reversal), Result: string(g.Status), Action: g.Did, Harmless: g.Harmless, Note: g.Note, Hosts: g.Hosts, Command: g.Command,
		Cause: string(g.Cause), Override: g.Override,
	}
}

func reversalOf(v model.Reversal) Reversal {
	return Reversal{v.Target, v.Run, map[bool]string{false: "undo", true: "lockout"}[v.Lockout], v.State, v.Check, v.Hosts, v.ChangesRemain, v.UnknownEffects, v.NotReached, v.Redone}
}

func (v *v2) undo() {
	submit(v, "POST /runs/{run}/undo", "undo-run", "Request an undo of a run or, with check, its preview", func(ctx context.Context, in *RunBody[Undo]) (*model.Request, error) {
		o := in.Body.options()
		o.Undo = &model.Undo{Run: in.Run, Credentials: in.Body.Credentials, Handlers: in.Body.Handlers, Purge: in.Body.Purge}
		o.Undo.SetTarget(in.Run)
		o.Undo.Exact = in.Body.Exact
		o.Undo.AllowMixed = in.Body.AllowMixed
		o.Undo.SkipHTTPCheck = in.Body.SkipHTTPCheck
		o.Undo.NoVerify = in.Body.NoVerify
		o.Undo.NoDrain = in.Body.NoDrain
		o.Undo.Override = in.Body.Override
		o.Undo.Keep = in.Body.Keep
		return v.Services.Requests.Undo(ctx, o, in.Body.Reason)
	})
	respond(v, op("GET /runs/{run}/changes", "list-run-changes", "List what a run changed, and what can be reversed"), v.runChanges)
	listInOrder(v, op("GET /runs/{run}/undo-items", "list-undo-items", "List what an undo did with each change"), func(ctx context.Context, in *RunPage) ([]RunChange, error) {
		var list []RunChange
		err := v.report(ctx, in.Run, func(r *record.Report) { list = each(runindex.UndoItems(r), runChangeOf) })
		return list, err
	})
	listInOrder(v, op("GET /runs/{run}/reversals", "list-run-reversals", "List the undo and lockout results that a run reports, and those of the run itself"), v.reversals)
	listByKey(v, op("GET /holds", "list-holds", "List the holds of jobs"), func(h Hold) int64 { return h.ID },
		func(ctx context.Context, in *struct {
			Paging
			OfJob
			Host string `query:"host"`
		},
		) ([]Hold, error) {
			list, err := v.Services.DB.Holds(ctx, "", "")
			list = slices.DeleteFunc(list, func(h model.Hold) bool {
				return !in.has(h.FullName()) || in.Host != "" && !slices.Contains(h.Hosts, in.Host)
			})
			return each(list, func(h model.Hold) Hold {
				return Hold{h.ID, h.Project, h.Job, h.Hosts, h.Run, h.Request, h.User, h.Since}
			}), err
		})
	act(v, op("POST /holds/{id}/release", "release-hold", "Release a hold"), func(ctx context.Context, in *IDBody[int64, Release]) error {
		return v.Services.Holds.Release(ctx, in.ID, in.Body.Hosts)
	})
}

func (v *v2) runChanges(ctx context.Context, in *struct {
	RunPage
	Host     string `query:"host"`
	Reversal string `query:"reversal" enum:"exact,counter-action,none"`
},
) (out RunChanges, err error) {
	c, err := v.History.ChangesOf(ctx, in.Run)
	if err != nil {
		return out, err
	}
	groups := slices.DeleteFunc(slices.Clone(c.On(in.Host)), func(g *runindex.ChangeGroup) bool { return differs(wire.Reversal(in.Reversal), g.Reversal) })
	out.Recorded, out.Incomplete = c.Tracked, c.Incomplete
	out.Page, err = pageInOrder(in.Paging, each(groups, runChangeOf))
	return out, err
}

func (v *v2) reversals(ctx context.Context, in *RunPage) ([]Reversal, error) {
	var own []model.Reversal
	if err := v.report(ctx, in.Run, func(r *record.Report) { own = runindex.ReversalsOf(r) }); err != nil {
		return nil, err
	}
	later, err := v.History.LaterReversals(ctx, in.Run)
	return each(append(own, later...), reversalOf), err
}
