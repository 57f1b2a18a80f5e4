package playbookcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/report/callbacks"
	"volant/controller/report/events"
	"volant/controller/report/grouped"
	"volant/controller/report/meter"
	"volant/controller/report/meter/profile"
	"volant/controller/report/record"
	"volant/controller/report/record/recording"
	"volant/internal/stopwatch"
)

// tracker measures and records a command that runs tasks. Either part may be nil.
type tracker struct {
	meter     *meter.Meter
	recording *recording.Recording
	report    func()         // prints the profile; nil without one
	summary   func(code int) // prints the summary; nil without one
	started   time.Time
}

// track starts to measure the command of a process.
func track(p *cli.Process) *tracker {
	t := &tracker{meter: meter.New(p.Command), started: time.Now()}
	p.Observer = t
	return t
}

// parsed takes note of a command line after parse has accepted or refused it.
func (t *tracker) parsed(p *cli.Process, args []string) {
	t.meter.Look(p.Grammar, args)
	if p.LongOptions == nil { // it was refused, or has no options
		args = record.RefusedArguments(args)
	}
	if !p.Gave("--on") { // else the server keeps the record
		t.recording = recording.New(p.Environment(), p.Command, args, t.meter.Runs())
	}
}

// Configured implements cli.Observer.
func (t *tracker) Configured(p *run.Project) {
	t.meter.Configure(p.Surroundings, p.Config)
	p.Metrics = t.meter.Controller()
	t.recording.Watch(p)
	t.recording.Open(p)
}

// End implements cli.Observer.
func (t *tracker) End(p *cli.Process, code int, err error) {
	if err := t.meter.End(p.Environment(), code, p); err != nil {
		p.Warn("Cannot write the metrics of this run: " + err.Error())
	}
	if e, ok := errors.AsType[*cli.Exit](err); ok {
		err = e.Err
	}
	if warning := t.recording.End(p.Environment(), code, err); warning != "" {
		p.Warn(warning)
	}
	if t.report != nil {
		t.report()
	}
	if t.summary != nil {
		t.summary(code)
	}
}

// runner runs the tasks of a command.
type runner struct {
	*cli.Session
	tracker   *tracker
	meter     *meter.Meter
	recording *recording.Recording
	python    *callbacks.Python
	profile   *profile.Profile // nil without --profile
	applying  *application     // nil unless the command is apply
	grouped   bool             // the callback for standard output is volant.grouped
}

// runner loads the configuration.
func (t *tracker) runner(p *cli.Process, verbose int) (*runner, error) {
	j, err := cli.Configure(p, verbose)
	return &runner{Session: j, tracker: t, meter: t.meter, recording: t.recording}, err
}

// addCallbacks adds the configured callbacks to a bus. Prompts then wait for those in Python.
func (p *runner) addCallbacks(ctx context.Context, bus *events.Bus, stdout string, opt *callbacks.PlaybookRun) error {
	p.grouped = stdout == grouped.Name
	err := p.Callbacks().Add(ctx, bus, stdout, opt, p.python)
	if running := p.python.Running; running != nil && p.Prompt != nil {
		p.Prompt.Before = running.Settle
	}
	return err
}

// startProfile begins to measure for --profile, if that is given. The run must use the returned context.
func (p *runner) startProfile(ctx context.Context, form profileForm) context.Context {
	if p.profile = profile.New(string(form)); p.profile != nil {
		ctx, p.Watch = p.profile.Start(ctx)
		set := func(name string) bool {
			return !slices.Contains([]string{"", "0", "no", "auto"}, p.Config.String(name))
		}
		p.profile.Settings = profile.Settings{
			NoFastPaths: !p.Config.Bool("VOLANT_FAST_PATHS"), NoNativeModules: !p.Config.Bool("VOLANT_NATIVE_MODULES"), NoReadAhead: !p.Config.Bool("VOLANT_READ_AHEAD"),
			KeepBecome: set("VOLANT_KEEP_BECOME"), KeepConnections: set("VOLANT_KEEP_CONNECTIONS"),
		}
	}
	return ctx
}

// finish runs what was prepared, with the listeners that every run has, and makes an
// exit code of how it ended.
func (p *runner) finish(log *run.Journal, do func(more func(*events.Bus)) (*run.Summary, error)) error {
	pr := p.profile
	if pr != nil {
		p.tracker.report = func() { pr.Report(p.Stderr) }
		defer p.Watch.Begin(stopwatch.Finish, "closing") // it lasts until the report
	}
	p.meter.Try(p.Display.Note)
	var tally *grouped.Tally
	endOutput := func() {}
	s, err := do(func(bus *events.Bus) {
		bus.Add(p.meter)
		p.recording.Listen(bus)
		if pr != nil {
			bus.Add(events.MaskedData(p.Masker, pr))
		}
		if tally = p.newTally(); tally != nil {
			bus.Add(tally)
		}
		endOutput = p.beginOutput(bus)
	})
	endOutput()
	if s != nil && tally != nil {
		p.summarize(tally, s.Stats, err)
	}
	if s != nil {
		if f := cli.FileOf(p.Stderr); f != nil && s.Resumable && cli.IsTerminal(f) {
			fmt.Fprintf(f, "\nTo resume: volant playbook --resume %s\n", log.Name())
		}
		p.meter.Recap(s.Stats)
		p.recording.Ended(s.Stats)
	}
	if status, ok := p.python.Exited(); ok {
		return &cli.Exit{Code: status}
	}
	switch {
	case errors.Is(err, run.ErrQuit):
		return &cli.Exit{Code: run.CodeInterrupted}
	case err != nil:
		return err
	case s.Code != 0:
		return &cli.Exit{Code: s.Code}
	}
	return nil
}

// beginOutput starts the progress line. Before a question and at the end, that line is erased and
// the grouped results so far are printed.
func (p *runner) beginOutput(bus *events.Bus) (end func()) {
	line, stop := p.startProgress(bus)
	settle := func() {
		line.clear()
		if p.grouped {
			bus.Flush()
		}
	}
	var before func()
	if p.Prompt != nil {
		before = p.Prompt.Before
		p.Prompt.Before = func() {
			if before != nil {
				before()
			}
			settle()
		}
	}
	return func() {
		stop()
		settle()
		if p.Prompt != nil {
			p.Prompt.Before = before
		}
	}
}

// forksGiven rejects a number of forks below 1.
func (p *runner) forksGiven(opt cli.RunOptions) error {
	forks := p.Config.Int("DEFAULT_FORKS")
	if opt.Forks != nil {
		forks = *opt.Forks
	}
	if forks < 1 {
		return p.Refuse(p.Grammar, "The number of processes (--forks) must be >= 1")
	}
	return nil
}
