package notify

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"volant/controller/record"
	"volant/controller/server/runner"
	"volant/controller/server/settings"
)

// Notice is what is told. Templates of webhooks have its fields.
type Notice struct {
	Title   string    `json:"title"` // a line
	Text    string    `json:"text"`  // what happened, in lines; "" for none
	Job     string    `json:"job,omitempty"`
	Outcome string    `json:"outcome"`          // see settings.Outcomes
	Before  string    `json:"before,omitempty"` // the outcome that was told last
	Check   bool      `json:"check"`            // it was a run in check mode
	Run     string    `json:"run,omitempty"`    // its name
	URL     string    `json:"url"`              // of its page
	Who     string    `json:"who,omitempty"`    // started it
	Ended   time.Time `json:"ended,omitzero"`   // the run
	Hosts   []string  `json:"hosts,omitempty"`  // with something wrong, a few
	Number  int       `json:"number_of_hosts"`  // with something wrong
	Target  string    `json:"-"`                // where it goes
	// Done are the mail recipients that a retry leaves out: they have it, or were rejected permanently.
	Done []string `json:"recipients_done,omitempty"`
}

// over is a request whose run has ended, or that had none.
type over struct {
	id                  int64
	project, job        string
	limited, checked    bool
	who, state          string
	run, runState, text string
	ended               int64
	// hosts; of those that check mode would change, only the drifted ones
	failed, unreachable, drifted int
}

// judged is how many requests are looked at in a time.
const judged = 100

// judge makes notices of what became of requests.
func (n *Notifier) judge(ctx context.Context) error {
	for {
		list, err := n.ended(ctx)
		if err != nil {
			return err
		}
		list = slices.DeleteFunc(list, n.leaveToOthers)
		for _, o := range list {
			if err := n.tell(ctx, o); err != nil && !errors.Is(err, errTaken) {
				return err
			}
		}
		if len(list) < judged {
			return nil
		}
	}
}

// ended are requests that were not looked at since they ended.
func (n *Notifier) ended(ctx context.Context) (list []*over, err error) {
	rows, err := n.DB.Read().QueryContext(ctx, `SELECT q.id, q.project, q.job, q.options, q.who, q.state, q.run, q.error, coalesce(r.state, ''), coalesce(r.ended, 0), coalesce(r.failed, 0), coalesce(r.unreachable, 0),
		(SELECT count(*) FROM host_jobs h WHERE h.job = r.job AND h.run = r.id AND h.state = 'drifted')
		FROM requests q LEFT JOIN runs r ON r.id = q.run WHERE NOT q.judged AND q.state IN ('over', 'broken') AND coalesce(r.state, '') <> 'running' ORDER BY q.begun, q.id LIMIT $1`, judged)
	if err != nil {
		return nil, fmt.Errorf("reading what became of runs: %w", err)
	}
	for rows.Next() {
		var o over
		var options string
		if err := rows.Scan(&o.id, &o.project, &o.job, &options, &o.who, &o.state, &o.run, &o.text, &o.runState, &o.ended, &o.failed, &o.unreachable, &o.drifted); err != nil {
			return nil, errors.Join(fmt.Errorf("reading what became of runs: %w", err), rows.Close())
		}
		var chosen struct {
			Limit string
			Check bool
		}
		if err := json.Unmarshal([]byte(options), &chosen); err != nil {
			return nil, errors.Join(fmt.Errorf("reading what became of runs: %w", err), rows.Close())
		}
		o.limited, o.checked = chosen.Limit != "", chosen.Check
		list = append(list, &o)
	}
	if err := errors.Join(rows.Err(), rows.Close()); err != nil {
		return nil, fmt.Errorf("reading what became of runs: %w", err)
	}
	return list, nil
}

// outcome is that of a job, "" for a run that tells nothing about it: one on some of its
// hosts, one that somebody cancelled, or one that did not begin for the person who asked.
func (o *over) outcome() string {
	if o.limited {
		return ""
	}
	if strings.HasPrefix(o.text, runner.ServerLost) {
		return string(record.StateInterrupted)
	}
	if o.state == "broken" {
		if runner.ByItself(o.who) {
			return "failed"
		}
		return ""
	}
	switch state := record.State(o.runState); {
	case (state == record.StateInterrupted || state == record.StateCancelled) && o.text != "":
		if strings.HasPrefix(o.text, runner.EndedByServer) {
			return "failed"
		}
		return "" // somebody cancelled it
	case o.failed > 0 && o.checked:
		return "unknown"
	case o.failed == 0 && o.unreachable > 0:
		return "unreachable"
	case state == record.StateFailed || state == record.StateSomeFailed:
		return "failed"
	case state == record.StateChanged && o.checked:
		if o.drifted == 0 { // the project changed, and was not rolled out yet
			return ""
		}
		return "drifted"
	case state == record.StateOK, state == record.StateChanged, state == record.StateNoHosts, state == record.StateInterrupted:
		return string(state)
	}
	return ""
}

// next says whether a target is told of an outcome, and which one it knows then. last is
// the one that it was told last, "" for none.
func next(on []string, last, outcome string) (tell bool, knows string) {
	if len(on) == 0 {
		on = settings.DefaultOutcomes
	}
	if outcome == "changed" && !slices.Contains(on, outcome) {
		outcome = "ok"
	}
	if last == "" {
		last = "ok"
	}
	switch {
	case outcome == "" || outcome == last:
		return false, last
	case slices.Contains(on, outcome):
		return true, outcome
	case outcome == "ok": // so that it is told of the next fault
		return false, outcome
	}
	return false, last
}

// tell makes the notices about a request, together with the note that they were made.
func (n *Notifier) tell(ctx context.Context, o *over) error {
	outcome := o.outcome()
	if outcome != "" && outcome != "ok" && o.run != "" {
		quiet, err := n.History.Quiet(ctx, o.run, n.Now())
		if err != nil {
			return err
		}
		if quiet {
			outcome = ""
		}
	}
	job := o.project + "/" + o.job
	type news struct {
		target, last, knows string
		notice              *Notice // nil: it is not told
	}
	var list []news
	about := map[string]*Notice{}
	for _, target := range n.Wants(o.project, o.job) {
		to, ok := n.Settings.Notify[target]
		if !ok || outcome == "" {
			continue
		}
		var last string
		err := n.DB.Read().QueryRowContext(ctx, "SELECT outcome FROM told WHERE job = $1 AND checked = $2 AND target = $3", job, o.checked, target).Scan(&last)
		if err != nil && !errors.Is(err, sql.ErrNoRows) {
			return fmt.Errorf("reading what was told: %w", err)
		}
		tell, knows := next(to.On, last, outcome)
		it := news{target: target, last: last, knows: knows}
		if tell {
			if about[knows] == nil {
				about[knows] = n.about(ctx, o, knows)
			}
			notice := *about[knows]
			notice.Before, notice.Outcome = cmp.Or(last, "ok"), knows
			it.notice = &notice
		}
		list = append(list, it)
	}
	return n.DB.Write(ctx, func(tx *sql.Tx) error {
		if err := changeOne(ctx, tx, "UPDATE requests SET judged = true WHERE id = $1 AND NOT judged", o.id); err != nil {
			return err
		}
		for _, it := range list {
			if it.knows != it.last {
				if _, err := tx.ExecContext(ctx, "INSERT INTO told (job, checked, target, outcome) VALUES ($1, $2, $3, $4) ON CONFLICT (job, checked, target) DO UPDATE SET outcome = excluded.outcome",
					job, o.checked, it.target, it.knows); err != nil {
					return fmt.Errorf("noting what is told: %w", err)
				}
			}
			if it.notice != nil {
				if err := n.add(ctx, tx, it.target, it.notice); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// titles say what became of a job.
var titles = map[string]string{
	"ok": "%s works again", "changed": "%s has changed hosts", "drifted": "%s: hosts have drifted", "unreachable": "%s did not reach some hosts", "failed": "%s failed",
	"interrupted": "%s was interrupted", "no hosts": "%s has no hosts", "unknown": "%s: check mode could not judge some hosts",
}

// Bounds of a notice: it says where to look, not everything.
const (
	toldFindings = 5
	toldHosts    = 10
	toldMessage  = 300
)

// about describes a run.
func (n *Notifier) about(ctx context.Context, o *over, outcome string) *Notice {
	job := o.project + "/" + o.job
	out := &Notice{Title: fmt.Sprintf(titles[outcome], job), Job: job, Check: o.checked, Run: o.run, Who: o.who, URL: n.Address + "/runs/" + url.PathEscape(o.run), Text: line(o.text)}
	if o.run == "" {
		out.URL = fmt.Sprintf("%s/requests/%d", n.Address, o.id)
		return out
	}
	if o.ended > 0 {
		out.Ended = time.UnixMilli(o.ended)
	}
	if outcome == "ok" {
		return out
	}
	r, err := n.History.Report(ctx, o.run)
	if err != nil { // the page says more
		n.Log.Warn("A notice has no details, since the record cannot be read", "run", o.run, "error", err)
		return out
	}
	findings := r.Wrong
	if outcome == "drifted" || outcome == "changed" {
		findings = r.Changed
	}
	var lines []string
	if o.text != "" {
		lines = append(lines, line(o.text))
	}
	if r.End != nil && r.End.Error != "" {
		lines = append(lines, line(r.End.Error))
	}
	for i, f := range findings {
		for _, h := range f.Hosts {
			if h = record.Cell(h); !slices.Contains(out.Hosts, h) {
				out.Hosts = append(out.Hosts, h)
			}
		}
		if i < toldFindings {
			text := fmt.Sprintf("%s on %s", line(f.Task), some(f.Hosts))
			if m := line(record.Headline(f.Message)); m != "" {
				text += ": " + m
			}
			lines = append(lines, text)
		}
	}
	if more := len(findings) - toldFindings; more > 0 {
		lines = append(lines, fmt.Sprintf("and %d others", more))
	}
	out.Number, out.Text = len(out.Hosts), strings.Join(lines, "\n")
	out.Hosts = out.Hosts[:min(len(out.Hosts), toldHosts)]
	return out
}

// line is the first line of a text of a host, as one that is safe to show.
func line(s string) string {
	s, _, _ = strings.Cut(strings.TrimSpace(s), "\n")
	if len(s) > toldMessage {
		s = strings.ToValidUTF8(s[:toldMessage], "") + "..."
	}
	return record.Cell(s)
}

func some(hosts []string) string {
	const most = 4
	var names []string
	for _, h := range hosts[:min(len(hosts), most)] {
		names = append(names, line(h))
	}
	if more := len(hosts) - most; more > 0 {
		return fmt.Sprintf("%s and %d others", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}
