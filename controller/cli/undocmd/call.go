package undocmd

import (
	"cmp"
	"context"
	"os"
	"strings"

	"volant/controller/change"
	"volant/controller/change/undo"
	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/report/meter"
	"volant/controller/report/record/recording"
	"volant/internal/jobenv"
	"volant/wire"
)

// codeNotUndone is the exit code of a run with failed hosts.
const codeNotUndone = 2

// undoCall is an undo that this process carries out.
type undoCall struct {
	opt      *undoOptions
	given    hostOptions // those of the command line
	plan     *undo.Plan
	notes    []string // see choiceNotes
	observer *observer
	onServer bool
	asks     bool // the record and the metrics begin after a confirmation
}

// observe begins the record and the metrics of an undo that no server has started.
func (c *undoCall) observe(p *cli.Process) {
	o, args := c.observer, c.opt.recorded(c.plan.ID)
	o.recording, p.Observer = recording.New(p.Environment(), undo.Command, args, true), o
	o.meter = meter.New(undo.Command)
	o.meter.Look(&meteredOptions, append(c.opt.recorded(c.plan.ID), "--metrics-file="+c.opt.MetricsFile))
}

func (c *undoCall) sayNotes(j *cli.Session) {
	for _, note := range c.notes {
		say(j, c.opt, "%s", note)
	}
}

// introduce says which run is undone.
func (c *undoCall) introduce(j *cli.Session) {
	plan := c.plan
	if plan.HasWork() {
		say(j, c.opt, "%s run %s: %s.", verb(c.opt.Check || c.asks), plan.ID, describe(plan.Summary))
	}
	if c.asks {
		sayOrigin(j, c.opt, plan.Summary)
	}
	c.sayNotes(j)
	if plan.Incomplete != "" {
		j.Display.Note("The record of run %s is incomplete: %s. The undo uses the data on the hosts, but cannot list what the last commands did outside the tracked directories.", plan.ID, plan.Incomplete)
	}
}

// run undoes the run and shows the results. failed says that a missing secret may be the cause of err.
func (c *undoCall) run(ctx context.Context, j *cli.Session) (failed bool, err error) {
	opt, plan := c.opt, c.plan
	if err := c.observer.recording.Report(j.Project, ""); err != nil {
		return false, err
	}
	c.introduce(j)
	r, err := gather(ctx, j, &opt.hostOptions, plan.PlaybookDir())
	if err != nil {
		return true, err
	}
	r.Check, r.Diff = opt.Check, opt.Diff
	if opt.Limit != nil {
		r.Limit = *opt.Limit
	}
	if opt.Forks != nil {
		r.Forks = *opt.Forks
	}
	r.Health = opt.playbooks(plan)
	prepared, err := prepareHealth(ctx, j, r, plan)
	if err != nil {
		return false, err
	}
	if prepared != nil {
		defer prepared.Close()
	}
	keys, err := plan.Keys(j.Project) // before the tracker creates an identity
	if err != nil {
		return false, err
	}
	how := &undo.Options{
		Request: r, Keys: keys, Given: cli.Login(c.given.ConnectOptions, c.given.BecomeOptions),
		Credentials: opt.RestoreCredentials, Handlers: opt.RunHandlers, Purge: opt.Purge, Override: opt.Override, Keep: opt.Keep,
		Exact: opt.Exact, AllowMixed: opt.AllowMixed, SkipHTTPCheck: opt.SkipHTTPCheck, Health: prepared,
	}
	_, how.SharesKeep = j.Getenv(jobenv.PartOfUndo)
	if err := c.noteDepartures(j, how); err != nil {
		return false, err
	}
	if how.SaveLimit, err = change.SaveLimit(j.Config); err != nil {
		return false, err
	}
	if !c.onServer && !j.Config.Bool("VOLANT_RECORD") {
		how.SaveLimit = -1
	}

	if c.asks {
		if failed, err := confirm(ctx, j, opt, plan, *how); err != nil {
			return failed, err
		}
		how.Exact = opt.Exact
		how.AllowMixed = opt.AllowMixed

		c.observe(j.Process)
		c.observer.Configured(j.Project)
		if err := c.observer.recording.Report(j.Project, ""); err != nil {
			return false, err
		}
	}
	return c.carryOut(ctx, j, how)
}

// noteDepartures tells the undo which hosts may count as departed. Hosts that another inventory
// than the run's lacks do not: it may be the wrong one.
func (c *undoCall) noteDepartures(j *cli.Session, how *undo.Options) error {
	if !c.onServer {
		recorded := recordedOptions(j.App, c.plan.Summary).Inventory
		how.OwnInventory = len(c.given.Inventory) == 0 && len(c.opt.Inventory) == len(recorded) && c.opt.Directory == ""
		return nil
	}

	how.OwnInventory = true
	file, _ := j.Getenv(jobenv.DepartedHosts)
	if file == "" {
		return nil
	}
	text, err := os.ReadFile(file) //nolint:gosec // the server has passed it
	how.Departed = strings.Split(string(text), "\n")
	return err
}

// carryOut is the recorded part of run.
func (c *undoCall) carryOut(ctx context.Context, j *cli.Session, how *undo.Options) (failed bool, err error) {
	plan, rec, r := c.plan, c.observer.recording, &how.Request
	if r.Changes, err = rec.Changes(j.Project); err != nil {
		return false, err
	}
	r.Task = &run.Task{Module: wire.UndoModule, Pattern: plan.ID, Dir: plan.PlaybookDir()}
	rec.Hosts(j.Project, nil, r, "default")
	// The run's secrets may be in files that everybody can read, and this process does not know them.
	how.RecordDiffs = plan.Hosts != nil && (plan.Variables == "" || plan.Variables == recording.Variables(j.Project)) && plan.Command != undo.Command &&
		len(j.Vault.Secrets()) == 0 && !recordedOptions(j.App, plan.Summary).hasVault()
	how.Listen = rec.Listen
	report, err := undo.Run(ctx, j.Project, plan, how)
	if len(report.Hosts) == 0 {
		if err != nil {
			return false, err
		}
		return false, nothingToUndo(j, plan, c.opt)
	}
	code := 0
	if report.Summary != nil {
		rec.Ended(report.Stats)
		code = report.Code
	}
	for _, h := range report.Hosts {
		// A host that is only missing from an inventory file may still have the changes.
		mayKeepChanges := h.Departed() && !c.onServer
		if h.Incomplete() || mayKeepChanges {
			code = cmp.Or(code, codeNotUndone)
		}
	}
	result := outcome{run: plan.ID, hosts: report.Hosts, asked: c.asks}
	if r.Changes != nil {
		result.own = r.Changes.Recorder().ID()
	}
	if !c.onServer { // whose state directory may have the records of other projects
		result.later = laterRuns(records(j), plan.ID, report.Hosts)
		result.reverseWith(c.opt.unrecorded())
	}
	if err := show(j, c.opt, result); err != nil {
		return false, err
	}
	if err == nil && code != 0 {
		err = &cli.Exit{Code: code}
	}
	return anyFailed(report.Hosts), err
}
