package api

import (
	"cmp"
	"maps"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/status/runindex"
)

// enum is the schema of a string that is one of a map's values.
func enum[K comparable, V ~string](names map[K]V, more ...V) *huma.Schema {
	values := slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(more, maps.Values(names)))))
	s := &huma.Schema{Type: huma.TypeString, Enum: each(values, func(v V) any { return string(v) })}
	s.PrecomputeMessages()
	return s
}

// keysOf returns the keys that have a value.
func keysOf[K, V comparable](names map[K]V, value V) (keys []K) {
	for k, v := range names {
		if v == value {
			keys = append(keys, k)
		}
	}
	return keys
}

// HostStatus is the status of a host.
type HostStatus string

var hostStatuses = map[model.HostStatus]HostStatus{
	model.HostInSync: "in_sync", model.HostDrifted: "drifted", model.HostPending: "pending_changes", model.HostFailed: "failed",
	model.HostUnreachable: "unreachable", model.HostNew: "new", model.HostUnknown: "unknown",
}

// Schema implements huma.SchemaProvider.
func (HostStatus) Schema(huma.Registry) *huma.Schema { return enum(hostStatuses) }

// stored returns "" for the empty status.
func (s HostStatus) stored() model.HostStatus { return append(keysOf(hostStatuses, s), "")[0] }

// RunStatus is the status of a run.
type RunStatus string

const (
	runChanged     RunStatus = "changed"
	runWouldChange RunStatus = "would_change"
)

var runStatuses = map[record.State]RunStatus{
	record.StateRunning: "running", record.StateOK: "succeeded", record.StateChanged: runChanged,
	record.StateSomeUnreachable: "failed", record.StateSomeFailed: "failed", record.StateFailed: "failed",
	record.StateNoHosts: "error", record.StateInterrupted: "interrupted", record.StateCancelled: "canceled",
}

// Schema implements huma.SchemaProvider.
func (RunStatus) Schema(huma.Registry) *huma.Schema { return enum(runStatuses, runWouldChange) }

func runStatusOf(s record.State, check bool) RunStatus {
	if s == record.StateChanged && check {
		return runWouldChange
	}
	return runStatuses[s]
}

// Outcome is the result of a task or a run on a host.
type Outcome string

// outcomes has the words of record.Word and the states of hosts and findings.
var outcomes = map[record.State]Outcome{
	"ok": "ok", "changed": "changed", "skipped": "skipped", "failed": "failed", "failed, ignored": "ignored", "unreachable": "unreachable",
	record.StateNotEvaluated: "not_evaluated", runindex.StateIncomplete: "incomplete", runindex.StateNotRun: "not_run",
}

// Schema implements huma.SchemaProvider.
func (Outcome) Schema(huma.Registry) *huma.Schema { return enum(outcomes) }

func outcomeOf(letter byte) Outcome { return outcomes[record.State(record.Word(letter))] }

// RequestStatus is the status of a request.
type RequestStatus string

var requestStatuses = map[model.RequestState]RequestStatus{
	model.RequestAwaitingApproval: "awaiting_approval", model.RequestQueued: "queued", model.RequestRunning: "running",
	model.RequestFinished: "finished", model.RequestCanceled: "canceled", model.RequestFailed: "error",
}

// canceledStatuses has the causes of a canceled request that are statuses of their own.
var canceledStatuses = map[model.Cause]RequestStatus{model.CauseRejected: "rejected", model.CauseExpired: "expired"}

// failedStatuses has the same for a pipeline or a rollback that did not succeed.
var failedStatuses = map[model.Cause]RequestStatus{
	model.CausePipelineFailed: "failed", model.CauseUpgradesKept: "failed", model.CauseUndone: "undone",
}

// Schema implements huma.SchemaProvider.
func (RequestStatus) Schema(huma.Registry) *huma.Schema {
	return enum(requestStatuses, slices.AppendSeq(slices.Collect(maps.Values(canceledStatuses)), maps.Values(failedStatuses))...)
}

func requestStatusOf(q *model.Request) RequestStatus {
	return cmp.Or(canceledStatuses[q.Cause], failedStatuses[q.Cause], requestStatuses[q.State])
}

// selects reports whether a filter by this status includes a request.
func (s RequestStatus) selects(q *model.Request) bool {
	if s == requestStatuses[model.RequestAwaitingApproval] {
		return q.AwaitsApproval()
	}
	return !differs(s, requestStatusOf(q))
}

// DeliveryStatus is the status of a notification.
type DeliveryStatus string

var deliveryStatuses = map[model.DeliveryState]DeliveryStatus{
	model.DeliveryQueued: "queued", model.DeliverySending: "sending", model.DeliverySent: "sent", model.DeliveryFailed: "failed",
	model.DeliveryUnknown: "unknown", model.DeliveryDropped: "dropped",
}

// Schema implements huma.SchemaProvider.
func (DeliveryStatus) Schema(huma.Registry) *huma.Schema { return enum(deliveryStatuses) }

// seconds converts the milliseconds of a record.
func seconds(milliseconds int64) float64 { return float64(milliseconds) / 1000 }
