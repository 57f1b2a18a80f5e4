//go:build linux && !portable

package main

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"volant/cmd/agentmain"
	"volant/cmd/internal/stdio"
	"volant/controller/cli"
	"volant/hostagent/facts"
	"volant/hostagent/home"
	"volant/hostagent/idle"
	"volant/hostagent/modules/runner"
	"volant/hostagent/proc"
	"volant/hostagent/workers"
	"volant/internal/procs"
	"volant/internal/pyshim"
)

var fullName = facts.FullName

// ranAsAgent runs the agent if this program was sent to a host as one.
func ranAsAgent() bool {
	called := agentmain.Called(os.Args[0])
	if called {
		agentmain.Main(os.Args[1:], agentmain.Options{})
	}
	return called
}

// workerMain is the helper of the local session under another user: it speaks
// frames on standard input and output.
func workerMain(_ context.Context, _ *cli.Process, args []string) error {
	// The session ends us by closing our input; a terminal's signals are not ours.
	proc.IgnoreSignals(syscall.SIGHUP, syscall.SIGINT)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
	defer procs.Limit()()
	in, out, err := stdio.Take()
	if err != nil {
		return err
	}
	var agent home.Home
	if i := slices.Index(args, "--agent-home"); i >= 0 && i+1 < len(args) {
		agent = home.Home(args[i+1])
	}
	return workers.Run(ctx, agent, "", runner.New(runner.Options{Log: log, Shims: pyshim.NewCache()}), log, in, out)
}

// releaseMain ends idle workers that would be in the way of a command that a
// Python module is about to run.
func releaseMain(ctx context.Context, _ *cli.Process, args []string) error {
	idle.Before(ctx, args, "/")
	return nil
}

// jobMain is a background job of the local session.
func jobMain(_ context.Context, p *cli.Process, _ []string) error {
	proc.IgnoreSignals(syscall.SIGHUP, syscall.SIGINT)
	return runner.RunJob(context.Background(), p.Stdin, os.Stdout, slog.New(slog.DiscardHandler))
}
