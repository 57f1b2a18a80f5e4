package task

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"volant/actions"
	"volant/controller/events"
	"volant/controller/fleet"
	"volant/internal/shorten"
	"volant/internal/stopwatch"
	"volant/wire"
)

// Bounds of what a host reports about its time.
const (
	maxSpentName   = 64
	maxSpentReason = 200
	maxSpentCalls  = 1 << 20
)

// hidden stands for a name or reason in a task with no_log.
const hidden = "(no_log)"

// spent divides the time of a sub-task for --profile. What remains of wall is network time.
func (h *managedHost) spent(t *wire.Task, ans *fleet.Answer, ev *events.SubTask, wall time.Duration) []stopwatch.Item {
	var items []stopwatch.Item
	add := func(kind stopwatch.Kind, name, reason string, calls, took int64) {
		if took > 0 {
			key := stopwatch.Key{Kind: kind, Name: clip(name, maxSpentName), Reason: clip(reason, maxSpentReason)}
			items = append(items, stopwatch.Item{Key: key, Calls: min(max(calls, 0), maxSpentCalls), Time: time.Duration(took)})
		}
	}
	if ans == nil || ans.Outcome == nil {
		add(stopwatch.Connect, "unreachable", "", 1, int64(ev.Connect))
		return items
	}
	path, newWorker, _ := strings.Cut(ans.Path, " (new worker: ")
	way, reason, _ := strings.Cut(path, " (")
	reason = strings.TrimSuffix(reason, ")")
	mask := h.runner.opt.Masker.ForAll().MaskField
	if reason = mask(reason); h.keywords.noLog && strings.HasPrefix(reason, "handed back") { // it may quote an argument
		reason = "handed back: " + hidden
	}
	if b := t.Become; b != nil {
		add(stopwatch.Become, cmp.Or(b.Method, "sudo"), h.whyNewWorker(b, strings.TrimSuffix(newWorker, ")")), 1, ans.Timings.Queue)
	}
	module := actions.Short(ev.Module)
	for _, s := range ans.Spent {
		kind := stopwatch.Kind(s.Kind)
		switch {
		case !kind.OnHost(), kind == stopwatch.Module && way == "python":
			kind, s.Name, s.Reason = stopwatch.Agent, "", ""
		case kind == stopwatch.Module && module == "setup":
			kind, s.Name = stopwatch.Facts, module
		case kind == stopwatch.Module:
			s.Name = module
		case kind == stopwatch.PythonModule:
			s.Name, s.Reason = module, cmp.Or(reason, s.Reason)
		case kind == stopwatch.HostPython && s.Name != "interpreter check":
			s.Name, s.Reason = mask(s.Name), reason
		case kind == stopwatch.Program && h.keywords.noLog:
			s.Name = hidden
		default: // before it is clipped
			s.Name = mask(s.Name)
		}
		add(kind, s.Name, s.Reason, s.Calls, s.Time)
	}
	left := wall - ev.Connect
	left -= stopwatch.Fit(items, left)
	var f *wire.Fault
	if t.Become != nil && errors.As(ev.Err, &f) && slices.Contains([]wire.FaultCode{wire.FaultBecome, wire.FaultPassword, wire.FaultSilent}, f.Code) {
		add(stopwatch.Become, cmp.Or(t.Become.Method, "sudo")+" (failed)", "", 1, int64(left))
		left = 0
	}
	switch {
	case h.target != nil && h.target.Local: // there is no network
		add(stopwatch.Agent, "", "", 0, int64(ev.Connect+left))
	case ans.Installed:
		add(stopwatch.Install, "", "", 1, int64(ev.Connect))
	case ev.ReadAhead:
		add(stopwatch.ReadAhead, "", "", 1, int64(ev.Connect+left))
	default:
		add(stopwatch.Connect, "", "", 0, int64(ev.Connect))
	}
	return items
}

// whyNewWorker explains why a become worker had to start, where that is known.
func (h *managedHost) whyNewWorker(b *wire.Become, reported string) string {
	switch {
	case h.runner.noFastPaths:
		return "fast paths are off"
	case reported == "" && b.Password != "" && cmp.Or(b.User, "root") == "root":
		return stopwatch.RootPassword
	}
	return reported
}

func clip(s string, n int) string { return strings.Clone(shorten.Text(s, n, "")) }
