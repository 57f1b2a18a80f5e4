// Package agentmain implements volant-agent, the agent on a managed host. The volant command includes it too,
// and acts as the agent when it is started under that name.
//
//	volant-agent enroll     read a controller's request on stdin (package bootstrap/enrol) and make sure that an agent serves it
//	volant-agent bridge     forward a controller's datagrams from an SSH session
//	volant-agent serve      run the agent of a home until SIGTERM
//	volant-agent worker     run sub-tasks for an agent as another user, with frames on stdin and stdout
//	volant-agent install    put this binary into a home and start it
//	volant-agent start      start the installed agent without systemd; stop ends it
//	volant-agent status     show the running agent, its controllers and its start time
//	volant-agent keys       list or revoke the controllers an agent serves
//	volant-agent leave      tell the servers of an outbound agent that the host is terminating
//	volant-agent uninstall  end the agent and remove everything
//	volant-agent drop-undo  remove undo data
//	volant-agent version    show the release and protocol of this binary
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
	"volant/hostagent/limits"
	"volant/hostagent/subtask"
	"volant/internal/manual"
	"volant/internal/procs"
	"volant/wire"
)

type cli struct {
	Status    statusCmd    `cmd:"" help:"Show the status of the agent."`
	Keys      keysCmd      `cmd:"" help:"List or revoke authorized controllers."`
	Install   installCmd   `cmd:"" help:"Install this binary as the agent and start it."`
	Start     startCmd     `cmd:"" help:"Start the installed agent in the background, on a host where it has no systemd unit."`
	Stop      stopCmd      `cmd:"" help:"Stop an agent that has no systemd unit. Its running tasks finish."`
	Leave     leaveCmd     `cmd:"" help:"Tell the server that this host is terminating on purpose. The host returns at its next boot."`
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
	Redial    redialCmd    `cmd:"" hidden:"" help:"Test that a new process can connect to a server."`
	Sweep     sweepCmd     `cmd:"" hidden:"" help:"Remove the directories of transient agents that have exited."`
	Trial     trialCmd     `cmd:"" hidden:"" help:"Find out what an agent could do on this host, for volant agent doctor."`
	Confirm   confirmCmd   `cmd:"" hidden:"" name:"confirm-upgrade" help:"Make this program the installed one, after its trial."`
	Manual    manualCmd    `cmd:"" hidden:"" help:"Generate the man pages."`
}

// Name is the program's name.
const Name = "volant-agent"

// Called reports whether a program that was started under this name acts as the agent. On a host its file is
// volant-agent-DIGEST, .new.PID during the upload (package bootstrap), and worker-DIGEST in the home of
// another user (package hostagent/become).
func Called(argv0 string) bool {
	name := filepath.Base(argv0)
	return name == Name || slices.ContainsFunc([]string{Name + "-", ".new.", "worker-"}, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// Options are what tests replace.
type Options struct {
	Runner func() subtask.Runner // what runs modules; nil for the real one
}

// Main runs the program. It returns on success and exits the process on failure.
func Main(args []string, opt Options) {
	makeRunner = opt.Runner
	private.Keep()
	procs.Limit()
	limits.Apply(limits.Limits{})
	log.SetOutput(io.Discard) // quic-go writes there about socket buffers; our own log does, too
	var c cli
	k, err := kong.New(&c, kong.Name(Name), kong.Description("The Volant agent of a managed host."), kong.Help(manual.ShortPrinter(pages, "8 "+Name)))
	if err != nil {
		fmt.Fprintln(os.Stderr, "volant-agent:", err)
		os.Exit(1)
	}
	ctx, err := k.Parse(args)
	if err != nil && !strings.HasSuffix(err.Error(), "?") { // it suggests no correction
		err = fmt.Errorf("%w; see %s --help", err, Name)
	}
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
