package task

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"volant/actions"
	"volant/controller/link/fleet"
	"volant/controller/report/events"
	"volant/internal/route"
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
	add := func(key stopwatch.Key, calls, took int64) {
		if took > 0 {
			key.Name, key.Reason = clip(key.Name, maxSpentName), clip(key.Reason, maxSpentReason)
			items = append(items, stopwatch.Item{Key: key, Calls: min(max(calls, 0), maxSpentCalls), Time: time.Duration(took)})
		}
	}
	if ans == nil || ans.Outcome == nil {
		add(stopwatch.Key{Kind: stopwatch.Connect, Name: "unreachable"}, 1, int64(ev.Connect))
		return items
	}
	path, mask := route.Parse(ans.Path), h.runner.opt.Masker.ForAll().MaskField
	path.Why = mask(path.Why)
	if h.keywords.noLog && path.Detour == route.HandedBack {
		path.Why = hidden
	}
	if b := t.Become; b != nil {
		add(stopwatch.Key{Kind: stopwatch.Become, Name: cmp.Or(b.Method, "sudo"), Reason: h.whyNewWorker(b, path.NewWorker)}, 1, ans.Timings.Queue)
	}
	module := actions.Short(ev.Module)
	for _, s := range ans.Spent {
		kind, detour := stopwatch.Kind(s.Kind), route.None
		switch {
		case !kind.OnHost(), kind == stopwatch.Module && path.Way == route.Python:
			kind, s.Name, s.Reason = stopwatch.Agent, "", ""
		case kind == stopwatch.Module && module == "setup":
			kind, s.Name = stopwatch.Facts, module
		case kind == stopwatch.Module:
			s.Name = module
		case kind == stopwatch.PythonModule:
			s.Name = module
			if path.Detour != route.None {
				detour, s.Reason = path.Detour, path.Why
			}
		case kind == stopwatch.HostPython && s.Name != stopwatch.InterpreterCheck:
			s.Name, detour, s.Reason = mask(s.Name), path.Detour, path.Why
		case kind == stopwatch.Program && h.keywords.noLog:
			s.Name = hidden
		default: // before it is clipped
			s.Name = mask(s.Name)
		}
		add(stopwatch.Key{Kind: kind, Name: s.Name, Reason: s.Reason, Detour: detour}, s.Calls, s.Time)
	}
	left := wall - ev.Connect
	left -= stopwatch.Fit(items, left)
	var f *wire.Fault
	if t.Become != nil && errors.As(ev.Err, &f) && slices.Contains([]wire.FaultCode{wire.FaultBecome, wire.FaultPassword, wire.FaultSilent}, f.Code) {
		add(stopwatch.Key{Kind: stopwatch.Become, Name: cmp.Or(t.Become.Method, "sudo") + " (failed)"}, 1, int64(left))
		left = 0
	}
	switch {
	case h.target != nil && h.target.Local: // there is no network
		add(stopwatch.Key{Kind: stopwatch.Agent}, 0, int64(ev.Connect+left))
	case ans.Installed:
		add(stopwatch.Key{Kind: stopwatch.Install}, 1, int64(ev.Connect))
	case ev.ReadAhead:
		add(stopwatch.Key{Kind: stopwatch.ReadAhead}, 1, int64(ev.Connect+left))
	default:
		add(stopwatch.Key{Kind: stopwatch.Connect}, 0, int64(ev.Connect))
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
