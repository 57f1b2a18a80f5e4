// Package cli provides the code that the commands of volant share: the process environment, option
// parsing and help, prompts, and the loading of the configuration. The commands are in the packages
// below it.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"volant/controller/engine/run"
	"volant/controller/link/lease"
	"volant/controller/project/usererr"
	"volant/controller/report/events"
	"volant/internal/jobenv"
	"volant/internal/masking"
	"volant/internal/py/argparse"
)

// Process is the environment of a command. Package main fills it in.
type Process struct {
	App            *App
	Name           string // the name it was called by, for messages
	Command        string // the name of the command below volant
	Args           []string
	Stdin          *os.File
	Stdout, Stderr io.Writer
	out            *bufferedStdout // what stdout is, where it is the process's own
	Getenv         func(string) (string, bool)
	Dir, Home      string
	SharedCores    bool // see run.Surroundings
	Color          bool // standard output is a terminal
	width          int  // of the terminal, 0 when there is none
	// Describe, if set, receives the options of a command, which are then not parsed. The manual uses
	// it.
	Describe func(options any) error
	helpAll  bool // --help-all: the long help is wanted
	// Arguments are the positional arguments, and optionsSet the long names of the options with a value other than zero,
	// or with any value if the action refuses them.
	Arguments, optionsSet []string
	// What the command line said, where one of ansible-core's grammars was used.
	Grammar      *argparse.Parser
	Action       string   // the command below the command, such as "encrypt"
	optionsGiven []string // spellings of the options
	LongOptions  []string // the same options by their first long names
	// Optional says that the arguments may be left out, whatever the grammar says.
	Optional bool
	// display shows messages as the configuration says; nil before that is read.
	display  *events.Display
	Observer Observer     // nil for commands that run no tasks
	Lease    *lease.Lease // of a run that one of several servers started
	// OverLimit receives jobenv.TimeoutSignal and jobenv.MaxFailuresSignal. It may be nil.
	OverLimit chan os.Signal
	// ExitCode, unless nil, converts the exit code after the observer has seen it.
	ExitCode func(code int) int
	// TTY opens the terminal that the process belongs to; nil for none.
	TTY       func() (*os.File, error)
	passwords *Passwords      // made by Passwords
	masker    *masking.Masker // made by secrets
	lock      *lockState      // nil: the command ignores locks
	locked    bool            // --locked

	buildsImage bool   // see DetectPacker
	scratch     string // the temporary directory of such a run, which Finish removes
}

var limitErrors = map[os.Signal]error{
	jobenv.TimeoutSignal:     errors.New("the server stopped the run, because it exceeded the timeout of its job"),
	jobenv.MaxFailuresSignal: errors.New("the server stopped the run, because more hosts failed than max_failures of its job allows"),
}

// Finish shows the error that ended a command, tells the observer, and returns the exit code.
func (p *Process) Finish(ctx context.Context, err error) int {
	if err != nil && p.Lease.Lost() {
		err = &Exit{Code: run.CodeInterrupted, Err: lease.ErrLost}
	} else if errors.Is(err, context.Canceled) && len(p.OverLimit) > 0 {
		err = &Exit{Code: run.CodeInterrupted, Err: limitErrors[<-p.OverLimit]}
	}
	code := p.ShowResult(ctx, err)
	if p.Observer != nil {
		p.Observer.End(p, code, err)
	}
	p.removeScratch()
	if p.ExitCode != nil {
		return p.ExitCode(code)
	}
	return code
}

// ShowResult shows the error that ended a command and returns its exit code.
func (p *Process) ShowResult(ctx context.Context, err error) int {
	var (
		e *Exit
		f *usererr.Error
		b *usererr.Bug
		u *run.Unexpected
		x *usererr.Exit
	)
	if failed := p.OutputError(); failed != nil {
		p.ShowError(failed)
		return run.CodeError
	}
	switch {
	case err == nil:
		return 0
	case errors.As(err, &b):
		return p.bug(b, p.Args)
	case errors.Is(err, run.ErrNoLine):
		p.ShowError(&run.Unexpected{Err: run.ErrNoLine})
		return run.CodeUnexpected
	case errors.As(err, &u):
		p.ShowError(u)
		return run.CodeUnexpected
	case errors.As(err, &x):
		return x.Code
	case errors.As(err, &e):
		if e.Err != nil {
			p.ShowError(e.Err)
		}
		return e.Code
	case ctx.Err() != nil:
		p.ShowError(errors.New("User interrupted execution")) //nolint:staticcheck // ansible-core's text
		return run.CodeInterrupted
	case errors.As(err, &f):
		p.ShowError(err)
		return run.ErrorCode(err)
	}
	p.ShowError(err)
	return run.CodeError
}

// ShowError shows an error, also before the configuration is loaded.
func (p *Process) ShowError(err error) {
	d := p.display
	if d == nil {
		d = events.NewDisplay(p.Stdout, p.Stderr, nil)
		d.Color = p.Color
	}
	d.Error(err, true)
}

// Observer follows a command from its configuration to its exit code.
type Observer interface {
	// Configured is called whenever the configuration was loaded.
	Configured(p *run.Project)
	// End is called last, with the exit code and the error that was shown.
	End(p *Process, code int, err error)
}

// secrets returns the secrets of the process.
func (p *Process) secrets() *masking.Masker {
	if p.masker == nil {
		p.masker = masking.New()
	}
	return p.masker
}

// hide masks a text that was typed without echo.
func (p *Process) hide(text string) { p.secrets().DiscoverPassword(text) }

// Warn shows a warning, also before the configuration is loaded.
func (p *Process) Warn(text string) {
	if p.display != nil {
		p.display.Note("%s", text)
		return
	}
	_, _ = fmt.Fprintf(p.Stderr, "[WARNING]: %s\n", text)
}

// Environment is the part of a run's surroundings that is known without the configuration.
func (p *Process) Environment() run.Surroundings {
	return run.Surroundings{Dir: p.Dir, Home: p.Home, Getenv: p.Getenv, Release: p.App.Release, Masker: p.secrets()}
}
