package runscmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"volant/controller/cli"
	"volant/controller/engine/resume/journal"
	"volant/controller/report/record"
	"volant/internal/suggest"
)

// runReport is what is known of a run, for people and programs.
type runReport struct {
	Run        string             `json:"run"`
	State      string             `json:"state"`
	Outcome    record.State       `json:"outcome,omitempty"` // of runs on record
	Who        string             `json:"who,omitempty"`
	Machine    string             `json:"machine,omitempty"`
	Module     string             `json:"module,omitempty"` // of an ad-hoc command
	Pattern    string             `json:"pattern,omitempty"`
	Undoes     string             `json:"undoes,omitempty"`      // the run that this one undid
	UndoResult record.UndoState   `json:"undo_result,omitempty"` // see record.UndoResult
	Plan       string             `json:"plan,omitempty"`        // the run whose plan this one applied
	UndoneBy   []laterUndo        `json:"undone_by,omitempty"`   // only show has it
	Resumable  bool               `json:"resumable"`
	Error      string             `json:"error,omitempty"` // why nothing more is known
	Begun      *time.Time         `json:"begun,omitempty"`
	Ended      *time.Time         `json:"ended,omitempty"`
	Code       *int64             `json:"code,omitempty"`
	Playbooks  []string           `json:"playbooks,omitempty"`
	Directory  string             `json:"directory,omitempty"`
	Source     *record.Source     `json:"source,omitempty"`
	Behavior   string             `json:"core_behavior,omitempty"`
	Core       string             `json:"installed_core,omitempty"`
	Lock       string             `json:"lock,omitempty"`
	Inventory  []string           `json:"inventory,omitempty"`
	Limit      string             `json:"limit,omitempty"`
	Tags       []string           `json:"tags,omitempty"`
	Check      bool               `json:"check"`
	Tasks      int                `json:"tasks_done,omitempty"` // of one that can be resumed
	Hosts      []*journal.HostEnd `json:"hosts,omitempty"`
	Failures   []*journal.Failure `json:"failures,omitempty"`

	onlyPartlyChanged int // hosts with changes that their recap does not count

	reversedNothing bool // although UndoResult is partly_undone
}

// runsOptions are those of volant runs.
type runsOptions struct {
	cli.VerbosityOptions
	serverOptions
	Host     string `placeholder:"HOST" help:"Select only this host, or the runs that included it."`
	Group    string `placeholder:"GROUP" help:"Select only the hosts of this group, or the runs that included one."`
	Who      string `name:"user" aliases:"who" placeholder:"USER" help:"List only runs started by this user."`
	Playbook string `placeholder:"FILE" help:"List only runs of this playbook."`
	Failed   bool   `help:"List only runs that failed, had unreachable hosts or were interrupted. In a rerun, select only the failed and unreachable hosts."`
	Changed  bool   `help:"List only runs that made changes."`
	Since    string `placeholder:"TIME" help:"List only runs since this time: 2026-01-31, \"2026-01-31 14:00\", or an age such as 36h or 7d."`
	Until    string `placeholder:"TIME" help:"List only runs up to this time."`
	Most     int    `short:"n" name:"max-count" aliases:"most" placeholder:"N" help:"List at most N runs, newest first. Default: 20 in a table, otherwise all."`
	Grouped  bool   `help:"Print equal results once, with host ranges. On a terminal, show does this by default."`
	JSON     bool   `help:"Print JSON."`
	CSV      bool   `help:"Print CSV."`
	Format   string `default:"jsonl" enum:"jsonl,junit,runner,record" help:"The format: jsonl (like the volant.jsonl callback), junit, runner (like ansible-runner) or record (the stored format)."`

	Remove []string `sep:"none" placeholder:"RUN" help:"Delete this run, also without the action rm. Can be repeated."`
	Action string   `arg:"" optional:""`
	Names  []string `arg:"" optional:"" sep:"none"`
}

// runsActions implement the actions of Command.
var runsActions = map[string]func(context.Context, *cli.Session, *runsOptions) error{
	"list": listRecorded, "show": showRun, "changes": changesOfRun, "log": textOfRun, "follow": followRun, "diff": diffRuns,
	"host": hostRuns, "events": eventsOfRun, "rm": removeRuns, "export": exportRun, "import": importRuns,
}

// runsMain answers questions about runs on record.
func runsMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt runsOptions
	if err := cli.Parse(p, &opt, "List and inspect recorded runs.", args); err != nil {
		return err
	}
	command, words := p.App.Commands[p.Command], p.Arguments
	action, rest := command.Page.FindAction(words)
	guessed := action.Name == "" && len(words) == 1
	if len(opt.Remove) > 0 && (len(words) == 0 || action.Name == "rm") {
		words = slices.Concat([]string{"rm"}, rest, opt.Remove)
	} else if guessed {
		words = []string{"show", words[0]}
	}
	// This comes first, because SelectAction would report some of these options as ignored.
	action, _ = command.Page.FindAction(words)
	if err := opt.checkServerOptions(p, action.Name); err != nil {
		return err
	}
	name, names, err := p.SelectAction(words)
	if err != nil {
		return err
	}
	if opt.Grouped && opt.JSON {
		return cli.UsageError("--grouped cannot be used with --json")
	}
	if opt.needsServer(name) {
		return onServer(ctx, p, &opt, name, names)
	}
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	j.Printable(opt.JSON || name == "events" && opt.Format != "junit")
	opt.Names = names
	err = runsActions[name](ctx, j, &opt)
	if meant := suggest.Meant(opt.Action, command.ActionNames()); err != nil && guessed && opt.Action != "last" && meant != "" {
		return fmt.Errorf("unknown run or action %q%s", opt.Action, meant)
	}
	return err
}

func runReports(p *cli.Session) ([]*runReport, error) {
	key, err := p.Identity()
	if err != nil {
		return nil, err
	}
	runs, err := journal.List(p.JournalDir(), key)
	reports := []*runReport{} // an empty list in JSON
	for _, r := range runs {
		reports = append(reports, reportOf(p, r))
	}
	return reports, err
}

func reportOf(p *cli.Session, r *journal.Run) *runReport {
	out := &runReport{Run: r.Name, State: "broken off"}
	if r.Err != nil {
		out.State, out.Error = "unknown", r.Err.Error()
		return out
	}
	at := func(ns int64) *time.Time { t := time.Unix(0, ns); return &t }
	out.Begun, out.Playbooks, out.Directory = at(r.Header.Created), r.Header.Playbooks, r.Header.Dir
	// Only the options that distinguish runs are shown: variables may be secret.
	line := p.App.Commands["playbook"].Grammar.Glance(r.Header.Args)
	out.Inventory, out.Tags, out.Check = line.Values("--inventory"), line.Values("--tags"), len(line.Values("--check")) > 0
	out.Limit = line.Last("--limit")
	switch {
	case r.Running:
		out.State = "running"
	case r.End != nil && r.End.Interrupted:
		out.State = "interrupted"
	case r.End != nil:
		out.State = fmt.Sprintf("ended with code %d", r.End.Code)
	}
	if r.End != nil {
		out.Ended, out.Code, out.Hosts, out.Failures = at(r.End.Time), &r.End.Code, r.End.Hosts, r.End.Failures
	}
	if r.End == nil || r.End.Interrupted {
		out.Tasks, out.Resumable = r.Results, !r.Running && !r.Unconfirmed && !journal.OfJob(r.Name)
	}
	return out
}

// what returns the run's playbooks and its most important options.
func (r *runReport) what() string {
	text := strings.Join(r.Playbooks, ", ")
	if r.Module != "" {
		text = r.Pattern + " -m " + r.Module
	}
	if r.Undoes != "" {
		text = "undo " + r.Undoes
	}
	if r.Check {
		text += " --check"
	}
	if r.Limit != "" {
		text += " --limit " + r.Limit
	}
	if len(r.Tags) > 0 {
		text += " --tags " + strings.Join(r.Tags, ",")
	}
	return text
}

// ListRuns lists the runs that have a journal.
func ListRuns(p *cli.Session) error {
	reports, err := runReports(p)
	if err != nil {
		return err
	}
	return tableOfRuns(p, reports)
}

// tableOfRuns lists runs that can be resumed.
func tableOfRuns(p *cli.Session, reports []*runReport) error {
	if len(reports) == 0 {
		_, err := fmt.Fprintln(p.Stdout, "No runs found.")
		return err
	}
	t := tabwriter.NewWriter(p.Stdout, 0, 8, 2, ' ', 0)
	_, _ = fmt.Fprintln(t, "RUN\tSTARTED\tSTATE\tTASKS DONE\tPLAYBOOKS")
	for _, r := range reports {
		if r.Error != "" {
			_, _ = fmt.Fprintf(t, "%s\t\tcannot be read: %s\t\t\n", r.Run, r.Error)
			continue
		}
		tasks := ""
		if r.Resumable || r.State == "running" {
			tasks = fmt.Sprint(r.Tasks)
		}
		_, _ = fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\n", r.Run, LocalTime(r.Begun.UnixNano()), r.State, tasks, r.what())
	}
	return t.Flush()
}

// print shows one run.
func (r *runReport) print(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	_, _ = fmt.Fprintf(t, "run\t%s\nstate\t%s\n", r.Run, r.State)
	if r.Error != "" {
		_, _ = fmt.Fprintf(t, "error\t%s\n", r.Error)
		return t.Flush()
	}
	_, _ = fmt.Fprintf(t, "playbooks\t%s\ninventory\t%s\ndirectory\t%s\nstarted\t%s\n", r.what(), strings.Join(r.Inventory, ", "), r.Directory, LocalTime(r.Begun.UnixNano()))
	if r.Ended != nil {
		_, _ = fmt.Fprintf(t, "finished\t%s, after %s\n", LocalTime(r.Ended.UnixNano()), r.Ended.Sub(*r.Begun).Round(100*time.Millisecond))
	}
	if r.Resumable {
		_, _ = fmt.Fprintf(t, "resume with\tvolant playbook --resume %s\n", r.Run)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if len(r.Hosts) > 0 {
		_, _ = fmt.Fprintln(t, "\nHOST\tOK\tCHANGED\tUNREACHABLE\tFAILED\tSKIPPED\tRESCUED\tIGNORED")
		for _, h := range r.Hosts {
			_, _ = fmt.Fprintf(t, "%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\n", h.Name, h.OK, h.Changed, h.Unreachable, h.Failed, h.Skipped, h.Rescued, h.Ignored)
		}
	}
	if len(r.Failures) > 0 {
		_, _ = fmt.Fprintln(t, "\nFAILED ON\tTASK\tLOCATION")
		for _, f := range r.Failures {
			_, _ = fmt.Fprintf(t, "%s\t%s\t%s\n", f.Host, f.Task, f.Path)
		}
	}
	return t.Flush()
}
