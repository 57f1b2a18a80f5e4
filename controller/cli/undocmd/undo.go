package undocmd

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"volant/controller/change/undo"
	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/project/inventory"
	"volant/controller/report/meter"
	"volant/controller/report/record/recording"
	"volant/internal/jobenv"
	"volant/internal/py/argparse"
	"volant/wire"
)

// undoOptions are those of volant undo.
type undoOptions struct {
	Limit              *string  `short:"l" help:"Undo only the hosts that match this pattern or @FILE."`
	Check              bool     `short:"C" help:"Preview the undo without making changes."`
	Diff               bool     `short:"D" help:"Show the differences in restored files."`
	Yes                bool     `short:"y" help:"Do not ask for confirmation in a terminal."`
	Override           bool     `help:"Undo hosts that would be left alone. What it overwrites is saved first."`
	Keep               []string `sep:"none" placeholder:"PATH" help:"Leave this file, directory, package, unit or account as it is. Can be repeated."`
	Exact              bool     `help:"Leave mixed hosts alone: the effects of a command would stay, or a used port may close."`
	AllowMixed         []string `sep:"none" placeholder:"HOST" help:"With --exact: undo this host even if it is mixed. Can be repeated."`
	RestoreCredentials bool     `help:"Also restore the passwords and SSH keys that the run revoked."`
	RunHandlers        bool     `help:"Also repeat the run's handlers that are commands."`
	Purge              bool     `help:"Also delete the configuration files and data of the packages that are removed."`
	SkipHTTPCheck      bool     `name:"skip-http-check" help:"Do not check web sites for server errors."`
	Directory          string   `placeholder:"DIR" help:"Directory of the project, instead of the recorded one."`
	Forks              *int     `short:"f" help:"Number of hosts to process in parallel."`
	MetricsFile        string   `help:"Write the metrics of the undo to this file in Prometheus text format."`
	On                 *string  `placeholder:"URL" help:"Have this server undo one of its runs."`
	Reason             string   `placeholder:"TEXT" help:"With --on: reason for the undo, recorded in the audit log."`
	healthOptions
	hostOptions
	Run string `arg:"" help:"The run: an ID, a prefix of one, or last."`

	again *repetition // nil on a server, whose pages have the commands
}

// meteredOptions are the options that name the metrics file and label its series.
var meteredOptions = argparse.Parser{Options: []argparse.Option{
	{Names: []string{"--metrics-file"}, Kind: argparse.Value}, {Names: []string{"--check"}, Kind: argparse.Flag}, cli.InventoryOption, cli.LimitOption,
}}

// observer records and measures the undo.
type observer struct {
	recording *recording.Recording
	meter     *meter.Meter // nil on a server, which has its own metrics
}

// Configured implements cli.Observer.
func (o *observer) Configured(p *run.Project) {
	o.meter.Configure(p.Surroundings, p.Config)
	p.Metrics = o.meter.Controller()
	o.recording.Watch(p)
	o.recording.Open(p)
}

// End implements cli.Observer.
func (o *observer) End(p *cli.Process, code int, err error) {
	if err := o.meter.End(p.Environment(), code, p); err != nil {
		p.Warn("Cannot write the metrics of this run: " + err.Error())
	}
	if e, ok := errors.AsType[*cli.Exit](err); ok {
		err = e.Err
	}
	if warning := o.recording.End(p.Environment(), code, err); warning != "" {
		p.Warn(warning)
	}
}

func undoMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt undoOptions
	if err := cli.Parse(p, &opt, "Reverse the changes of a recorded run.", args); err != nil {
		return err
	}
	var err error
	if opt.Keep, err = undo.CleanKept(opt.Keep); err != nil {
		return cli.UsageError("--keep: %s", err)
	}
	switch {
	case opt.Forks != nil && *opt.Forks < 1:
		return cli.UsageError("--forks must be at least 1")
	case len(opt.AllowMixed) > 0 && !opt.Exact:
		return cli.UsageError("--allow-mixed requires --exact")
	case opt.NoVerify && opt.Verify != "":
		return cli.UsageError("--no-verify cannot be used with --verify")
	case opt.NoDrain && opt.Drain+opt.Undrain != "":
		return cli.UsageError("--no-drain cannot be used with --drain or --undrain")
	case opt.On != nil:
		return undoOnServer(ctx, p, &opt)
	case opt.Reason != "":
		return cli.UsageError("--reason requires --on")
	}
	o := &observer{}
	onServer := recording.ServerRequest(p.Environment()) != 0
	if onServer { // which expects a record whatever happens, and has checked out the project here
		o.recording, p.Observer = recording.New(p.Environment(), undo.Command, args, true), o
		opt.Directory = cmp.Or(opt.Directory, p.Dir)
	}
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	file, _ := p.Getenv(jobenv.UndoRecord)
	if file != "" && strings.HasSuffix(opt.Run, wire.RevertSuffix) {
		file += wire.RevertSuffix
	}
	plan, err := undo.Find(records(j), cmp.Or(file, opt.Run))
	if err != nil {
		return err
	}
	call := &undoCall{opt: &opt, plan: plan, observer: o, onServer: onServer}
	if !onServer {
		call.notes = choiceNotes(j, &opt, plan)
	}
	if err := call.noteDrained(j); err != nil {
		return err
	}
	if !plan.HasWork() && !onServer {
		j.Printable(opt.JSON)
		defer call.sayNotes(j)
		return nothingToUndo(j, plan, &opt)
	}
	opt.resolveLimit(j)
	opt.resolvePlaybooks(j)
	if opt.MetricsFile != "" {
		opt.MetricsFile = j.Absolute(opt.MetricsFile)
	}
	if opt.Directory != "" {
		opt.Directory = j.Absolute(opt.Directory)
	}
	missing, err := enter(j, plan, opt.Directory, &opt.hostOptions, &call.given)
	if err != nil {
		return err
	}
	if !onServer {
		opt.again = opt.repetition(stableName(opt.Run, plan))
		opt.again.reachWith(call.given)
	}
	if forks := recordedOptions(p.App, plan.Summary).forks; opt.Forks == nil && forks > 0 {
		opt.Forks = &forks
	}
	call.asks = !onServer && opt.asks(p)
	if !onServer && !call.asks {
		call.observe(p)
	}
	if j, err = cli.Configure(p, opt.Verbose); err != nil {
		return err
	}
	j.Printable(opt.JSON)
	failed, err := call.run(ctx, j)
	if failed && ctx.Err() == nil {
		warnMissing(j, plan.ID, missing)
	}
	return err
}

// stableName returns a name of a run that still holds after its undo, as "last" does not.
func stableName(given string, plan *undo.Plan) string {
	if strings.ContainsRune(given, filepath.Separator) {
		return given
	}
	return plan.ID
}

// resolveLimit makes the files of the limit independent of the working directory.
func (o *undoOptions) resolveLimit(j *cli.Session) {
	if o.Limit == nil || !strings.Contains(*o.Limit, "@") {
		return
	}
	patterns := inventory.SplitPatterns(*o.Limit)
	for i, pattern := range patterns {
		if mark, file, ok := strings.Cut(pattern, "@"); ok && (mark == "" || mark == "&") && !filepath.IsAbs(file) {
			patterns[i] = mark + "@" + j.Absolute(file)
		}
	}
	o.Limit = new(strings.Join(patterns, ","))
}

// recorded is the command line with the inherited options, so that the undo can itself be undone.
func (o *undoOptions) recorded(id string) []string {
	var args []string
	for name, on := range map[string]bool{"--check": o.Check, "--diff": o.Diff, "--restore-credentials": o.RestoreCredentials, "--run-handlers": o.RunHandlers, "--purge": o.Purge, "--override": o.Override, "--exact": o.Exact, "--skip-http-check": o.SkipHTTPCheck} {
		if on {
			args = append(args, name)
		}
	}
	if o.Limit != nil {
		args = append(args, "--limit="+*o.Limit)
	}
	if o.Forks != nil {
		args = append(args, "--forks="+strconv.Itoa(*o.Forks))
	}
	for _, host := range o.AllowMixed {
		args = append(args, "--allow-mixed="+host)
	}
	for _, name := range o.Keep {
		args = append(args, "--keep="+name)
	}
	slices.Sort(args)
	return slices.Concat([]string{id}, args, o.playbookArgs(), o.args())
}
