package clientcmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"volant/controller/cli"
	"volant/controller/server/model"
	"volant/internal/hostrange"
	"volant/internal/manual"
	"volant/internal/timespan"
)

// FindingsCommand is volant findings.
var FindingsCommand = &cli.Command{
	Run: findingsMain,
	Page: manual.Page{
		Summary: "list and handle the failures and drift of a server's hosts",
		Text:    []string{"A finding is a failure or a difference, with the hosts on which it is the same. Its ID in the list stands for the hosts shown there, so an action is refused if they have changed. " + tokenText},
		Actions: []manual.Action{
			{Name: "list", Aliases: []string{""}, Options: "on json job group host status silenced", Summary: "list findings, the most severe first (the default)"},
			{Name: "show", Args: "ID", Options: "on json", Summary: "show the error or diff of a finding, and what remediate would run"},
			{Name: "remediate", Args: "ID", Options: "on json host check shown extra-vars ignore-windows reason", Summary: "request the finding's job on its hosts", Text: "Drifted hosts get the revision that was last applied to them, and new or pending ones the present revision. The whole job runs; preview it with --check. Hosts with different revisions need separate calls with --host. Prints the request, and does not wait for it."},
			{Name: "acknowledge", Args: "ID", Options: "on json host reason", Summary: "show others that you handle a finding"},
			{Name: "silence", Args: "ID", Options: "on json host reason for", Summary: "suppress the alerts of a finding for a time", Text: "Requires --for and --reason."},
			{Name: "unmark", Args: "ID", Options: "on json", Summary: "end an acknowledgment or a silence", Text: "ID is that of the finding, or the number in the column MARK of the list."},
		},
		Environment: cli.ConfigEnvironment, Exit: cli.PlainExit,
		Examples: []manual.Item{
			{Term: "volant findings --status drifted", Text: "list the drift"},
			{Term: "volant findings silence 3fa9c2d17b40e865-5be1a07c --for 2d --reason 'disk on order'", Text: "silence a finding for two days"},
		},
		See: []string{"volant hosts", "volant status"},
	},
	Common: map[string][]string{"": {"--job", "--host", "--status", "--json"}},
}

type finding struct {
	Dormant                        bool
	ID, Status, Job, Task, Message string

	ExactID   string `json:"exact_id"`
	Varied    bool
	Run       string `json:"run_id"`
	Since     time.Time
	Hosts     []string
	Mark      mark
	Remedies  []remedy
	ChangedBy []struct {
		User, Command string
		Guess         bool
	} `json:"changed_by"`
}

// remedy is a run that the action remediate requests for some hosts of a finding.
type remedy struct {
	Hosts   []string
	Repeats string `json:"repeats_run_id"`
	Refusal string
	Preview preview
}

func (r *remedy) addTo(d *details) {
	what := "the present revision"
	if r.Repeats != "" {
		what = "the revision of run " + r.Repeats
	}
	if commit := r.Preview.Content.Commit; commit != "" {
		what += ", commit " + model.ShortCommit(commit)
	}
	d.add("Remedy", someHosts(r.Hosts)+": "+cmp.Or(r.Refusal, what))
	r.Preview.addTo(d)
	if r.Preview.Shown != "" {
		d.add("Shown", r.Preview.Shown)
		d.add("Note", "With --shown and this token, remediate runs nothing if the remedy has changed.")
	}
}

// cause returns the task and its error in one line. It leaves out a diff.
func (f finding) cause() string {
	hasDiff := f.Status == "drifted" || f.Status == "pending_changes"
	if hasDiff || f.Message == "" || f.Task == "" {
		return cmp.Or(f.Task, errorLine(f.Message))
	}
	return f.Task + ": " + errorLine(f.Message)
}

// markText also names the hosts that the mark does not cover, since remediation continues there.
func (f finding) markText() string {
	if f.Dormant {
		return f.Mark.String() + " (no finding now)"
	}
	if others := without(f.Hosts, f.Mark.Hosts); f.Mark.ID != 0 && len(others) > 0 {
		return f.Mark.String() + ", except on " + someHosts(others)
	}
	return f.Mark.String()
}

// mark is an acknowledgment or a silence. The zero value is neither.
type mark struct {
	ID      int64
	Reason  string
	Hosts   []string
	By      string    `json:"created_by"`
	Expires time.Time `json:"expires_at"`
}

func (m mark) String() string {
	switch {
	case m.ID == 0:
		return ""
	case m.Expires.IsZero():
		return fmt.Sprintf("%d: acknowledged by %s", m.ID, m.By)
	}
	return fmt.Sprintf("%d: silenced by %s until %s", m.ID, m.By, localTime(m.Expires))
}

func findingsMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt struct {
		actionOptions
		hostSelection
		reasonOption
		RequestOptions
		Group    *string `placeholder:"GROUP" help:"List only the findings of this inventory group."`
		Status   *string `placeholder:"STATUS" help:"List only findings with this status, such as failed or drifted."`
		Silenced bool    `help:"List the silenced findings instead of the open ones."`
		For      string  `placeholder:"DURATION" help:"The length of the silence, such as 90m or 2d."`
		Check    bool    `short:"C" help:"Run in check mode."`
		Shown    *string `placeholder:"TOKEN" help:"Run nothing unless the run is the remedy for which volant findings show printed this token."`
	}
	r, err := opt.start(p, &opt, args)
	if err != nil {
		return err
	}
	path := "findings/" + url.PathEscape(opt.Name)
	in := input{Reason: opt.Reason, Hosts: opt.Host, Check: opt.Check}
	showMark := func(m mark) error { return r.printLines("Mark " + m.String() + ", on " + someHosts(m.Hosts) + ".") }
	switch opt.Action {
	case "show":
		return printResult(ctx, r, http.MethodGet, path, nil, r.showFinding)
	case "remediate":
		in.Shown = opt.Shown
		if opt.Shown != nil && *opt.Shown == "" { // as from an unset variable
			return cli.UsageError("--shown is empty")
		}
		if err := opt.addTo(ctx, r, path, &in); err != nil {
			return err
		}
		return r.submit(ctx, path+"/remediate", in)
	case "acknowledge":
		return printResult(ctx, r, http.MethodPost, path+"/acknowledge", in, showMark)
	case "silence":
		length, valid := timespan.Parse(opt.For)
		if !valid || opt.Reason == "" {
			return cli.UsageError("a silence requires --reason and a positive --for, such as --for 90m or --for 2d")
		}
		in.Expires = time.Now().Add(length)
		return printResult(ctx, r, http.MethodPost, path+"/silence", in, showMark)
	case "unmark":
		number, err := r.markNumber(ctx, opt.Name)
		if err != nil {
			return err
		}
		return r.act(ctx, http.MethodDelete, fmt.Sprintf("marks/%d", number), nil, fmt.Sprintf("Mark %d has ended.", number))
	}

	query, err := opt.query(filters{"group": opt.Group, "status": opt.Status, "silenced": new(strconv.FormatBool(opt.Silenced))})
	if err != nil {
		return err
	}
	if !opt.Silenced && !r.json {
		r.noteSilenced(ctx, query)
	}
	return listAll(ctx, r, "findings", query, "ID\tSTATUS\tJOB\tTASK\tHOSTS\tMARK", func(f finding) []string {
		return []string{cmp.Or(f.ExactID, f.ID), label(f.Status), cmp.Or(f.Job, "-"), cmp.Or(f.Task, "-"), someHosts(f.Hosts), cmp.Or(f.markText(), "-")}
	})
}

// markNumber returns the number of the mark that an argument names, by itself or by its finding.
func (r *remote) markNumber(ctx context.Context, id string) (int64, error) {
	const shortestFindingID = 16 // hexadecimal digits, which may all be decimal ones
	if number, err := strconv.ParseInt(id, 10, 64); err == nil && len(id) < shortestFindingID {
		return number, nil
	}

	var f finding
	if err := r.Get(ctx, "findings/"+url.PathEscape(id), &f); err != nil {
		return 0, err
	}
	// With other hosts, the finding may have the mark of another user.
	sameHosts := id == f.ID || id == f.ExactID
	if !sameHosts || f.Mark.ID == 0 {
		return 0, cli.UsageError("found no mark for this ID; specify the number in the column MARK of volant findings, or of volant findings --silenced")
	}
	return f.Mark.ID, nil
}

// noteSilenced says if the query leaves out silenced findings, whose hosts are still not in sync.
func (r *remote) noteSilenced(ctx context.Context, query url.Values) {
	query = maps.Clone(query)
	query.Set("silenced", "true")
	if items, _, err := r.List(ctx, "findings", query, 1); err == nil && len(items) > 0 {
		fmt.Fprintln(r.Stderr, "Some findings are silenced. Use --silenced to list them.")
	}
}

func (r *remote) showFinding(f finding) error {
	var d details
	d.add("Status", label(f.Status))
	d.add("Job", f.Job)
	d.add("Task", f.Task)
	d.add("Hosts", hostrange.Join(f.Hosts))
	d.add("Since", localTime(f.Since))
	d.add("Run", f.Run)
	for _, c := range f.ChangedBy {
		heading := "Changed by"
		if c.Guess {
			heading = "Possibly changed by"
		}
		d.add(heading, strings.TrimSpace(c.User+" "+c.Command))
	}
	d.add("Mark", f.markText())
	d.add("Reason", f.Mark.Reason)
	for _, remedy := range f.Remedies {
		remedy.addTo(&d)
	}
	if f.Varied {
		d.add("Note", "This is the diff of one host. It differs on others.")
	}
	if err := d.write(r.Stdout); err != nil {
		return err
	}
	var lines []string
	for line := range strings.Lines(f.Message) {
		lines = append(lines, "  | "+strings.TrimSuffix(line, "\n"))
	}
	return r.printLines(lines...)
}
