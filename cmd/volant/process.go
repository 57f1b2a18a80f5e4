// Package cli is what the commands of volant share: the process they run in, option parsing and
// help, prompts, and the loading of the configuration. The commands are in the packages below it.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"volant/controller/events"
	"volant/controller/lease"
	"volant/controller/run"
	"volant/controller/usererr"
	"volant/internal/py/argparse"
)

// process is the surroundings of a command. Package main fills it in.
type process struct {
	app            *app
	name           string // the name it was called by, for messages
	command        string // the name of the command below volant
	args           []string
	stdin          *os.File
	stdout, stderr io.Writer
	out            *bufferedStdout // what stdout is, where it is the process's own
	getenv         func(string) (string, bool)
	dir, home      string
	sharedCores    bool // see run.Surroundings
	color          bool // standard output is a terminal
	width          int  // of the terminal, 0 when there is none
	// describe, where set, is given the options of a command instead of their
	// being read: for its manual.
	describe func(options any) error
	helpAll  bool // --help-all: the long help is wanted
	// What the command line said, where one of ansible-core's grammars was used.
	grammar      *argparse.Parser
	action       string   // the command below the command, such as "encrypt"
	optionsGiven []string // spellings of the options
	longOptions  []string // the same options by their first long names
	// optional says that the arguments may be left out, whatever the grammar says.
	optional bool
	// display shows messages as the configuration says; nil before that is read.
	display  *events.Display
	observer observer     // nil for commands that run no tasks
	lease    *lease.Lease // of a run that one of several servers started
	// tty opens the terminal that the process belongs to; nil for none.
	tty       func() (*os.File, error)
	passwords *passwords // made by asking
}

// code shows the error that ended a command, tells the observer, and returns the exit code.
func (p *process) code(ctx context.Context, err error) int {
	if err != nil && p.lease.Lost() {
		err = &exit{code: run.CodeInterrupted, err: lease.ErrLost}
	}
	code := p.report(ctx, err)
	if p.observer != nil {
		p.observer.End(p, code, err)
	}
	return code
}

// report shows the error that ended a command and returns its exit code.
func (p *process) report(ctx context.Context, err error) int {
	var (
		e *exit
		f *usererr.Error
		b *usererr.Bug
		u *run.Unexpected
	)
	if failed := p.outputError(); failed != nil {
		p.show(failed)
		return run.CodeError
	}
	switch {
	case err == nil:
		return 0
	case errors.As(err, &b):
		return p.bug(b, p.args)
	case errors.Is(err, run.ErrNoLine):
		p.show(&run.Unexpected{Err: run.ErrNoLine})
		return run.CodeUnexpected
	case errors.As(err, &u):
		p.show(u)
		return run.CodeUnexpected
	case errors.As(err, &e):
		if e.err != nil {
			p.show(e.err)
		}
		return e.code
	case ctx.Err() != nil:
		p.show(errors.New("User interrupted execution")) //nolint:staticcheck // ansible-core's text
		return run.CodeInterrupted
	case errors.As(err, &f):
		p.show(err)
		return run.ErrorCode(err)
	}
	p.show(err)
	return run.CodeError
}

func (p *process) show(err error) {
	d := p.display
	if d == nil {
		d = events.NewDisplay(p.stdout, p.stderr, nil)
		d.Color = p.color
	}
	d.Error(err, true)
}

// observer follows a command from its configuration to its exit code.
type observer interface {
	// Configured is called whenever the configuration was loaded.
	Configured(p *run.Project)
	// Secret is called with each text that was typed without echo.
	Secret(text string)
	// End is called last, with the exit code and the error that was shown.
	End(p *process, code int, err error)
}

// hide tells the observer of a text that was typed without echo.
func (p *process) hide(text string) {
	if p.observer != nil {
		p.observer.Secret(text)
	}
}

// warn shows a warning, also before the configuration is loaded.
func (p *process) warn(text string) {
	if p.display != nil {
		p.display.Note("%s", text)
		return
	}
	_, _ = fmt.Fprintf(p.stderr, "[WARNING]: %s\n", text)
}

// environment is the part of a run's surroundings that is known without the configuration.
func (p *process) environment() run.Surroundings {
	return run.Surroundings{Dir: p.dir, Home: p.home, Getenv: p.getenv, Release: p.app.Release}
}
