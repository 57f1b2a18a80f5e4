package lockout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/lockout/gate"
	"volant/hostagent/unitfile"
	"volant/internal/agenthome"
	"volant/wire"
)

// How long a run waits for the deadline of another run's guard, and then for its revert.
const (
	awaitDeadline = 2 * time.Minute
	awaitRevert   = 2 * time.Minute
)

// unarmedAt is a modification time of the directory of units at which it had no guard's unit.
var unarmedAt atomic.Int64

// OtherGuards returns the IDs of the guards that do not belong to the run of own, which may be nil. Every
// user can tell, and on a host without guards it takes one system call.
func OtherGuards(own *wire.UndoScope) []string {
	var st unix.Stat_t
	if unix.Stat(unitfile.Dir, &st) != nil || st.Ctim.Nano() == unarmedAt.Load() {
		return nil
	}
	settled := time.Since(time.Unix(st.Ctim.Unix())) > 2*time.Second // a later change gets another time
	h := thisHost()
	if len(h.guardUnits()) == 0 {
		if settled {
			unarmedAt.Store(st.Ctim.Nano())
		}
		return nil
	}
	own = cmp.Or(own, new(wire.UndoScope))
	return h.otherGuards(own.Run, own.Guard)
}

// guardUnits returns the IDs of the guards that have a unit. Only root can list their directories.
func (h *host) guardUnits() (ids []string) {
	entries, _ := os.ReadDir(h.path(unitfile.Dir)) // without systemd there are none
	for _, e := range entries {
		name, ok := strings.CutPrefix(e.Name(), gate.UnitPrefix)
		id := strings.TrimSuffix(name, ".service")
		if ok && gate.Dir(id) != "" {
			ids = append(ids, id)
		}
	}
	return ids
}

// otherGuards returns the IDs of the guards that are armed or reverting, except own and those of run.
func (h *host) otherGuards(run, own string) []string {
	ids := slices.DeleteFunc(h.guardUnits(), func(id string) bool {
		g := h.peek(id)
		return id == own || !exists(g.file(stateFile)) || run != "" && g.Run == run
	})
	return ids[:min(len(ids), wire.MaxGuards)]
}

// peek returns a guard with only its timer, which is empty if this user cannot read it.
func (h *host) peek(id string) *guard {
	g := &guard{host: h, ID: id}
	if readJSON(g.file(timerFile), &g.timer) != nil {
		_ = readJSON(g.file(stateFile), &g.timer) // root can
	}
	return g
}

// ErrWaiting means that a guard has restored access and waits for a login.
var ErrWaiting = errors.New("the host waits for a new login")

// Await waits until the host has no guards but those of the run of own, and returns how each ended. It
// fails at once if a deadline is too far away, and otherwise after some minutes. With canLogIn,
// it may end with ErrWaiting.
func Await(ctx context.Context, own *wire.UndoScope, canLogIn bool) (map[string]wire.LockoutState, error) {
	return thisHost().await(ctx, own, canLogIn)
}

func (h *host) await(ctx context.Context, own *wire.UndoScope, canLogIn bool) (map[string]wire.LockoutState, error) {
	gates := map[string]int{}
	defer func() {
		for _, fd := range gates {
			_ = unix.Close(fd)
		}
	}()
	for waited := time.Duration(0); ; waited += pollEvery {
		ids := h.otherGuards(own.Run, own.Guard)
		if len(ids) == 0 {
			break
		}
		for _, id := range ids {
			g := h.peek(id)
			if canLogIn && g.stage() == stageWaiting {
				return nil, ErrWaiting
			}
			if err := g.worthWaiting(waited); err != nil {
				return nil, err
			}
			_, held := gates[id]
			if !held {
				gates[id] = g.openGate()
			}
		}
		if err := h.clock.sleep(ctx, pollEvery); err != nil {
			return nil, err
		}
	}
	ended := map[string]wire.LockoutState{}
	for id, fd := range gates {
		ended[id] = endOf(fd)
	}
	return ended, nil
}

// worthWaiting returns the reason to give up on a guard after some time, or nil.
func (g *guard) worthWaiting(waited time.Duration) error {
	run := "another run"
	if g.Run != "" {
		run = fmt.Sprintf("run %.100s", g.Run)
	}
	left := g.leftAt(g.clock.uptime())
	switch {
	case g.decided() && waited < awaitDeadline+awaitRevert:
		return nil
	case g.decided():
		return fmt.Errorf("the host is still reverting %s (--revert-on-lockout)", run)
	case waited+max(left, 0) <= awaitDeadline:
		return nil
	case left > 0:
		return fmt.Errorf("the host is armed for %s (--revert-on-lockout), and reverts it in %s unless that run renews or confirms it", run, left.Round(time.Second))
	}
	return fmt.Errorf("the host is still armed for %s (--revert-on-lockout), and may revert it", run)
}

// openGate returns a descriptor that follows the gate file through its renaming and removal, or -1.
func (g *guard) openGate() int {
	for _, name := range []string{gate.Open, gate.Closed} {
		fd, err := unix.Open(g.file(name), unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err == nil {
			return fd
		}
	}
	return -1
}

// endOf tells from the last name of a gate file how its guard ended. Only the guard's login user gets its verdict.
func endOf(fd int) wire.LockoutState {
	path, _ := os.Readlink("/proc/self/fd/" + strconv.Itoa(fd))
	path = strings.TrimSuffix(path, " (deleted)")
	switch {
	case strings.HasSuffix(path, "/"+gate.Open):
		return wire.LockoutDisarmed
	case strings.HasSuffix(path, "/"+gate.Closed):
		return wire.LockoutReverted
	}
	return wire.LockoutUnknown
}

// CheckUnarmed returns an error while a guard is armed or reverting. An uninstall would remove the
// guard, or the undo data that it needs.
func CheckUnarmed() error { return thisHost().checkUnarmed() }

func (h *host) checkUnarmed() error {
	if ids := h.otherGuards("", ""); len(ids) > 0 {
		return agenthome.ArmedError(h.peek(ids[0]).Run)
	}
	return nil
}
