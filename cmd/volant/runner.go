package main

import (
	"context"
	"errors"
	"fmt"

	"volant/controller/events"
	"volant/controller/run"
)

// tracker measures and records a command that runs tasks. Either part may be nil.
type tracker struct {
	meter     *meter
	recording *recording
}

// track starts to measure the command of a process.
func track(p *process) *tracker {
	t := &tracker{meter: newMeter(p.command)}
	p.observer = t
	return t
}

// parsed takes note of a command line after parse has accepted or refused it.
func (t *tracker) parsed(p *process, args []string) {
	t.meter.look(p.grammar, args)
	if !p.gave("--on") { // else the server keeps the record
		t.recording = newRecording(p.environment(), p.command, args, t.meter.runs())
	}
}

// Configured implements cli.Observer.
func (t *tracker) Configured(p *run.Project) {
	t.meter.configure(p.Surroundings, p.Config)
	p.Metrics = t.meter.controller()
	t.recording.watch(p)
	t.recording.open(p)
}

// Secret implements cli.Observer.
func (t *tracker) Secret(text string) { t.recording.hide(text) }

// End implements cli.Observer.
func (t *tracker) End(p *process, code int, err error) {
	if err := t.meter.end(p.environment(), code, p); err != nil {
		p.warn("The metrics of this run could not be written: " + err.Error())
	}
	if e, ok := errors.AsType[*exit](err); ok {
		err = e.err
	}
	if warning := t.recording.end(p.environment(), code, err); warning != "" {
		p.warn(warning)
	}
}

// runner runs the tasks of a command.
type runner struct {
	*project
	meter     *meter
	recording *recording
	python    *pythonCallbacks
}

// runner loads the configuration.
func (t *tracker) runner(p *process, verbose int) (*runner, error) {
	j, err := configure(p, verbose)
	return &runner{project: j, meter: t.meter, recording: t.recording}, err
}

// addCallbacks adds the configured callbacks to a bus. Prompts then wait for those in Python.
func (p *runner) addCallbacks(ctx context.Context, bus *events.Bus, stdout string, opt *callbackRun) error {
	err := p.callbacks().add(ctx, bus, stdout, opt, p.python)
	if running := p.python.running; running != nil && p.prompt != nil {
		p.prompt.before = running.Settle
	}
	return err
}

// finish runs what was prepared, with the listeners that every run has, and makes an
// exit code of how it ended.
func (p *runner) finish(log *run.Journal, form profileForm, do func(more func(*events.Bus)) (*run.Summary, error)) error {
	pr := newProfile(string(form))
	if pr != nil {
		defer func() { pr.report(p.stderr) }()
	}
	p.meter.try(p.Display.Note)
	s, err := do(func(bus *events.Bus) {
		bus.Add(p.meter)
		p.recording.listen(bus)
		if pr != nil {
			bus.Add(pr)
		}
		bus.Add(p.progress())
	})
	if s != nil {
		if f := fileOf(p.stderr); f != nil && s.Resumable && isTerminal(f) {
			fmt.Fprintf(f, "\nGo on with: volant playbook --resume %s\n", log.Name())
		}
		p.meter.recap(s.Stats)
		p.recording.ended(s.Stats)
	}
	switch {
	case errors.Is(err, run.ErrQuit):
		return &exit{code: run.CodeInterrupted}
	case err != nil:
		return err
	case s.Code != 0:
		return &exit{code: s.Code}
	}
	return nil
}

// forksGiven refuses less than one host at once.
func (p *runner) forksGiven(opt runOptions) error {
	forks := p.Config.Int("DEFAULT_FORKS")
	if opt.Forks != nil {
		forks = *opt.Forks
	}
	if forks < 1 {
		return p.refuse(p.grammar, "The number of processes (--forks) must be >= 1")
	}
	return nil
}
