package home

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"volant/hostagent/idle"
	"volant/hostagent/proc"
	"volant/hostagent/unitfile"
	"volant/internal/agenthome"
	"volant/stage"
)

const (
	uninstalling = "uninstalling"   // file in the home, see Home
	endTimeout   = 15 * time.Second // for agents to end what they run, before they are killed
)

// UninstallSignal asks a background job to end and to remove its files, because the agent
// is being uninstalled.
const UninstallSignal = syscall.SIGUSR1

// ErrUninstalled is why such a job ends.
var ErrUninstalled = errors.New("the agent is being uninstalled")

// Keep says what an uninstall leaves.
type Keep struct {
	SharedUndo bool // the undo stores of become users, which other logins share
	Home       bool // the home, if it has undo data
}

// Uninstall ends the agent and everything that it runs, and removes its home. No other
// agent can start there meanwhile.
//
// Where the agent itself runs the uninstall, in a sub-task, that sub-task may finish.
func (h Home) Uninstall(ctx context.Context, credential agenthome.Credential, keep Keep) error {
	if err := h.CheckHost(); err != nil {
		return err
	}
	if err := h.Serving().CheckUser(); err != nil {
		return err
	}
	var errs []error
	var lock *os.File
	if _, err := os.Stat(string(h)); err == nil {
		if lock, err = h.lock(ctx, "enrol.lock", startTimeout); err != nil {
			return err
		}
		defer lock.Close() //nolint:errcheck // it is removed with the home
	}
	own := ancestors(os.Getpid())
	agents := h.processes()
	inside := slices.ContainsFunc(agents, func(p process) bool { return slices.Contains(own, p.pid) })
	started := descendants(agents)
	if !inside {
		if err := writeFile(h.Path(uninstalling), nil); err != nil && !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	u := h.unit(false)
	if u != nil {
		errs = append(errs, u.remove(ctx))
	}
	errs = append(errs, h.SystemFiles().remove())
	if inside {
		if s := h.Serving(); s != nil {
			s.Unit = "" // the unit was removed above
			errs = append(errs, h.Stop(ctx, s))
		}
		jobs := slices.DeleteFunc(agents, func(p process) bool { return !p.job || slices.Contains(own, p.pid) })
		end(ctx, jobs, descendants(jobs))
	} else {
		end(ctx, agents, started)
	}
	undoData, _ := os.ReadDir(h.Undo()) // it may not exist
	keepsHome := keep.Home && len(undoData) > 0 && !inside
	if !keepsHome {
		errs = append(errs, h.BecomeUsers().purgeAll(ctx, credential, keep.SharedUndo))
	}
	if u != nil && !unitfile.LingeringOff() { // the agent's tasks may have prevented it until now
		u.releaseLingering(ctx)
	}
	if keepsHome {
		_ = os.Remove(h.Path("link")) // usermod cannot move a socket to another file system
		return errors.Join(append(errs, os.Remove(h.Path(uninstalling)))...)
	}
	if lock != nil && h.isSystem() && len(otherLogins()) > 0 {
		errs = append(errs, removeAgentFiles(h))
	} else {
		errs = append(errs, h.removeOpen(lock))
	}
	if os.Getuid() == 0 {
		_ = os.Remove(idle.ReleasedFile)
	}
	h.removeParents()
	return errors.Join(errs...)
}

// Uninstalled reports whether the agent is being removed.
func (h Home) Uninstalled() bool {
	_, err := os.Stat(h.Path(uninstalling))
	return err == nil
}

// stillLocked reports whether lock is still the home's lock file. The file may have been
// removed with the home while we waited for it.
func (h Home) stillLocked(lock *os.File, name string) bool {
	a, err := lock.Stat()
	if err != nil {
		return false
	}
	b, err := os.Stat(h.Path(name))
	return err == nil && os.SameFile(a, b)
}

// process identifies a running process by its PID and start time, since PIDs are reused.
type process struct {
	pid   int
	start string
	job   bool // a background job
}

func (p process) alive() bool { return stage.Alive(p.pid, p.start) }

// serves reports whether the process is an agent, and not a worker, a bridge or a job.
func (p process) serves() bool {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", p.pid))
	return err == nil && strings.Contains(string(b), "\x00serve\x00")
}

// processes are those that run the home's program: agents, also earlier ones that
// finish their sub-tasks, bridges and background jobs. Those of containers are left out.
func (h Home) processes() (list []process) {
	var s Serving
	if b, err := os.ReadFile(h.Path("agent.json")); err == nil && json.Unmarshal(b, &s) == nil && stage.Alive(s.PID, s.Start) {
		list = append(list, process{pid: s.PID, start: s.Start})
	}
	for pid, words := range proc.Commands("/proc") {
		if len(words) < 2 || !h.hasProgram(words[0]) || words[1] == "uninstall" || words[1] == "enrol" || words[1] == "enroll" {
			continue // an enrolling process waits for our lock, and then gives up
		}
		p := process{pid, stage.ProcessStart(pid), words[1] == "job"}
		if p.job && errors.Is(syscall.Kill(pid, 0), syscall.EPERM) {
			continue // another user's: see PurgeWorker
		}
		if pid != os.Getpid() && proc.Shares(pid, string(h)) && p.alive() && !slices.Contains(list, p) {
			list = append(list, p)
		}
	}
	return list
}

// CountJobs returns the number of async tasks that an uninstall by this process would stop. It
// misses those of a become user that has its own copy of the program.
func CountJobs(h Home) (count int) {
	callers := ancestors(os.Getpid())
	for pid, words := range proc.Commands("/proc") {
		isJob := len(words) > 1 && words[1] == "job" && h.hasProgram(words[0])
		if isJob && !slices.Contains(callers, pid) && proc.Shares(pid, string(h)) {
			count++
		}
	}
	return count
}

// hasProgram reports whether path is a program of the home, or root's copy that the home links to.
func (h Home) hasProgram(path string) bool {
	if strings.HasPrefix(path, h.Path("bin")+"/") {
		return true
	}
	if !strings.HasPrefix(filepath.Base(path), "volant-agent-") {
		return false
	}
	target, err := filepath.EvalSymlinks(h.Path("bin/volant-agent"))
	return err == nil && filepath.Dir(target) == filepath.Dir(path)
}

// endOrphans ends agents whose home was removed by something other than an uninstall, or whose
// record is damaged. An agent that serves, or is about to, holds the home's lock.
func (h Home) endOrphans(ctx context.Context) {
	lock, err := h.lock(ctx, "lock", 0)
	if err == nil {
		defer lock.Close() //nolint:errcheck // nothing was written
	} else if h.lastServing() != nil { // the holder is starting
		return
	}
	for _, p := range h.processes() {
		if p.serves() {
			_ = syscall.Kill(p.pid, syscall.SIGTERM) // an agent that is finishing its sub-tasks is not affected
			_ = syscall.Kill(p.pid, syscall.SIGCONT)
		}
	}
}

// descendants returns all descendants of the listed processes.
func descendants(list []process) (started []process) {
	parents := parentsOf()
	for pid := range parents {
		for p := parents[pid]; p > 1; p = parents[p] {
			if slices.ContainsFunc(list, func(a process) bool { return a.pid == p }) {
				started = append(started, process{pid: pid, start: stage.ProcessStart(pid)})
				break
			}
		}
	}
	return started
}

// end asks the listed processes to exit, and waits for them until the timeout. It then kills what remains of
// them and of their descendants, which are in started.
func end(ctx context.Context, list, started []process) {
	for _, p := range list {
		switch {
		case !p.alive():
		case p.job:
			_ = syscall.Kill(p.pid, UninstallSignal)
		default:
			_ = syscall.Kill(p.pid, syscall.SIGTERM)
		}
	}
	left := func(p process) bool { return p.alive() }
	for until := time.Now().Add(endTimeout); slices.ContainsFunc(list, left) && time.Now().Before(until) && ctx.Err() == nil; {
		time.Sleep(20 * time.Millisecond)
	}
	for _, p := range append(slices.Clone(list), started...) {
		if p.alive() { // those of other users end with their input
			_ = syscall.Kill(p.pid, syscall.SIGKILL)
		}
	}
}

// parentsOf maps every process to its parent.
func parentsOf() map[int]int {
	parents := map[int]int{}
	for pid := range proc.PIDs("/proc") {
		b, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
		if err != nil {
			continue
		}
		var parent int
		var state string
		rest := string(b[strings.LastIndexByte(string(b), ')')+1:]) // a name may hold anything
		if _, err := fmt.Sscan(rest, &state, &parent); err == nil {
			parents[pid] = parent
		}
	}
	return parents
}

// ancestors returns the parent of pid, its parent, and so on.
func ancestors(pid int) (list []int) {
	parents := parentsOf()
	for p := parents[pid]; p > 1 && len(list) < 1000; p = parents[p] {
		list = append(list, p)
	}
	return list
}
