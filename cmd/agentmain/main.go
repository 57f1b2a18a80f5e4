// Package agentmain is the program volant-agent, the agent on a managed host. Command
// volant has it, too, and is it where its file has that name.
//
//	volant-agent enrol      read a controller's wishes on stdin (package bootstrap/enrol), see that an agent serves it
//	volant-agent bridge     pass a controller's datagrams on from an SSH session
//	volant-agent serve      run the agent of a home until SIGTERM
//	volant-agent worker     speak frames on stdin and stdout, as another user's helper of an agent
//	volant-agent install    put this binary into a home and start it
//	volant-agent status     what serves, whom, since when
//	volant-agent keys       list or revoke the controllers an agent serves
//	volant-agent uninstall  end the agent and remove everything
//	volant-agent drop-undo  remove undo data
//	volant-agent version    release and protocol of this binary
package agentmain

import (
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"volant/cmd/internal/private"
	"volant/hostagent/subtask"
	"volant/internal/manual"
	"volant/internal/procs"
	"volant/wire"
)

type cli struct {
	Status    statusCmd    `cmd:"" help:"Show the status of the agent."`
	Keys      keysCmd      `cmd:"" help:"List or revoke authorized controllers."`
	Install   installCmd   `cmd:"" help:"Install this binary as the agent and start it."`
	Uninstall uninstallCmd `cmd:"" help:"Stop the agent and its tasks, and remove all its files."`
	DropUndo  dropUndoCmd  `cmd:"" help:"Remove the undo data of all users that this one can become, except that of armed runs, open rollouts and runs in progress."`
	Version   versionCmd   `cmd:"" help:"Show the version and the protocol version."`
	Enrol     enrolCmd     `cmd:"" name:"enroll" aliases:"enrol" help:"Authorize the controller described on standard input. Controllers run this over SSH, by its alias enrol."`
	Join      joinCmd      `cmd:"" hidden:"" help:"Install and start an outbound agent for the server described on standard input."`
	Serve     serveCmd     `cmd:"" help:"Accept connections until SIGTERM."`
	Worker    workerCmd    `cmd:"" help:"Run sub-tasks for an agent over standard input and output."`
	Bridge    bridgeCmd    `cmd:"" hidden:"" help:"Forward datagrams between standard input and output and the agent."`
	Job       jobCmd       `cmd:"" hidden:"" help:"Run the background job described on standard input."`
	Lockout   lockoutCmd   `cmd:"" hidden:"" help:"Arm, confirm or revert a run that uses --revert-on-lockout."`
	RootWatch rootWatchCmd `cmd:"" hidden:"" help:"Watch what only root can read."`
	Release   releaseCmd   `cmd:"" hidden:"" help:"Stop idle agent processes that would block a command."`
	Sweep     sweepCmd     `cmd:"" hidden:"" help:"Remove the directories of transient agents that have exited."`
	Manual    manualCmd    `cmd:"" hidden:"" help:"Generate the man pages."`
}

// Name is the program's name.
const Name = "volant-agent"

// Called tells whether a program that was started by this name is to be the agent. On
// a host its file is volant-agent-DIGEST, .new.PID while it arrives (package bootstrap),
// and worker-DIGEST in the home of another user (package hostagent/become).
func Called(argv0 string) bool {
	name := filepath.Base(argv0)
	return name == Name || slices.ContainsFunc([]string{Name + "-", ".new.", "worker-"}, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// Options are what tests replace.
type Options struct {
	Runner func() subtask.Runner // what runs modules; nil for the real one
}

// Main is the program. It returns when all went well and ends the process otherwise.
func Main(args []string, opt Options) {
	makeRunner = opt.Runner
	private.Keep()
	procs.Limit()
	log.SetOutput(io.Discard) // quic-go writes there about socket buffers; our own log does, too
	var c cli
	k, err := kong.New(&c, kong.Name(Name), kong.Description("The Volant agent of a managed host."), kong.Help(manual.ShortPrinter(pages, "8 "+Name)), kong.UsageOnError())
	if err != nil {
		fmt.Fprintln(os.Stderr, "volant-agent:", err)
		os.Exit(1)
	}
	ctx, err := k.Parse(args)
	k.FatalIfErrorf(err)
	if err := ctx.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "volant-agent:", err)
		exit := exitError{code: 1}
		errors.As(err, &exit)
		os.Exit(exit.code)
	}
}

type manualCmd struct{ manual.Cmd }

// Run implements the command.
func (c *manualCmd) Run(ctx *kong.Context) error {
	return c.Write(ctx.Kong, pages, wire.Release())
}
