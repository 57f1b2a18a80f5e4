package runner

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"volant/hostagent/home"
	"volant/hostagent/lockout/gate"
	"volant/hostagent/modules"
	"volant/hostagent/proc"
	"volant/hostagent/subtask"
	"volant/hostagent/undo/observe"
	"volant/internal/filelock"
	"volant/internal/py/value"
	"volant/internal/source"
	"volant/stage"
	"volant/wire"
	"volant/wire/frame"
)

// jobLock is the file in a job's directory that its process keeps locked.
const jobLock = ".lock"

// RunJob is a background job: it reads what to do from in, says on out that it
// has, runs it for at most its time and leaves the result in its status file.
// It closes out once the module is running.
// Both binaries have it as their command `job`.
func RunJob(ctx context.Context, in io.Reader, out io.WriteCloser, log *slog.Logger) error {
	b, err := io.ReadAll(io.LimitReader(in, maxSpec))
	if err != nil {
		return err
	}
	var s jobSpec
	if err := json.Unmarshal(b, &s); err != nil {
		return fmt.Errorf("reading the job: %w", err)
	}
	release, err := holdHome(home.Home(filepath.Dir(s.Cache)))
	if err != nil {
		return err
	}
	defer release()
	defer os.RemoveAll(s.Dir) //nolint:errcheck // sweepJobs tries again
	lock, err := lockJob(s.Dir)
	if err != nil {
		return fmt.Errorf("locking the job's directory: %w", err)
	}
	defer lock.Close() //nolint:errcheck // it is only locked
	host, _ := os.Hostname()
	_, _ = lock.WriteString(host) // for sweepJobs
	t := new(wire.Task)
	if err := frame.Unmarshal(s.Task, t); err != nil {
		return fmt.Errorf("reading the job's task: %w", err)
	}
	if mayChange(t) { // before the sub-task that starts the job ends
		defer observe.New(observe.Options{Private: filepath.Dir(s.Cache)}).Announce(trackedBy(t))()
	}
	running := sync.OnceFunc(func() { _ = out.Close() }) // the reader waits for a limited time
	defer running()
	if _, err := out.Write([]byte(".")); err != nil {
		return fmt.Errorf("reporting the start of the job: %w", err)
	}
	if _, inGo := modules.Table[builtin(t.Module)]; inGo && t.Native {
		running()
	}
	var group atomic.Int64
	admitted, leave, err := gate.Enter(ctx, t, "", &group)
	if err == nil {
		err = s.run(admitted, t, &group, running, log)
		leave()
	}
	if errors.Is(context.Cause(ctx), home.ErrUninstalled) { // nobody will ask what became of it
		_ = os.RemoveAll(s.Dir)
		_ = os.Remove(s.Status)
		_ = os.Remove(filepath.Dir(s.Status)) // if it is empty
	}
	return err
}

// holdHome is Home.Hold for a job. It also releases a transient home when SIGTERM ends the process,
// or a job that shuts the machine down would leave that home in its image.
func holdHome(h home.Home) (release func(), err error) {
	if release, err = h.Hold(); err != nil || !h.Transient() {
		return release, err
	}
	release = sync.OnceFunc(release)
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	go func() { // ends with the process
		<-terminated
		release()
		os.Exit(128 + int(syscall.SIGTERM))
	}()
	return release, nil
}

// lockJob marks a job's directory as in use by this process.
func lockJob(dir string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, jobLock), os.O_CREATE|os.O_RDWR|syscall.O_CLOEXEC, 0o600)
	if err != nil {
		return nil, err
	}
	if err := filelock.TryLock(f); err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}

// jobOrphan is the age from which an unlocked directory is nobody's.
const jobOrphan = 2 * jobBegins

// sweepJobs removes directories of this host's jobs that were killed. Hosts that share dir may
// not see each other's locks.
func sweepJobs(dir string) {
	host, _ := os.Hostname()
	entries, err := os.ReadDir(dir)
	if err != nil {
		return
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), jobDirPrefix) || !e.IsDir() {
			continue
		}
		d := filepath.Join(dir, e.Name())
		st, err := os.Lstat(d)
		if err != nil || time.Since(st.ModTime()) < jobOrphan {
			continue
		}
		if other, _ := source.Read(nil, filepath.Join(d, jobLock), 4096); len(other) > 0 && string(other) != host {
			continue
		}
		lock, err := lockJob(d)
		if err != nil {
			continue // at work, or another user's
		}
		_ = os.RemoveAll(d)
		_ = lock.Close()
	}
}

// jobGrace is how long ending a job's processes may take before its status
// says that its time is over regardless.
const jobGrace = 5 * time.Second

// jobOver is how long after its limit a job's status first says that its time
// is over: ansible-core's async_wrapper sleeps that long between killing the
// module and writing, and a poll at the limit must not depend on who is first.
const jobOver = time.Second

// run is the job itself. It stores its latest process group in group, and then calls running.
func (s *jobSpec) run(ctx context.Context, t *wire.Task, group *atomic.Int64, running func(), log *slog.Logger) error {
	r := New(Options{Log: log, Memory: s.Memory, OneTask: true, KeepStderr: true})
	defer r.Close() //nolint:errcheck // the status has been written
	henv := &subtask.Env{
		Session: "job", Staging: func() string { return s.Dir }, Cache: s.Cache, Home: s.Home, Cwd: s.Cwd, Environ: s.Environ, Umask: s.Umask, Log: log,
		Layout: func(_ context.Context, m stage.Hash) (string, error) {
			if dir, ok := s.Layouts[wire.Hash(m).String()]; ok {
				return dir, nil
			}
			return "", fmt.Errorf("manifest %s is not staged for this job", wire.Hash(m))
		},
		Forked: func(g int) {
			group.Store(int64(g))
			running()
		},
		Send: func(context.Context, string) (int64, error) {
			return 0, errors.New("a background job cannot send files")
		},
	}
	type end struct {
		out *wire.Outcome
		err error
	}
	late := time.Now().Add(jobLimit(s.Seconds, t.Polled))
	limit, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	changesPackages := func() bool { return !t.Check && group.Load() != 0 && proc.ChangesPackages(t.Module, int(group.Load())) }
	expiry := time.AfterFunc(time.Until(late), func() { // ends with limit
		proc.AwaitPackages(changesPackages, limit.Done())
		cancel(nil)
	})
	defer expiry.Stop()
	if t.Polled {
		go func() { // ends with limit
			if s.awaitStop(limit) {
				proc.AwaitPackages(changesPackages, limit.Done())
				cancel(errJobStopped)
			}
		}()
	}
	stopped := func() bool { return errors.Is(context.Cause(limit), errJobStopped) }
	ended := make(chan end, 1)
	go func() { // ends with the module; one that hangs ends with this process
		out, err := r.Run(limit, henv, t)
		ended <- end{out, err}
	}()
	select {
	case e := <-ended:
		if limit.Err() == nil || e.err == nil {
			res := jobResult(e.out, e.err, filepath.Base(s.Status))
			if censors(t) {
				dropUnusedSecrets(res)
			}
			return writeStatus(s.Status, res)
		}
	case <-limit.Done():
		if g := group.Load(); g > 1 && !stopped() { // a stopped module gets SIGTERM first, like any task
			_ = syscall.Kill(-int(g), syscall.SIGKILL)
		}
		select {
		case <-ended:
		case <-time.After(jobGrace):
		}
	}
	if stopped() {
		if g := group.Load(); g > 1 { // a child may have ignored SIGTERM
			_ = syscall.Kill(-int(g), syscall.SIGKILL)
		}
		return writeStatus(s.Status, value.DictOf("msg", errJobStopped.Error(), "failed", true, wire.JobStopped, true))
	}
	over := time.NewTimer(jobOver - min(jobOver, time.Since(late)))
	defer over.Stop()
	select {
	case <-over.C:
	case <-ctx.Done():
		return ctx.Err()
	}
	pid := group.Load()
	if pid == 0 {
		pid = int64(os.Getpid())
	}
	return writeStatus(s.Status, value.DictOf("msg", "Timeout exceeded", "failed", true, "child_pid", pid))
}

// jobLimit returns when a job is killed. ansible-core looks at a job of over five seconds only
// every five seconds, and iptables_state rolls back in that margin. The controller gives up a
// polled job at its limit.
func jobLimit(seconds int64, polled bool) time.Duration {
	const step = 5
	over := seconds % step
	if !polled && seconds > step && over != 0 {
		seconds += step - over
	}
	return time.Duration(seconds) * time.Second
}

// jobResult is what a finished job's status file holds.
func jobResult(out *wire.Outcome, err error, id string) *value.Dict {
	text := ""
	switch {
	case err != nil:
		text = err.Error()
	case out.Fault != nil:
		text = out.Fault.Text
	default:
		d := out.Result.Dict
		d.Delete("_ansible_parsed")
		return d
	}
	return value.DictOf("failed", true, "msg", text, "ansible_job_id", id)
}
