package agentmain

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"volant/bootstrap/enrol"
	"volant/cmd/internal/stdio"
	"volant/hostagent/become"
	"volant/hostagent/daemon"
	"volant/hostagent/home"
	"volant/hostagent/idle"
	"volant/hostagent/limits"
	"volant/hostagent/lockout"
	"volant/hostagent/modules/packages"
	"volant/hostagent/proc"
	"volant/hostagent/undo"
	"volant/hostagent/workers"
	"volant/internal/plural"
	"volant/wire"
)

// maxLog bounds the agent's log file, in bytes; beyond it starts anew.
const maxLog = 4 << 20

// failurePause delays the restart of an agent that cannot start. Before version 254, systemd
// does not back off.
const failurePause = 5 * time.Second

type homeFlag struct {
	Home string `help:"The agent's directory." placeholder:"DIR"`
}

// home is the directory named, else where an agent of this user lives.
func (h homeFlag) home() (home.Home, error) {
	if h.Home != "" {
		abs, err := filepath.Abs(h.Home)
		return home.Home(abs), err
	}
	dir, err := os.UserHomeDir()
	if err != nil && os.Getuid() != 0 {
		return "", fmt.Errorf("locating the agent's directory: %w", err)
	}
	return home.Locate(dir)
}

type serveCmd struct {
	homeFlag
	Port    int    `help:"UDP port. 0 keeps the current port or selects a free one." placeholder:"N"`
	Listen  string `help:"Address to bind, or none to disable the socket." placeholder:"ADDR"`
	Unit    string `enum:"system,user," default:"" help:"Type of systemd unit that runs the agent: system or user."`
	ReadyFD int    `name:"ready-fd" hidden:"" help:"File descriptor on which to report readiness."`
	Debug   bool   `help:"Enable debug logging."`
}

// Run implements the command.
func (c *serveCmd) Run() error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	proc.IgnoreSignals(syscall.SIGHUP) // the SSH session that started us ends
	var ready *os.File
	if c.ReadyFD > 2 {
		ready = os.NewFile(uintptr(c.ReadyFD), "ready")
		syscall.CloseOnExec(c.ReadyFD)
	}
	say := func(line string) {
		if ready != nil {
			fmt.Fprintln(ready, line)
			_ = ready.Close() // the starter has the line, or is gone
			ready = nil
		}
	}
	err := c.serve(ctx, say)
	if err != nil {
		say(err.Error())
	}
	if err != nil && c.Unit != "" {
		fmt.Fprintln(os.Stderr, "volant-agent:", err)
		if errors.Is(err, home.ErrOtherHost) {
			os.Exit(home.ExitOtherHost)
		}
		select {
		case <-ctx.Done():
		case <-time.After(failurePause):
		}
		os.Exit(1)
	}
	return err
}

func (c *serveCmd) serve(ctx context.Context, say func(string)) error {
	h, err := c.home()
	if err != nil {
		return err
	}
	exe, err := proc.Executable()
	if err != nil {
		return fmt.Errorf("locating the executable: %w", err)
	}
	limits.Apply(h.ListenSettings().Limits)
	level := slog.LevelInfo
	if c.Debug {
		level = slog.LevelDebug
	}
	log := slog.New(slog.NewTextHandler(boundedLog{os.Stderr}, &slog.HandlerOptions{Level: level}))
	cfg := daemon.Config{
		Runner: newRunner(log), Version: wire.Release(), Log: log,
		Digest: digestOf(exe), Start: startWorker, Become: become.Config{Binary: exe, Dir: string(h), Log: log},
	}
	opt := daemon.ServeOptions{Port: c.Port, Listen: c.Listen, Unit: c.Unit, Ready: func(home.Serving) {
		say("ready")
		home.Notify("READY=1\nMAINPID=" + strconv.Itoa(os.Getpid()))
	}}
	if c.Unit != "" {
		handover := make(chan os.Signal, 1)
		signal.Notify(handover, syscall.SIGUSR2)
		opt.Handover = handover
		opt.Succeed = func() error { return succeed(h, c.Unit) }
	}
	return daemon.Serve(ctx, h, cfg, opt)
}

// succeed starts the program that is installed now within our unit. It becomes
// the unit's main process when it says that it is ready; we may run on.
func succeed(h home.Home, unit string) error {
	h.AdoptLoginLimits()
	cmd := exec.Command(filepath.Join(string(h), "bin", "volant-agent"), "serve", "--home", string(h), "--unit", unit)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("starting the new agent: %w", err)
	}
	// Before we end: an ending main process is a service that failed.
	home.Notify("MAINPID=" + strconv.Itoa(cmd.Process.Pid))
	go func() { // ends with the successor, or this process
		// systemd does not see our child fail. As the main process, we cause a restart.
		if cmd.Wait() != nil && h.Serving() == nil {
			home.Notify("MAINPID=" + strconv.Itoa(os.Getpid()))
		}
	}()
	return nil
}

// digestOf is the beginning of the program's SHA-256: bootstrap names the file
// by it.
func digestOf(exe string) string {
	if d, ok := strings.CutPrefix(filepath.Base(exe), "volant-agent-"); ok && len(d) == 16 {
		if _, err := strconv.ParseUint(d, 16, 64); err == nil {
			return d
		}
	}
	return ""
}

// boundedLog keeps a log file small. The file is open for appending, so
// truncating it is all there is to do.
type boundedLog struct{ *os.File }

// Write implements io.Writer.
func (b boundedLog) Write(p []byte) (int, error) {
	if st, err := b.Stat(); err == nil && st.Mode().IsRegular() && st.Size() > maxLog {
		_ = b.Truncate(0)
	}
	return b.File.Write(p)
}

// limitFlags are limits.Limits as options.
type limitFlags struct {
	CPUs   int   `name:"cpus" hidden:"" help:"Number of CPUs for the agent's own work. 0 is the default, and -1 removes the limit."`
	Memory int64 `hidden:"" help:"Bytes of memory for the agent's own work. 0 is the default, and -1 removes the limit."`
}

type workerCmd struct {
	limitFlags
	Ends        bool `name:"ends-on-usr1" hidden:"" help:"Tells other processes that SIGUSR1 ends this worker when it is idle."`
	Purge       bool `hidden:"" help:"Remove the worker cache of this user."`
	KeepUndo    bool `hidden:"" help:"With --purge, keep the undo store of this user."`
	SharedUsers bool `hidden:"" help:"List the users that other agents have become."`
	Expire      bool `hidden:"" help:"Remove expired runs from the undo store of this user, and print the time until the next expires."`

	UndoJob   string `hidden:"" help:"Remove data from the undo store of this user as this job says, and print the result."`
	AgentHome string `hidden:"" help:"The directory of a transient agent, or of root's agent if it is not the usual one."`
	AgentUID  string `name:"agent-uid" hidden:"" help:"The UID of the agent."`
}

// Run implements the command.
func (c workerCmd) Run() error {
	limits.Apply(limits.Limits(c.limitFlags))
	if c.UndoJob != "" {
		return runUndoJob(home.Home(c.AgentHome), c.UndoJob)
	}
	if c.Expire {
		if next, more := undo.Open(home.WorkerUndo(home.Home(c.AgentHome))).Expire(); more {
			fmt.Println(next)
		}
		return nil
	}
	if c.SharedUsers {
		for _, name := range home.UsersOfOtherAgents() {
			fmt.Println(name)
		}
		return nil
	}
	if c.Purge {
		home.LeaveUndo(c.AgentUID)
		err := errors.Join(purgeGuards(c.KeepUndo), home.PurgeWorker(home.Home(c.AgentHome), c.KeepUndo), purgeDownloads(context.Background(), c.KeepUndo))
		if err != nil {
			fmt.Println(err) // the agent reads it there
		}
		return err
	}
	// The agent ends us by closing our input; a terminal's signals are not ours.
	proc.IgnoreSignals(syscall.SIGHUP, syscall.SIGINT)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
	in, out, err := stdio.Take()
	if err != nil {
		return err
	}
	return workers.Run(ctx, home.Home(c.AgentHome), c.AgentUID, newRunner(log), log, in, out)
}

type releaseCmd struct {
	Command []string `arg:"" passthrough:"" help:"The command."`
}

// Run implements the command: a Python module is about to run that command.
func (c *releaseCmd) Run() error {
	idle.Before(context.Background(), c.Command, "/")
	return nil
}

type uninstallCmd struct {
	homeFlag
	KeepUndo bool `hidden:"" help:"Keep the undo stores of become users."`
	KeepHome bool `hidden:"" help:"Keep the agent's home if it has undo data."`
}

// Run implements the command.
func (c *uninstallCmd) Run() error {
	h, err := c.home()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	credential, err := home.ReadCredential(os.Stdin)
	if err != nil {
		return err
	}
	if err := h.CheckHost(); err != nil {
		return err
	}
	warnOfJobs(h)    // before the checks, which its pause would outdate
	if !c.KeepUndo { // otherwise the guards stay
		if err := lockout.CheckUnarmed(); err != nil {
			return err
		}
	}
	rpmDatabase, _ := packages.RPMStamp()
	if err := h.CheckPackageTasks(rpmDatabase); err != nil {
		return err
	}
	keep := home.Keep{SharedUndo: c.KeepUndo, Home: c.KeepHome}
	return errors.Join(purgeGuards(c.KeepUndo), h.Uninstall(ctx, credential, keep), purgeDownloads(ctx, c.KeepUndo))
}

// warnOfJobs warns of async tasks. On a terminal it leaves time to cancel. It asks nothing, because
// a script under ssh -t and sudo cannot be told from a person.
func warnOfJobs(h home.Home) {
	count := home.CountJobs(h)
	if count == 0 {
		return
	}
	tasks := plural.Count(count, "async task")
	fmt.Fprintf(os.Stderr, "Warning: this host is still running %s, which an uninstall stops.\n", tasks)

	if _, err := unix.IoctlGetInt(unix.Stderr, unix.TIOCGPGRP); err == nil {
		const pause = 10 * time.Second
		fmt.Fprintf(os.Stderr, "Press Ctrl-C within %s to keep the agent.\n", pause)
		time.Sleep(pause)
	}
}

type sweepCmd struct {
	homeFlag
}

// Run implements the command: a transient agent was killed, or has left a background job.
func (c *sweepCmd) Run() error {
	home.Home(c.Home).Sweep()
	return nil
}

type bridgeCmd struct {
	homeFlag
}

// Run implements the command: the far end of a controller that comes through SSH.
func (c *bridgeCmd) Run() error {
	h, err := c.home()
	if err != nil {
		return err
	}
	return daemon.Bridge(h, os.Stdin, os.Stdout, func() error {
		_, err := fmt.Printf("\n%s\n", enrol.BridgeMark)
		return err
	})
}
