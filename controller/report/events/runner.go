package events

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"volant/internal/py/value"
)

// Runner writes the events of a run as ansible-runner keeps them in job_events, one line
// of JSON each. Events of a task come when the task is done on all hosts.
type Runner struct {
	w     io.Writer
	ident string // of the run
	now   func() time.Time

	text   bytes.Buffer // what the terminal shows for the event
	screen *Default
	lines  int // shown so far

	counter      int
	book, bookID string
	play         *Play
	playID       string
	plays        int
	task         *Task
	started      map[string]bool // hosts that the task began on
	waiting      []Event
}

// NewRunner returns the callback. ident names the run, opt is how the terminal shows it.
func NewRunner(w io.Writer, ident string, now func() time.Time, opt DefaultOptions) *Runner {
	r := &Runner{w: w, ident: ident, now: now, play: &Play{}}
	d := NewDisplay(&r.text, &r.text, nil)
	d.Color = true
	r.screen = NewDefault(d, opt)
	return r
}

// id returns a deterministic name in the form of a UUID.
func (r *Runner) id(of ...any) string {
	sum := sha256.Sum256([]byte(r.ident + "\x00" + fmt.Sprint(of...)))
	h := hex.EncodeToString(sum[:16])
	return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:]
}

// Event implements Callback.
func (r *Runner) Event(e Event) {
	switch e := e.(type) {
	case HostStart, Item, Result, Retry, FileDiff, AsyncPoll, AsyncOK, AsyncFailed, Notify:
		r.waiting = append(r.waiting, e)
		return
	case Message:
		r.Flush()
		NewScreen(r.screen.d).Event(e)
		kind := map[MessageKind]string{WarningMessage: "warning", DeprecationMessage: "deprecated", ErrorMessage: "error"}[e.Kind]
		data := value.DictOf(kind, true)
		if kind == "" {
			kind, data = "verbose", value.DictOf("verbose", true, "verbosity", int64(e.Level))
		}
		r.write(kind, "", r.bookID, data)
		return
	}
	r.Flush()
	r.screen.Event(e)
	switch e := e.(type) {
	case PlaybookStart:
		r.book, r.bookID, r.play, r.playID, r.task = filepath.Base(e.Path), r.id("playbook", e.Path), &Play{}, "", nil
		r.write("playbook_on_start", r.bookID, "", nil)
	case PlayStart:
		r.plays++
		r.play, r.playID, r.task = e.Play, r.id("play", r.plays), nil
		r.write("playbook_on_play_start", r.playID, r.bookID, value.DictOf("name", e.Play.Name, "pattern", e.Play.Pattern))
	case NoHostsMatched:
		r.write("playbook_on_no_hosts_matched", "", r.playID, nil)
	case NoHostsRemaining:
		r.write("playbook_on_no_hosts_remaining", "", r.playID, nil)
	case TaskStart:
		r.task, r.started = e.Task, map[string]bool{}
		r.write("playbook_on_task_start", r.taskID(), r.playID, value.DictOf("name", strings.TrimSpace(e.Task.Name), "is_conditional", e.Task.Handler))
	case Include:
		r.write("playbook_on_include", "", r.taskID(), value.DictOf("included_file", e.File))
	case StatsReady:
		r.task, r.play = nil, &Play{}
		r.write("playbook_on_stats", "", r.bookID, r.stats(e.Stats))
	default:
		r.text.Reset()
	}
}

func (r *Runner) taskID() string { return r.id("task", r.plays, r.task.ID) }

func (r *Runner) stats(s *Stats) *value.Dict {
	out := value.NewDict(9)
	put := func(name string, count func(*Counts) int) {
		d := value.NewDict(0)
		for _, h := range s.Hosts() {
			if n := count(s.Host(h)); n != 0 {
				d.Set(h, int64(n))
			}
		}
		out.Set(name, d)
	}
	put("changed", func(c *Counts) int { return c.Changed })
	put("dark", func(c *Counts) int { return c.Unreachable })
	put("failures", func(c *Counts) int { return c.Failed })
	put("ignored", func(c *Counts) int { return c.Ignored })
	put("ok", func(c *Counts) int { return c.OK })
	put("processed", func(*Counts) int { return 1 })
	put("rescued", func(c *Counts) int { return c.Rescued })
	put("skipped", func(c *Counts) int { return c.Skipped })
	run, _ := s.Custom().Lookup("_run").(*value.Dict)
	if run == nil {
		run = value.NewDict(0)
	}
	out.Set("artifact_data", run)
	return out
}

// Flush writes the events of the task: first that it began on each host.
func (r *Runner) Flush() {
	list := r.waiting
	r.waiting = nil
	for _, e := range list {
		if host := hostOf(e); host != "" && r.task != nil && !r.started[host] {
			r.started[host] = true
			r.write("runner_on_start", "", r.taskID(), value.DictOf("host", host))
		}
	}
	for _, e := range list {
		if r.task == nil {
			r.task, r.started = &Task{}, map[string]bool{}
		}
		r.screen.Event(e)
		r.onHost(e)
	}
}

func hostOf(e Event) string {
	switch e := e.(type) {
	case HostStart:
		return e.Host
	case Item:
		return e.Host
	case Result:
		return e.Host
	case Retry:
		return e.Host
	}
	return ""
}

// onHost writes what happened on a host.
func (r *Runner) onHost(e Event) {
	one := func(event, host string, t *Task, o *Outcome, more ...any) {
		d := value.DictOf("host", host)
		if event != "runner_on_skipped" {
			res := Shown(t, o)
			if o.Err != nil {
				res.Set("exception", "(traceback unavailable)")
			}
			d.Set("res", res)
		}
		d.Update(value.DictOf(more...))
		r.write(event, "", r.taskID(), d)
	}
	switch e := e.(type) {
	case Item:
		event := map[Status]string{Failed: "runner_item_on_failed", Unreachable: "runner_item_on_failed", Skipped: "runner_item_on_skipped"}[e.Status]
		if event == "" {
			event = "runner_item_on_ok"
		}
		one(event, e.Host, e.Task, e.Outcome)
	case Retry:
		one("runner_retry", e.Host, e.Task, e.Outcome)
	case AsyncPoll:
		one("runner_on_async_poll", e.Host, r.task, e.Outcome)
	case AsyncOK:
		one("runner_on_async_ok", e.Host, r.task, e.Outcome)
	case AsyncFailed:
		one("runner_on_async_failed", e.Host, r.task, e.Outcome)
	case FileDiff:
		r.write("runner_on_file_diff", "", r.taskID(), value.DictOf("host", e.Host, "diff", e.Value.Lookup("diff")))
	case Notify:
		r.write("playbook_on_notify", "", r.taskID(), value.DictOf("host", e.Host, "handler", e.Handler))
	case Result:
		event := map[Status]string{Failed: "runner_on_failed", Unreachable: "runner_on_unreachable", Skipped: "runner_on_skipped"}[e.Status]
		if event == "" {
			event = "runner_on_ok"
		}
		const layout = "2006-01-02T15:04:05.000000+00:00"
		end := r.now().UTC()
		more := []any{"remote_addr", e.Host, "start", end.Add(-e.Timing.Total).Format(layout), "end", end.Format(layout), "duration", e.Timing.Total.Seconds(), "event_loop", nil}
		if e.Status == Failed {
			var ignored any // null where nothing says so
			if e.IgnoreErrors {
				ignored = true
			}
			more = append(more, "ignore_errors", ignored)
		}
		one(event, e.Host, e.Task, e.Outcome, more...)
	}
}

// write writes an event with what the terminal showed for it. own is its ID if other events refer to
// it.
func (r *Runner) write(event, own, parent string, data *value.Dict) {
	r.counter++
	if own == "" {
		own = r.id("event", r.counter)
	}
	all := value.DictOf("playbook", r.book, "playbook_uuid", r.bookID)
	if r.playID != "" && event != "playbook_on_stats" {
		all.Update(value.DictOf("play", r.play.Name, "play_uuid", r.playID, "play_pattern", r.play.Pattern))
	}
	if t := r.task; t != nil {
		resolved := t.Action
		if !strings.Contains(resolved, ".") {
			resolved = "ansible.builtin." + resolved
		}
		all.Update(value.DictOf("task", strings.TrimSpace(t.Name), "task_uuid", r.taskID(), "task_action", t.Action, "resolved_action", resolved, "task_args", "", "task_path", t.Path))
	}
	if data != nil {
		all.Update(data)
	}
	all.Set("uuid", own)
	text := strings.TrimRight(r.text.String(), "\n")
	count := strings.Count(r.text.String(), "\n")
	r.text.Reset()
	line := value.DictOf("uuid", own, "counter", int64(r.counter), "stdout", strings.ReplaceAll(text, "\n", "\r\n"), "start_line", int64(r.lines), "end_line", int64(r.lines+count),
		"runner_ident", r.ident, "event", event, "event_data", all, "created", r.now().UTC().Format("2006-01-02T15:04:05.000000+00:00"))
	if parent != "" {
		line.Set("parent_uuid", parent)
	}
	r.lines += count
	_, _ = io.WriteString(r.w, strings.ToValidUTF8(Dump(line, -1, false), "?")+"\n") // a reader that went away must not stop a run
}
