package lockout

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/hostagent/lockout/gate"
	"volant/internal/filelock"
	"volant/wire"
)

// atEveryStep calls test with 1, 2 and so on, until it reports that its process did not crash.
func atEveryStep(t *testing.T, least int, test func(n int, when string) (crashed bool)) {
	t.Helper()
	n := 1
	for test(n, fmt.Sprint("after a crash at step ", n)) {
		n++
	}
	if n < least {
		t.Errorf("the process had %d steps, want at least %d", n, least)
	}
}

func TestRevertWithoutAWaitCompletesAfterTwoCrashes(t *testing.T) {
	atEveryStep(t, 40, func(n int, when string) bool {
		f := newFakeHost(t)
		f.lockOut()
		crashed := f.crashes(n, f.service)
		if f.elapsed < duration && f.addresses != "" {
			t.Fatalf("%s: the revert began after %s, want %s", when, f.elapsed, duration)
		}
		f.crashes(n/2+1, f.service)
		f.service()
		f.wantReverted(when)
		if f.elapsed > duration {
			t.Fatalf("%s: the revert took until %s, want at most %s", when, f.elapsed, duration)
		}
		return crashed
	})
}

func TestDisarmedGuardNeverReverts(t *testing.T) {
	wantKept := func(f *fakeHost, when string) {
		f.elapsed += 10 * duration
		f.service()
		if f.rules != badRule || f.config != "bad" {
			t.Fatalf("%s: the disarmed guard has reverted the run", when)
		}
		f.wantFiles(when)
	}
	atEveryStep(t, 8, func(n int, when string) bool { // the controller repeats a request without a reply
		f := newFakeHost(t)
		f.lockOut()
		disarm := func() { f.request(wire.LockoutDisarm, guardID, "first") }
		crashed := f.crashes(n, disarm)
		disarm()
		wantKept(f, when)
		return crashed
	})
	atEveryStep(t, 8, func(n int, when string) bool {
		f := newFakeHost(t)
		g := f.lockOut()
		crashed := f.crashes(n, f.service)
		decided := g.decided() || exists(g.verdictPath(verdictSuffix))
		state := f.request(wire.LockoutDisarm, guardID, "first").State
		switch {
		case state == wire.LockoutDisarmed && !decided:
			wantKept(f, when)
		case state == wire.LockoutReverted && decided:
			f.service()
			f.wantReverted(when)
		default:
			t.Fatalf("%s: disarming gave the state %s, although decided = %v", when, state, decided)
		}
		return crashed
	})
}

func TestInterruptedArmingLeavesNoTimerWithoutAService(t *testing.T) {
	atEveryStep(t, 16, func(n int, when string) bool {
		f := newFakeHost(t)
		crashed := f.crashes(n, func() { f.request(wire.LockoutArm, guardID, "first") })
		if len(f.otherGuards("second", "")) > 0 && !f.started {
			t.Fatalf("%s: other runs wait for a guard that does not run", when)
		}
		return crashed
	})
}

func TestNetworkIsRestoredBeforeAnyStoreIsAsked(t *testing.T) {
	f := newFakeHost(t)
	g := f.lockOut()
	f.remote, f.remoteChanged = "/nfs/ops/undo", true
	f.must(os.Symlink(f.remote, g.file(gate.Private(g.Recipient)+"/store")))
	f.service()
	f.wantReverted("with a store that needs the network")
	first := func(word string) int {
		return slices.IndexFunc(f.commands, func(c command) bool { return slices.Contains(c.args, word) })
	}
	if first("add") > first("store") || first("iptables-restore") > first("store") {
		t.Errorf("expected the address and the rules to be restored first, got the commands %v", f.commands)
	}
}

func TestOnlySubTasksDelayTheRevert(t *testing.T) {
	for name, wantDelay := range map[string]bool{gate.Open: false, timerFile: false, "private": true} {
		f := newFakeHost(t)
		g := f.lockOut()
		file, err := os.Open(g.file(strings.Replace(name, "private", gate.Private(g.Recipient), 1)))
		f.must(err)
		f.must(filelock.LockShared(file))
		f.sleeping = func() {
			if f.elapsed == duration+drainWithin {
				if f.addresses == "" || f.config != "bad" {
					t.Error("expected the network, but no file, to be restored while a sub-task runs")
				}
				_ = file.Close()
			}
		}
		f.service()
		_ = file.Close()
		f.wantReverted("with a lock on " + name)
		if delayed := f.elapsed > duration; delayed != wantDelay {
			t.Errorf("with a lock on %s, the revert ended after %s; want a delay: %v", name, f.elapsed, wantDelay)
		}
	}
}

func TestServiceIsReloadedIfItsFileIsNotListed(t *testing.T) {
	f := newFakeHost(t)
	f.lockOut()
	f.truncated = true
	f.service()
	if v := f.wantReverted("with a truncated list"); v.Omitted != 2 {
		t.Errorf("the verdict counts %d omitted items, want one of each stage", v.Omitted)
	}
}

func TestStoreThatIsKilledIsAskedAgain(t *testing.T) {
	f := newFakeHost(t)
	f.lockOut()
	f.killed = 1
	f.service()
	f.wantReverted("after the store's process was killed")
}

func TestDirectoryUserKeepsItsGroups(t *testing.T) {
	f := newFakeHost(t)
	c := (&guard{host: f.host}).credential(t.Context(), &store{uid: 1234567})
	if c.Gid != 70000 || !slices.Equal(c.Groups, []uint32{70000, 70001}) {
		t.Errorf("credential = %+v, want the groups that id prints", c)
	}
}

// armedBy030 returns a host whose guard has the files that release 0.3.0 wrote.
func armedBy030(t *testing.T) (*fakeHost, *guard) {
	t.Helper()
	f := newFakeHost(t)
	g := f.lockOut()
	f.must(errors.Join(os.Remove(g.file(timerFile)), os.Remove(g.file(gate.Private(g.Recipient)))))
	for _, name := range []string{stateFile, liveFile} {
		text, err := os.ReadFile("testdata/" + name)
		f.must(err)
		f.must(os.WriteFile(g.file(name), []byte(strings.Replace(string(text), `"uid":1000`, fmt.Sprint(`"uid":`, os.Getuid()), 1)), 0o600))
	}
	return f, g
}

// A guard reverts with its own copy of the agent. An upgraded agent only answers requests about it.
func TestGuardOf030AnswersRequests(t *testing.T) {
	const run = "20261226-160000-0a1b2c3d"
	f, g := armedBy030(t)
	if state := f.request(wire.LockoutArm, "ffffffffffffffff", "second").State; state != wire.LockoutBusy {
		t.Errorf("another run got the state %s, want busy", state)
	}
	if state := f.request(wire.LockoutKeep, "", run).State; state != wire.LockoutDisarmed || exists(g.file("")) {
		t.Errorf("keeping the run gave the state %s, want disarmed and no files", state)
	}

	f, g = armedBy030(t)
	f.must(g.move(gate.Open, gate.Closed))
	if state := f.request(wire.LockoutRenew, guardID, run).State; state != wire.LockoutReverted {
		t.Errorf("a login after the deadline got the state %s, want reverted", state)
	}
}

func TestStateOf030StillDescribesARevert(t *testing.T) {
	f, g := armedBy030(t)
	f.must(os.Mkdir(g.file(gate.Private("")), 0o700)) // the fixture has no recipient
	f.service()
	f.wantReverted("with the files of 0.3.0")
}

func TestHostBelongsToOneRun(t *testing.T) {
	f := newFakeHost(t)
	f.lockOut()
	const other = "ffffffffffffffff"
	reply := f.request(wire.LockoutArm, other, "second")
	if reply.State != wire.LockoutBusy || reply.Error == "" || exists(f.guardDir(other)) {
		t.Errorf("another run got %+v, want a refusal that leaves nothing", reply)
	}
	if state := f.request(wire.LockoutArm, other, "first").State; state != wire.LockoutArmed {
		t.Errorf("the same run got the state %s under another name of the host, want armed", state)
	}
}

func TestAwaitWaitsForOtherGuards(t *testing.T) {
	for name, c := range map[string]struct {
		left      time.Duration
		meanwhile func(*fakeHost)
		want      wire.LockoutState
		reason    string
		took      time.Duration
	}{
		"revert": {left: duration, meanwhile: (*fakeHost).service, want: wire.LockoutReverted, took: duration},
		"confirmation": {left: duration, want: wire.LockoutDisarmed, took: pollEvery, meanwhile: func(f *fakeHost) {
			f.request(wire.LockoutDisarm, guardID, "first")
		}},
		"distant deadline": {left: time.Hour, reason: "armed for run first (--revert-on-lockout), and reverts it in 1h0m0s"},
		"dead guard":       {left: duration, meanwhile: func(*fakeHost) {}, reason: "still armed", took: awaitDeadline + pollEvery},
		"slow revert": {left: duration, reason: "still reverting run first", took: awaitDeadline + awaitRevert, meanwhile: func(f *fakeHost) {
			f.elapsed += duration
			_, _ = f.check(guardID)
			f.elapsed -= duration
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFakeHost(t)
			f.must(f.lockOut().setDeadline(c.left))
			f.sleeping = func() {
				f.sleeping = func() {}
				c.meanwhile(f)
			}
			own, err := f.await(t.Context(), &wire.UndoScope{Run: "first"}, false)
			if len(own) > 0 || err != nil || f.elapsed > 0 {
				t.Fatalf("the run waited for its own guard: %v, %v", own, err)
			}
			ended, err := f.await(t.Context(), &wire.UndoScope{Run: "second"}, false)
			if ended[guardID] != c.want || (err == nil) != (c.reason == "") || err != nil && !strings.Contains(err.Error(), c.reason) {
				t.Errorf("got %v and the error %v, want %q and %q", ended, err, c.want, c.reason)
			}
			if diff := cmp.Diff(c.took, f.elapsed); diff != "" {
				t.Errorf("time waited (-want +got):\n%s", diff)
			}
		})
	}
}
