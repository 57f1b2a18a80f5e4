package ui

import (
	"cmp"
	"fmt"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
	"volant/controller/server/status/updates"
)

// statusLabel is how pages show a status. The template "status" renders it.
type statusLabel struct {
	Class string // selects color and shape
	Word  string
}

var hostLabels = map[model.HostStatus]statusLabel{
	model.HostInSync:      {"ok", "In sync"},
	model.HostDrifted:     {"changed", "Drifted"},
	model.HostPending:     {"waits", "Pending changes"},
	model.HostFailed:      {"failed", "Failed"},
	model.HostUnreachable: {"lost", "Unreachable"},
	model.HostNew:         {"waits", "New"},
	model.HostUnknown:     {"none", "Unknown"},
}

var runLabels = map[record.State]statusLabel{
	record.StateRunning:         {"going", "Running"},
	record.StateOK:              {"ok", "Succeeded"},
	record.StateChanged:         {"applied", "Changed"},
	record.StateSomeUnreachable: {"lost", "Unreachable"},
	record.StateUnreachable:     {"lost", "Unreachable"},
	record.StateSomeFailed:      {"failed", "Failed"},
	record.StateFailed:          {"failed", "Failed"},
	record.StateNoHosts:         {"failed", "No hosts matched"},
	record.StateInterrupted:     {"none", "Interrupted"},
	record.StateCancelled:       {"none", "Canceled"},
	record.StateNotEvaluated:    {"none", "Not evaluated"},
	runindex.StateIncomplete:    {"none", "Incomplete"},
	runindex.StateNotRun:        {"none", "Not run"},
}

var deliveryLabels = map[model.DeliveryState]statusLabel{
	model.DeliveryQueued:  {"waits", "Queued"},
	model.DeliverySending: {"going", "Sending"},
	model.DeliverySent:    {"ok", "Sent"},
	model.DeliveryFailed:  {"failed", "Failed"},
	model.DeliveryUnknown: {"lost", "Unconfirmed"},
	model.DeliveryDropped: {"failed", "Dropped"},
}

var pipelineLabels = map[model.PipelineState]statusLabel{
	model.PipelineRunning:          {"going", "Running"},
	model.PipelineAwaitingApproval: {"waits", "Awaiting approval"},
	model.PipelinePaused:           {"waits", "Paused"},
	model.PipelineHalted:           {"failed", "Halted"},
	model.PipelineUndoing:          {"going", "Undoing"},
	model.PipelineSucceeded:        {"ok", "Succeeded"},
	model.PipelineFailed:           {"failed", "Failed"},
	model.PipelineCanceled:         {"none", "Canceled"},
	model.PipelineUndone:           {"changed", "Undone"},
	model.PipelineRolledBack:       {"failed", "Rolled back"},
	model.PipelinePartlyUndone:     {"failed", "Partly undone"},
}

var substatusLabels = map[model.PipelineSubstatus]statusLabel{
	model.PipelineHostsLeftOut: {"changed", "Hosts left out"},
	model.PipelineRollingBack:  {"going", "Rolling back"},
	model.PipelineNotUndone:    {"failed", "Not undone"},
	model.PipelineUndoReversed: {"failed", "Undo reversed"},
}

func pipelineLabel(s model.PipelineState, substatus model.PipelineSubstatus) statusLabel {
	return cmp.Or(substatusLabels[substatus], pipelineLabels[s], statusLabel{"none", string(s)})
}

var stageLabels = map[model.StageState]statusLabel{
	model.StageNotStarted: {"none", "Not started"},
	model.StageRunning:    {"going", "Running"},
	model.StageBaking:     {"waits", "Baking"},
	model.StageSucceeded:  {"ok", "Succeeded"},
	model.StageFailed:     {"failed", "Failed"},
	model.StageCanceled:   {"none", "Canceled"},
}

var verdictLabels = map[model.Verdict]statusLabel{
	model.GatePassed: {"ok", "Passed"}, model.GateFailed: {"failed", "Failed"}, model.GateInconclusive: {"lost", "Inconclusive"},
	model.GateWaiting: {"waits", "Waiting"}, model.GateUnchecked: {"none", "Unchecked"},
}

var updateLabels = map[updates.Status]statusLabel{
	updates.Security: {"failed", "Security updates"},
	updates.Updates:  {"changed", "Updates"},
	updates.Reboot:   {"waits", "Reboot required"},
	updates.Services: {"waits", "Outdated services"},
	updates.Unknown:  {"none", "Unknown"},
	updates.UpToDate: {"ok", "Up to date"},
}

// statusOf returns the label of a host status, run, request, server, notification, pipeline, stage or gate.
func statusOf(v any) (statusLabel, error) {
	switch v := v.(type) {
	case model.HostStatus:
		return hostStatus(v), nil
	case model.Run:
		return listedRunLabel(&v), nil
	case *model.Run:
		return listedRunLabel(v), nil
	case model.DeliveryState:
		return cmp.Or(deliveryLabels[v], statusLabel{"none", string(v)}), nil
	case model.Server:
		return serverLabel(v), nil
	case *model.Request:
		return requestStatus(v), nil
	case *model.Pipeline:
		return pipelineLabel(v.State, v.Substatus()), nil
	case model.PipelineState:
		return pipelineLabel(v, ""), nil
	case *model.Stage:
		if v.Kind == model.StageApproval && v.State == model.StageRunning {
			return pipelineLabels[model.PipelineAwaitingApproval], nil
		}
		if isResumed := v.State == model.StageNotStarted && len(v.Attempts) > 0; isResumed {
			return statusLabel{"none", "Not yet repeated"}, nil
		}
		if n := len(v.Attempts); v.ShownState() == model.StageSucceeded && n > 0 && len(v.Attempts[n-1].Failed) > 0 {
			return statusLabel{"changed", "Failures tolerated"}, nil
		}
		return stageLabels[v.ShownState()], nil
	case updates.Status:
		return updateLabels[v], nil
	case model.Verdict:
		return verdictLabels[v], nil
	}
	return statusLabel{}, fmt.Errorf("a value of type %T has no status", v)
}

func hostStatus(s model.HostStatus) statusLabel {
	return cmp.Or(hostLabels[s], hostLabels[model.HostUnknown])
}

var noTaskLabel = statusLabel{"failed", "No task ran"}

// runLabel returns the label of a run. check is whether it ran in check mode.
func runLabel(s record.State, check bool) statusLabel {
	if s == record.StateChanged && check {
		return statusLabel{"planned", "Would change"}
	}
	return cmp.Or(runLabels[s], statusLabel{"none", string(s)})
}

// listedRunLabel is runLabel, except that an undo that is only incomplete has not failed.
func listedRunLabel(r *model.Run) statusLabel {
	if r.UndoResult != "" {
		return changeLabel(r.UndoResult, r.Check)
	}
	if r.RanNoTask() {
		return noTaskLabel
	}
	if r.MatchedNoHosts() {
		return runLabels[record.StateNoHosts]
	}
	return runLabel(r.State, r.Check)
}

// outcomeLabel returns the label of one host's result in a task (a byte) or a run (a record.State).
// For a *model.Run, it is the host that its query named.
func outcomeLabel(result any, check bool) statusLabel {
	if run, ok := result.(*model.Run); ok {
		result = run.Host
		if run.HostStopped {
			result = runindex.StateIncomplete
		}
	}
	if letter, ok := result.(byte); ok {
		result = record.Word(letter)
	}
	switch s := fmt.Sprint(result); s {
	case record.Word(record.OK):
		return statusLabel{"ok", "OK"}
	case record.Word(record.Skipped):
		return statusLabel{"none", "Skipped"}
	case record.Word(record.Ignored):
		return statusLabel{"ignored", "Failed, ignored"}
	default:
		return runLabel(record.State(s), check)
	}
}

func requestStatus(q *model.Request) statusLabel {
	switch {
	case q.State.Pending() && q.Options.PlanRequest != 0 && q.NeedsPlan():
		return statusLabel{"going", "Planning"}
	case q.Pipeline != "":
		return pipelineLabel(q.Pipeline, q.PipelineSubstatus)
	case q.State == model.RequestAwaitingApproval:
		return statusLabel{"waits", "Awaiting approval"}
	case q.State == model.RequestQueued:
		return statusLabel{"waits", "Queued"}
	case q.State == model.RequestRunning:
		return runLabels[record.StateRunning]
	case q.Cause == model.CauseUpgradesKept:
		return pipelineLabels[model.PipelineFailed]
	case q.HasEmptyPlan():
		return statusLabel{"ok", "No changes"}
	case q.State == model.RequestFinished:
		return statusLabel{"none", "Finished"}
	case q.Cause == model.CauseRejected, q.Cause == model.CauseNotAdmitted:
		return statusLabel{"none", "Rejected"}
	case q.Cause == model.CauseHeld:
		return statusLabel{"none", "Skipped"}
	case q.State == model.RequestCanceled:
		return runLabels[record.StateCancelled]
	}
	return statusLabel{"failed", "Error"}
}

func serverLabel(s model.Server) statusLabel {
	switch s.State {
	case "up":
		return statusLabel{"ok", "Up"}
	case "down":
		return statusLabel{"lost", "Down"}
	default:
		return statusLabel{"none", capitalized(s.State)}
	}
}
