// Command volant runs Ansible playbooks through resident agents. It answers to
// the names of ansible-core's commands, too: a link called ansible-playbook
// behaves as that command does.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"volant/bootstrap"
	"volant/cmd/agentmain"
	"volant/cmd/internal/private"
	"volant/controller/events"
	"volant/controller/lease"
	"volant/controller/run"
	"volant/controller/union"
	"volant/controller/usererr"
	"volant/internal/heap"
	"volant/internal/keyfile"
	"volant/internal/py/argparse"
	"volant/internal/suggest"
	"volant/wire"
)

// version is linked in by a release build.
var version = ""

// process is the surroundings of a command: nothing below cmd reads them.
type process struct {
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
	display *events.Display
	meter   *meter // of commands that run tasks
	// recording is what stays on record of the run, nil for commands that run nothing.
	recording *recording
	lease     *lease.Lease // of a run that one of several servers started
	// tty opens the terminal that the process belongs to; nil for none.
	tty           func() (*os.File, error)
	passwords     *passwords                // made by asking
	lookupCommand func(name string) command // returns nil when there is none of that name
}

// exit ends a command with a code, and a message on standard error if any.
type exit struct {
	code int
	err  error
}

// Error is the message.
func (e *exit) Error() string {
	if e.err == nil {
		return ""
	}
	return e.err.Error()
}

// Unwrap returns the error behind it.
func (e *exit) Unwrap() error { return e.err }

// command runs one command with its arguments.
type command func(ctx context.Context, p *process, args []string) error

// commands are the subcommands of volant.
var commands = map[string]command{
	"playbook":   playbookMain,
	"pull":       pullMain,
	"console":    consoleMain,
	"runs":       runsMain,
	"serve":      serveMain,
	"adhoc":      adhocMain,
	"ask":        askMain,
	"agent":      agentMain,
	"shims":      shimsMain,
	"setup":      setupMain,
	"inventory":  inventoryMain,
	"vault":      vaultMain,
	"config":     configMain,
	"bench":      benchMain,
	"doc":        docMain,
	"check":      checkMain,
	"completion": completionMain,
	"manual":     manualMain,  // by installers only
	"scan":       scanMain,    // by the server only
	"pool":       poolMain,    // by runs only
	"worker":     workerMain,  // by the local session only
	"job":        jobMain,     // by the local session only
	"release":    releaseMain, // by the local session only
}

// drives are the commands that work on hosts.
var drives = map[string]bool{"playbook": true, "adhoc": true, "ask": true, "console": true}

// hidden are the commands that no user calls.
var hidden = map[string]bool{"scan": true, "pool": true, "worker": true, "job": true, "release": true, "manual": true}

func find(name string) command { return commands[name] }

// aliases are the names of ansible-core's commands.
var aliases = map[string]string{
	"ansible-playbook": "playbook", "ansible": "adhoc", "ansible-inventory": "inventory",
	"ansible-vault": "vault", "ansible-config": "config", "ansible-doc": "doc", "ansible-pull": "pull", "ansible-console": "console",
}

func main() {
	if agentmain.Called(os.Args[0]) { // this program is the agent of a host that it was sent to
		agentmain.Main(os.Args[1:], agentmain.Options{})
		return
	}
	os.Exit(start(os.Args))
}

// sameSignal is how close signals come that are one: timeout(1) signals both the
// process and its group.
const sameSignal = 500 * time.Millisecond

// start is main without its exit. The first interrupt cancels what runs, the
// second ends at once.
func start(argv []string) int {
	private.Keep()
	if socket := os.Getenv(bootstrap.AskpassEnv); socket != "" && len(argv) == 2 { // ssh asks through us
		if err := bootstrap.AnswerAskpass(socket, argv[1], os.Stdout); err != nil {
			return run.CodeError
		}
		return 0
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() { // ends with the process
		<-signals
		cancel()
		for first := time.Now(); time.Since(first) < sameSignal; {
			<-signals
		}
		os.Exit(run.CodeInterrupted)
	}()
	// A pipe that nobody reads is found out by writing to it; whatever is run
	// from here has the signal's default again.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	p := &process{stdin: os.Stdin, getenv: os.LookupEnv, sharedCores: true, tty: controlling, out: newBufferedStdout(os.Stdout, cancel)}
	p.stdout, p.stderr = p.out, orderedStderr{os.Stderr, p.out}
	p.dir, _ = os.Getwd()
	p.home, _ = os.UserHomeDir()
	p.color, p.width = terminal(os.Stdout)
	name, args := filepath.Base(argv[0]), argv[1:]
	if passedOn[name] {
		p.name = name
		return p.code(ctx, p.passOn(args))
	}
	sub, ok := aliases[name]
	if !ok {
		if len(args) == 0 {
			usage(p.stderr)
			return run.CodeUsage
		}
		sub, args = args[0], args[1:]
		name = "volant " + sub
	}
	p.name, p.command, p.args, p.lookupCommand = name, sub, args, find
	if drives[sub] || sub == "agent" {
		private.Files()
	}
	if drives[sub] {
		var err error
		if p.lease, err = inheritedLease(ctx, cancel); err != nil {
			return p.code(ctx, err)
		}
		p.out.inBackground = !isTerminal(os.Stdout)
		log.SetOutput(io.Discard) // quic-go writes there about socket buffers, of which the run warns once
		defer heap.Steer()()
		go keyfile.Warm() // ends after a millisecond
	}
	switch sub {
	case "--version", "version":
		fmt.Fprintln(p.stdout, versionText())
		return p.code(ctx, nil)
	case "-h", "--help":
		usage(p.stdout)
		return p.code(ctx, nil)
	case "help":
		return p.code(ctx, helpMain(ctx, p, args))
	}
	do := p.lookupCommand(sub)
	if do == nil {
		usage(p.stderr)
		fmt.Fprintf(p.stderr, "\nvolant: there is no command %q%s\n", sub, suggest.Meant(sub, commandNames()))
		return run.CodeUsage
	}
	return p.code(ctx, guarded(func() error { return do(ctx, p, args) }))
}

// code shows the error that ended a command, writes its metrics and returns its
// exit code.
func (p *process) code(ctx context.Context, err error) int {
	if err != nil && p.lease.Lost() {
		err = &exit{code: run.CodeInterrupted, err: lease.ErrLost}
	}
	code := p.report(ctx, err)
	p.meter.end(p, code)
	p.recording.end(p, code, err)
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
	if p.out != nil {
		if failed := p.out.failed(); failed != nil {
			p.show(failed)
			return run.CodeError
		}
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

// release is the version of this binary.
func release() string {
	if version != "" {
		return version
	}
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return strings.TrimPrefix(info.Main.Version, "v")
	}
	return "devel"
}

func versionText() string {
	return fmt.Sprintf("volant %s (protocol %d, follows ansible-core %s)", release(), wire.Version, union.CoreVersion)
}
