package home

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// startTimeout bounds the wait for a started agent to listen.
const startTimeout = 20 * time.Second

// Start starts the installed program without a unit, unless an agent serves.
func (h Home) Start(ctx context.Context) error {
	lock, err := h.lock(ctx, "enrol.lock", startTimeout)
	if err != nil {
		return err
	}
	defer lock.Close() //nolint:errcheck // it is only locked
	if h.Serving() != nil {
		return nil
	}
	h.Upgrade().restorePrevious()
	return h.start(ctx, h.Path(program))
}

// replace stops s, unless it is nil, and starts another agent: the installed program in the unit
// u, or else exe.
func (h Home) replace(ctx context.Context, s *Serving, u *unit, exe string) (*Serving, error) {
	if s != nil {
		inUnit := s.Unit != ""
		if inUnit && u != nil { // the agent that replaces it starts from the unit
			_ = u.install(ctx)
		}
		if err := h.Stop(ctx, s); err != nil {
			return nil, err
		}
		if s = h.Serving(); inUnit && s != nil {
			return s, nil
		}
	}

	var unitErr error
	if u != nil {
		if unitErr = u.start(ctx); unitErr == nil {
			if s = h.Serving(); s != nil {
				return s, nil
			}
		}
	}

	_ = os.Truncate(h.Path("log"), 0) // there may be none
	if err := h.start(ctx, exe); err != nil {
		return nil, errors.Join(err, unitErr)
	}
	if s = h.Serving(); s == nil {
		return nil, errors.New("the agent exited immediately after it started; see its log in " + h.Path("log"))
	}
	return s, nil
}

// serveArgs are the arguments of an agent without a unit. Every release understands them.
func (h Home) serveArgs() []string {
	args := []string{"serve", "--home", string(h)}
	settings := h.ListenSettings()
	if settings.Port != 0 {
		args = append(args, "--port", strconv.Itoa(settings.Port))
	}
	if settings.Listen != "" {
		args = append(args, "--listen", settings.Listen)
	}
	return args
}

// start starts exe as an agent without a unit.
func (h Home) start(ctx context.Context, exe string) error {
	command := append([]string{exe}, h.serveArgs()...)
	// The user may have no service manager.
	if scope := userScope(); scope != nil && launch(ctx, h, append(scope, command...)) == nil {
		return nil
	}
	return launch(ctx, h, command)
}

// ErrStart says that the agent's program runs on the host, but not as a resident agent.
var ErrStart = errors.New("starting the agent")

// launch runs the command of an agent, and waits until that reports on a pipe that it listens.
func launch(ctx context.Context, h Home, command []string) error {
	r, w, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("%w: %w", ErrStart, err)
	}
	defer r.Close() //nolint:errcheck // nothing was written
	err = h.detach(command[0], append(command[1:], "--ready-fd", "3"), w)
	_ = w.Close()
	if err != nil {
		return fmt.Errorf("%w: %w", ErrStart, err)
	}

	stop := context.AfterFunc(ctx, func() { _ = r.SetReadDeadline(time.Now()) })
	defer stop()
	_ = r.SetReadDeadline(time.Now().Add(startTimeout))
	line, _ := bufio.NewReader(r).ReadString('\n')
	switch line = strings.TrimSpace(line); {
	case line == "ready":
		return nil
	case line != "":
		return fmt.Errorf("%w: %s", ErrStart, line)
	}
	return fmt.Errorf("%w: it exited before it started listening; see its log in %s", ErrStart, h.Path("log"))
}

// detach starts a process in a session of its own. It writes to the log, and inherits no other
// descriptors than files.
func (h Home) detach(name string, args []string, files ...*os.File) error {
	log, err := os.OpenFile(h.Path("log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() //nolint:errcheck // nothing was written

	cmd := exec.Command(name, args...) //nolint:noctx // it outlives us
	cmd.Dir, _ = os.UserHomeDir()
	if st, err := os.Stat(cmd.Dir); err != nil || !st.IsDir() { // the account may have no home directory
		cmd.Dir = "/"
	}
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = log, log, files
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	return cmd.Process.Release()
}
