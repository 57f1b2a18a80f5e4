package lockout

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"

	"volant/bootstrap"
	"volant/controller/link/fleet"
	"volant/controller/report/record"
	"volant/wire"
)

const (
	within    = 90 * time.Second
	restoring = 20 * time.Second // the time that a host takes to restore access
)

// timers stands for the guards of many hosts. Each login takes a second.
type timers struct {
	recipient string
	// fail returns the error of a login; after it, if lost is set, the request has been served.
	fail func(host string, op wire.LockoutOp) (lost bool, err error)

	mu        sync.Mutex
	deadlines map[string]time.Time
	states    map[string]record.LockoutState
}

func (*timers) AgentHome(context.Context, fleet.Target) string { return "" }

func (s *timers) Lockout(_ context.Context, _ fleet.Target, _, _ string, r *wire.LockoutRequest) (*wire.LockoutReply, error) {
	time.Sleep(time.Second) // the clock is fake
	lost, err := s.fail(r.Host, r.Op)
	if err != nil && !lost {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	reply := &wire.LockoutReply{State: wire.LockoutArmed, Recipient: s.recipient}
	deadline, armed := s.deadlines[r.Host]
	late := time.Since(deadline)
	switch {
	case !armed && r.Op != wire.LockoutArm:
		reply.State = wire.LockoutUnknown
	case armed && late > 0 && late < restoring:
		reply.State = wire.LockoutReverting
	case armed && late > 0:
		reply.State = wire.LockoutReverted
		reply.Verdicts = []wire.LockoutVerdict{{AccessOnly: late < restoring+r.Wait}}
	case r.Op == wire.LockoutDisarm:
		delete(s.deadlines, r.Host)
		reply.State = wire.LockoutDisarmed
	default:
		s.deadlines[r.Host] = time.Now().Add(r.Within)
	}
	return reply, err
}

// runFor arms hosts, calls during, confirms them, and returns their last states.
func runFor(t *testing.T, hosts int, fail func(string, wire.LockoutOp) (bool, error), during func(*Keeper)) map[string]record.LockoutState {
	t.Helper()
	return runWithin(t, within, hosts, fail, during)
}

func runWithin(t *testing.T, within time.Duration, hosts int, fail func(string, wire.LockoutOp) (bool, error), during func(*Keeper)) map[string]record.LockoutState {
	t.Helper()
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	s := &timers{recipient: identity.Recipient().String(), fail: fail, deadlines: map[string]time.Time{}, states: map[string]record.LockoutState{}}
	synctest.Test(t, func(t *testing.T) {
		k := New(Options{Within: within, Logins: s, Warn: func(string) {}, Record: func(l *record.Lockout) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.states[l.Host] = l.State
		}})
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		for i := range hosts {
			all.Go(func() {
				if err := k.Admit(ctx, nil, &Login{}, &wire.UndoScope{Host: strconv.Itoa(i)}); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		during(k)
		cancel()
		k.Confirm(ctx)
	})
	return s.states
}

func TestUnresponsiveHostsDoNotDelayOthers(t *testing.T) {
	states := runFor(t, 2000, func(host string, op wire.LockoutOp) (bool, error) {
		if op == wire.LockoutArm || host[len(host)-1] != '0' {
			return false, nil
		}
		time.Sleep(10 * time.Second) // the connect timeout
		return false, errors.New("timed out")
	}, func(*Keeper) { time.Sleep(3 * within) }) // a long task
	counts := map[record.LockoutState]int{}
	for _, s := range states {
		counts[s]++
	}
	if counts[record.LockoutDisarmed] != 1800 || counts[record.LockoutUnconfirmed] != 200 {
		t.Errorf("states = %v, want 1800 disarmed and 200 unconfirmed", counts)
	}
}

func TestRejectedLoginIsSeldomRepeated(t *testing.T) {
	var deadline time.Time
	early, late := 0, 0
	states := runFor(t, 1, func(_ string, op wire.LockoutOp) (bool, error) {
		switch {
		case op == wire.LockoutArm:
			deadline = time.Now().Add(within)
			return false, nil
		case time.Now().Before(deadline):
			early++
		default:
			late++
		}
		return false, &bootstrap.Error{Kind: bootstrap.KindAuth, Msg: "Permission denied"}
	}, func(*Keeper) {})
	if early != 2 || late > 5 || states["0"] != record.LockoutUnconfirmed {
		t.Errorf("%d attempts before the deadline, %d after it and state %s, want 2, at most 5 and unconfirmed", early, late, states["0"])
	}
}

func TestLoginArrivesWhileTheHostWaits(t *testing.T) {
	for name, failure := range map[string]error{"refused": errors.New("refused"), "rejected": &bootstrap.Error{Kind: bootstrap.KindAuth}} {
		for _, within := range []time.Duration{wire.MinLockout, within, time.Hour} {
			for _, task := range []time.Duration{0, within - time.Second, within + restoring, 2 * time.Hour} {
				var back time.Time
				limit := ufwLimit(new(int))
				states := runWithin(t, within, 1, func(host string, op wire.LockoutOp) (bool, error) {
					_, err := limit(host, op)
					if op == wire.LockoutArm {
						back = time.Now().Add(within + restoring)
					} else if time.Now().Before(back) {
						err = failure
					}
					return false, err
				}, func(*Keeper) { time.Sleep(task) }) // the run
				if states["0"] != record.LockoutAccessRestored {
					t.Errorf("%s logins, a duration of %s and a run of %s: state = %s, want access_restored", name, within, task, states["0"])
				}
			}
		}
	}
}

// oldPort refuses all logins until the host has restored access, and then those to the new port.
type oldPort struct {
	timers
	back time.Time
}

func (s *oldPort) Lockout(ctx context.Context, t fleet.Target, home, program string, r *wire.LockoutRequest) (*wire.LockoutReply, error) {
	if r.Op != wire.LockoutArm && time.Now().After(s.back.Add(-within-restoring)) && (time.Now().Before(s.back) || t.SSH.Port != 22) {
		return nil, errors.New("connection refused")
	}
	return s.timers.Lockout(ctx, t, home, program, r)
}

func TestLoginThatArmedTheHostIsTriedAfterTheDeadline(t *testing.T) {
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		s := &oldPort{back: time.Now().Add(time.Hour)}
		s.recipient, s.deadlines = identity.Recipient().String(), map[string]time.Time{}
		s.fail = func(string, wire.LockoutOp) (bool, error) { return false, nil }
		k := New(Options{Within: within, Run: "20260102-030405-abcd", Logins: s, Warn: func(string) {}, Record: func(*record.Lockout) {}})
		for _, port := range []int{22, 2222} {
			login := new(Login)
			login.Target.SSH.Port = port
			if err := k.Admit(t.Context(), nil, login, &wire.UndoScope{Host: "web1"}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Hour - within) // renewals prove the new port, until the run locks it out

		failures := k.Confirm(t.Context())
		const want = "To undo the rest: volant undo 20260102-030405-abcd --limit web1"
		if len(failures) != 1 || !strings.HasSuffix(failures[0].Err.Error(), want) {
			t.Errorf("expected a failure that ends with %q, got %v", want, failures)
		}
	})
}

func TestLostReplyToDisarm(t *testing.T) {
	replies := 0
	states := runFor(t, 1, func(string, wire.LockoutOp) (bool, error) {
		if replies++; replies == 2 {
			return true, errors.New("connection reset")
		}
		return false, nil
	}, func(*Keeper) {})
	if states["0"] != record.LockoutDisarmed {
		t.Errorf("state = %s, want disarmed", states["0"])
	}
}

func TestDowntimeNeedsAnExtension(t *testing.T) {
	var down sync.Map
	states := runFor(t, 2, func(string, wire.LockoutOp) (bool, error) {
		if _, is := down.Load(0); is {
			return false, errors.New("connection refused")
		}
		return false, nil
	}, func(k *Keeper) {
		defer k.Extend(context.Background(), "0", 10*time.Minute)()
		time.Sleep(within) // renewals before the reboot must keep the extension
		down.Store(0, true)
		time.Sleep(5 * time.Minute) // the reboot
		down.Clear()
	})
	if states["0"] != record.LockoutDisarmed || states["1"] != record.LockoutReverted {
		t.Errorf("states = %v, want only the host with the extension disarmed", states)
	}
}

// ufwLimit fails the logins that `ufw limit` would reject, after one that installed the agent.
func ufwLimit(rejected *int) func(string, wire.LockoutOp) (bool, error) {
	var seen []time.Time
	return func(string, wire.LockoutOp) (bool, error) {
		if seen == nil {
			seen = append(seen, time.Now().Add(-time.Second))
		}
		seen = append(seen, time.Now())
		if len(seen) >= 6 && time.Since(seen[len(seen)-6]) <= 30*time.Second {
			*rejected++
			return false, &bootstrap.Error{Msg: "connection refused"}
		}
		return false, nil
	}
}

func TestRenewalsStayWithinUFWLimit(t *testing.T) {
	for _, within := range []time.Duration{10 * time.Second, 15 * time.Second, 20 * time.Second, 33 * time.Second, within} {
		for took := time.Duration(0); took < 70*time.Second; took += 3 * time.Second {
			rejected := 0
			states := runWithin(t, within, 1, ufwLimit(&rejected), func(*Keeper) { time.Sleep(took) }) // a task
			if rejected > 0 || states["0"] != record.LockoutDisarmed {
				t.Errorf("a run of %s with a duration of %s: %d rejected logins and the state %s, want none and disarmed", took, within, rejected, states["0"])
			}
		}
	}
}

func TestQuickBatchesOutlastUFWLimit(t *testing.T) {
	for _, pause := range []time.Duration{0, 2 * time.Second, 11 * time.Second} {
		runWithin(t, 15*time.Second, 1, ufwLimit(new(int)), func(k *Keeper) {
			for batch := range 8 {
				failures := k.Confirm(context.Background())
				err := k.Admit(context.Background(), nil, &Login{}, &wire.UndoScope{Host: "0"})
				if len(failures) > 0 || err != nil {
					t.Errorf("batch %d of %s: expected no failure, got %v and %v", batch, pause, failures, err)
				}
				time.Sleep(pause) // the batch
			}
		})
	}
}

func TestRetriesOutlastARestartBehindUFWLimit(t *testing.T) {
	var until time.Time
	limit := ufwLimit(new(int))
	states := runFor(t, 1, func(host string, op wire.LockoutOp) (bool, error) {
		_, err := limit(host, op)
		if time.Now().Before(until) {
			err = errors.New("connection refused")
		}
		return false, err
	}, func(*Keeper) { until = time.Now().Add(40 * time.Second) })
	if states["0"] != record.LockoutDisarmed {
		t.Errorf("state = %s, want disarmed", states["0"])
	}
}

func TestRetryWarningNamesEachCauseOnce(t *testing.T) {
	var got []string
	warn := retryWarner(func(text string) { got = append(got, text) })
	h := &host{k: New(Options{Within: within}), name: "web1", deadline: time.Unix(0, 0)}
	for range 2 {
		warn(h, cannotRestart{error: errors.New("invalid")})
		warn(h, errors.New("timed out"))
	}
	if len(got) != 2 || !strings.Contains(got[0], "restart of sshd") || !strings.Contains(got[1], "restores access at 1970-01-01T00:00:00Z") {
		t.Errorf("expected one warning about sshd and one about the login, got %q", got)
	}
}
