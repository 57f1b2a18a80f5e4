package lockout

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"volant/wire"
)

const loginWait = 3 * time.Second

// deployAndLockOut is lockOut with a changed application, and a wait between the stages.
func (f *fakeHost) deployAndLockOut() *guard {
	f.wait, f.deployed = loginWait, true
	return f.lockOut()
}

func (f *fakeHost) wantOnlyAccess(when string) *wire.LockoutVerdict {
	f.t.Helper()
	v := f.verdict()
	if f.rules != goodRule || f.addresses != address || f.serving != "good" || !f.deployed || !v.AccessOnly {
		f.t.Fatalf("%s: rules %q, addresses %q, sshd %q, deployed: %v, verdict %+v; want only access restored", when, f.rules, f.addresses, f.serving, f.deployed, v)
	}
	f.wantFiles(when, f.path(verdictDir(os.Getuid()), guardID+verdictSuffix))
	return v
}

func TestLoginEndsTheRevertAfterACrashAtAnyStep(t *testing.T) {
	atEveryStep(t, 40, func(n int, when string) bool {
		f := newFakeHost(t)
		g := f.deployAndLockOut()
		f.sleeping = func() {
			if g.stage() == stageWaiting {
				f.request(wire.LockoutDisarm, guardID, "first")
			}
		}
		crashed := f.crashes(n, f.service)
		f.boot, f.elapsed = f.boot+1, 0
		f.service()

		v := f.wantOnlyAccess(when)
		if v.LeftAlone || len(v.Items) < 2 {
			t.Fatalf("%s: verdict %+v, want one with what was restored", when, v)
		}
		if reply := f.request(wire.LockoutRenew, guardID, "first"); len(reply.Verdicts) != 1 || !reply.Verdicts[0].AccessOnly {
			t.Fatalf("%s: a repeated request got %+v, want the verdict", when, reply)
		}
		return crashed
	})
}

func TestRestIsUndoneWithoutALoginAfterACrashAtAnyStep(t *testing.T) {
	atEveryStep(t, 40, func(n int, when string) bool {
		f := newFakeHost(t)
		f.deployAndLockOut()
		crashed := f.crashes(n, f.service)
		untilCrash := f.elapsed
		f.boot, f.elapsed = f.boot+1, 0
		f.service()

		v := f.wantReverted(when)
		took := untilCrash + f.elapsed
		inTime := took >= duration+loginWait && took <= duration+loginWait+saveEvery+pollEvery
		if f.deployed || v.AccessOnly || !inTime {
			t.Fatalf("%s: deployed: %v, verdict %+v after %s; want all undone after the wait", when, f.deployed, v, took)
		}
		return crashed
	})
}

func TestLoginCountsOnlyWhileTheGuardWaits(t *testing.T) {
	for _, op := range []wire.LockoutOp{wire.LockoutRenew, wire.LockoutDisarm, wire.LockoutKeep, wire.LockoutReach} {
		for _, during := range []revertStage{stageAccess, stageWaiting, stageRest} {
			f := newFakeHost(t)
			g := f.deployAndLockOut()
			asked := false
			f.sleeping = func() {
				if !asked && g.stage() == during {
					asked = true
					f.request(op, guardID, "first")
				}
			}
			f.runner = func(ctx context.Context, c command) ([]byte, error) {
				f.sleeping()
				return f.runProgram(ctx, c)
			}
			f.service()

			counts := during == stageWaiting
			if v := f.verdict(); !asked || f.deployed != counts || v.AccessOnly != counts {
				t.Errorf("%s in stage %d: asked: %v, deployed: %v, verdict %+v", op, during, asked, f.deployed, v)
			}
		}
	}
}

func TestAnotherRunNeitherRenewsNorMissesTheWait(t *testing.T) {
	f := newFakeHost(t)
	g := f.deployAndLockOut()
	f.sleeping = func() {
		if g.stage() == stageWaiting {
			if _, err := f.await(t.Context(), &wire.UndoScope{Run: "second"}, true); !errors.Is(err, ErrWaiting) {
				t.Errorf("the other run got %v, want to be asked for a login", err)
			}
		}
		f.request(wire.LockoutReach, "", "second")
	}
	f.service()
	f.wantOnlyAccess("after the login of another run")
}

func TestNewerDataStopsOnlyTheSecondStage(t *testing.T) {
	f := newFakeHost(t)
	f.deployAndLockOut()
	f.newerData = true
	f.service()

	v := f.wantOnlyAccess("with newer data")
	if it := v.Items[0]; !v.LeftAlone || v.Remaining != 2 || it.Cause != wire.CauseNewerData || succeeded(it) {
		t.Errorf("verdict %+v, want the newer data and the rest of the run as all that remains", v)
	}
}

func TestFirewallToolsLeaveNoUnknownEffects(t *testing.T) {
	var notes strings.Builder
	for _, name := range []string{"community.general.ufw", "ufw", "migrate"} {
		notes.WriteString(`{"id": "` + name + `", "changes": [{"kind": "program", "name": "` + name + `"}]}` + "\n")
	}
	if items := irreversible(strings.NewReader(notes.String())); len(items) != 1 || items[0].Change.Name != "migrate" {
		t.Errorf("got %+v, want only migrate", items)
	}
}
