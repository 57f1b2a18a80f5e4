// Command volant runs Ansible playbooks through resident agents. It answers to
// the names of ansible-core's commands, too: a link called ansible-playbook
// behaves as that command does.
package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"volant/bootstrap"
	"volant/cmd/internal/private"
	"volant/controller/cli"
	"volant/controller/cli/agentcmd"
	"volant/controller/cli/askcmd"
	"volant/controller/cli/benchcmd"
	"volant/controller/cli/checkcmd"
	"volant/controller/cli/clientcmd"
	"volant/controller/cli/configcmd"
	"volant/controller/cli/doccmd"
	"volant/controller/cli/explaincmd"
	"volant/controller/cli/helpcmd"
	"volant/controller/cli/inventorycmd"
	"volant/controller/cli/lockcmd"
	"volant/controller/cli/playbookcmd"
	"volant/controller/cli/pullcmd"
	"volant/controller/cli/runscmd"
	"volant/controller/cli/servecmd"
	"volant/controller/cli/setupcmd"
	"volant/controller/cli/undocmd"
	"volant/controller/cli/vaultcmd"
	"volant/controller/engine/run"
	"volant/internal/heap"
	"volant/internal/jobenv"
	"volant/internal/keyfile"
	"volant/wire"
)

// version is linked in by a release build.
var version = ""

// commands are the subcommands of volant.
var commands = map[string]*cli.Command{
	"playbook":      playbookcmd.Command,
	"plan":          playbookcmd.PlanCommand,
	"apply":         playbookcmd.ApplyCommand,
	"adhoc":         playbookcmd.AdhocCommand,
	"console":       playbookcmd.ConsoleCommand,
	"pull":          pullcmd.Command(fullName),
	"ask":           askcmd.Command,
	"check":         checkcmd.Command,
	"explain":       explaincmd.Command,
	"runs":          runscmd.Command,
	"undo":          undocmd.Command,
	"blame":         undocmd.BlameCommand,
	"agent":         agentcmd.Command,
	"serve":         servecmd.Command,
	"login":         clientcmd.LoginCommand,
	"logout":        clientcmd.LogoutCommand,
	"status":        clientcmd.StatusCommand,
	"search":        clientcmd.SearchCommand,
	"hosts":         clientcmd.HostsCommand,
	"findings":      clientcmd.FindingsCommand,
	"holds":         clientcmd.HoldsCommand,
	"sync":          clientcmd.SyncCommand,
	"pause":         clientcmd.PauseCommand,
	"resume":        clientcmd.ResumeCommand,
	"notifications": clientcmd.NotificationsCommand,
	"jobs":          clientcmd.JobsCommand,
	"requests":      clientcmd.RequestsCommand,
	"pipeline":      clientcmd.PipelineCommand,
	"revisions":     clientcmd.RevisionsCommand,
	"updates":       clientcmd.UpdatesCommand,
	"rollback":      playbookcmd.RollbackCommand,
	"inventory":     inventorycmd.Command,
	"vault":         vaultcmd.Command,
	"config":        configcmd.Command,
	"doc":           doccmd.Command,
	"setup":         setupcmd.Command,
	"galaxy":        setupcmd.GalaxyCommand,
	"lock":          lockcmd.Command,
	"shims":         setupcmd.ShimsCommand,
	"completion":    helpcmd.CompletionCommand,
	"compare":       playbookcmd.CompareCommand,
	"bench":         benchcmd.Command,
	"manual":        helpcmd.ManualCommand,
	"names":         helpcmd.NamesCommand,
	"scan":          servecmd.ScanCommand,
	"pool":          {Run: poolMain, Hidden: true},    // by runs only
	"worker":        {Run: workerMain, Hidden: true},  // by the local session only
	"job":           {Run: jobMain, Hidden: true},     // by the local session only
	"release":       {Run: releaseMain, Hidden: true}, // by the local session only
}

func newApp() *cli.App {
	return &cli.App{Commands: commands, Release: release(), Agents: agents, Chdir: os.Chdir}
}

// drives are the commands that work on hosts.
var drives = map[string]bool{"playbook": true, "plan": true, "apply": true, "adhoc": true, "ask": true, "console": true, "undo": true, "blame": true}

// lockUses are the commands that use the environment of a project's lock. The server and pull leave
// that to the commands that they start.
var lockUses = map[string]cli.LockUse{
	"playbook": cli.LockRequired, "plan": cli.LockRequired, "apply": cli.LockRequired, "adhoc": cli.LockRequired, "console": cli.LockRequired,
	"ask": cli.LockRequired, "check": cli.LockRequired, "explain": cli.LockRequired, "inventory": cli.LockRequired, "doc": cli.LockRequired,
	"compare": cli.LockRequired, "bench": cli.LockRequired, "scan": cli.LockRequired,
	"undo": cli.LockIfPossible, "blame": cli.LockIfPossible, "agent": cli.LockIfPossible, "galaxy": cli.LockIfPossible,
	"vault":  cli.LockIfInstalled,
	"config": cli.LockIfInstalled, "version": cli.LockIfInstalled, "--version": cli.LockIfInstalled,
}

func main() {
	if !ranAsAgent() {
		os.Exit(start(os.Args))
	}
}

// sameSignal is how close signals come that are one: timeout(1) signals both the
// process and its group.
const sameSignal = 500 * time.Millisecond

// start is main without its exit. The first interrupt cancels what runs, the
// second ends at once.
func start(argv []string) int {
	private.Keep()
	defer debugProfile()()
	if socket := os.Getenv(bootstrap.AskpassEnv); socket != "" && len(argv) == 2 { // ssh asks through us
		if err := bootstrap.AnswerAskpass(socket, argv[1], os.Stdout); err != nil {
			return run.CodeError
		}
		return 0
	}
	argv, err := jobenv.Arguments(argv)
	if err != nil {
		fmt.Fprintln(os.Stderr, "[ERROR]:", err)
		return run.CodeUsage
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
	p := &cli.Process{App: newApp(), Stdin: os.Stdin, Getenv: os.LookupEnv, SharedCores: true, TTY: cli.OpenTTY}
	p.OverLimit = make(chan os.Signal, 1)
	signal.Notify(p.OverLimit, jobenv.TimeoutSignal, jobenv.MaxFailuresSignal)
	p.UseFiles(os.Stdout, os.Stderr, cancel)
	p.Dir, _ = os.Getwd()
	p.Home = homeDir()
	name, args := filepath.Base(argv[0]), argv[1:]
	if setupcmd.PassedOn[name] {
		p.Name = name
		p.UseLock(ctx, lockUses["galaxy"])
		return p.Finish(ctx, setupcmd.PassOn(ctx, p, args))
	}
	sub, ok := cli.Aliases[name]
	if !ok {
		if len(args) == 0 {
			helpcmd.Usage(p.Stderr, p.App.Commands)
			return run.CodeUsage
		}
		sub, args = args[0], args[1:]
		name = "volant " + sub
	}
	p.Name, p.Command, p.Args = name, sub, args
	p.UseLock(ctx, lockUses[sub])
	if drives[sub] || sub == "agent" {
		private.Files()
	}
	if drives[sub] {
		cancelOnHangup(cancel)
		if p.Lease, err = inheritedLease(ctx, cancel); err != nil {
			return p.Finish(ctx, err)
		}
		p.WriteInBackground()
		log.SetOutput(io.Discard) // quic-go writes there about socket buffers, of which the run warns once
		defer heap.Steer()()
		go keyfile.Warm() // ends after a millisecond
	}
	switch sub {
	case "--version", "version":
		return p.Finish(ctx, cli.PrintVersion(p))
	case "-h", "--help":
		helpcmd.Usage(p.Stdout, p.App.Commands)
		return p.Finish(ctx, nil)
	case "--help-all":
		helpcmd.FullUsage(p.Stdout, p.App.Commands)
		return p.Finish(ctx, nil)
	case "help":
		return p.Finish(ctx, helpcmd.Help(ctx, p, args))
	}
	do := commands[sub]
	if do == nil || sub == "job" && (len(args) > 0 || cli.IsTerminal(os.Stdin)) { // a user means jobs
		return p.Finish(ctx, helpcmd.Unknown(commands, argv[1:]))
	}
	return p.Finish(ctx, cli.Guarded(func() error { return do.Run(ctx, p, args) }))
}

// cancelOnHangup ends a run in order when its terminal closes, so that its hosts are disarmed. A hangup never
// counts as a second interrupt, since both the shell and the kernel send one. Under nohup it stays ignored.
func cancelOnHangup(cancel func()) {
	if signal.Ignored(syscall.SIGHUP) {
		return
	}
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	go func() { // ends with the process
		<-hangups
		cancel()
	}()
}

// homeDir is HOME, or else the home directory of the account; "" if there is neither.
func homeDir() string {
	if home, err := os.UserHomeDir(); err == nil {
		return home
	}
	if u, err := user.LookupId(strconv.Itoa(os.Getuid())); err == nil && filepath.IsAbs(u.HomeDir) {
		return u.HomeDir
	}
	return ""
}

// release is the version of this binary.
func release() string {
	return cmp.Or(version, wire.Release())
}
