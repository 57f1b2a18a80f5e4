// Package lockout implements the controller's side of --revert-on-lockout. A Keeper arms each host
// before its first sub-task, renews the deadline while the run goes on, and disarms the host at the
// end. All three go through a new login. After a deadline it tries to log in, so that the host
// restores only access. In every run, it also waits for the guards of other runs, and
// reports their verdicts.
package lockout

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"filippo.io/age"

	"volant/bootstrap"
	"volant/controller/engine/resume/journal"
	"volant/controller/link/fleet"
	"volant/controller/report/record"
	"volant/internal/wait"
	"volant/wire"
)

// Logins that may be in progress at once. Hosts that wait to be armed or whose last login failed have
// their own, so that they cannot delay the renewal of the others.
const (
	maxArming   = 32
	maxRenewing = 128
	maxRetrying = 64
	armWithin   = 2 * time.Minute
	armAttempts = 5
)

// Logins makes new logins to hosts; *fleet.Fleet implements it.
type Logins interface {
	AgentHome(ctx context.Context, t fleet.Target) string
	Lockout(ctx context.Context, t fleet.Target, home, program string, r *wire.LockoutRequest) (*wire.LockoutReply, error)
}

// Options describe the run of a Keeper.
type Options struct {
	Within  time.Duration // that a host waits for a new login; 0: no host is armed
	Run     string        // the ID of the record
	Server  string        // the URL of the server that started the run, if any
	Logins  Logins
	Record  func(*record.Lockout)
	Journal *journal.Writer // may be nil
	Warn    func(text string)
}

// Login is how to log in to a host and become root.
type Login struct {
	Target fleet.Target
	Become *wire.Become // nil if root logs in
}

// Keeper keeps the guards of one run. It is safe for concurrent use. The caller ends it with Confirm.
type Keeper struct {
	opt                        Options
	arming, renewing, retrying chan struct{}
	asked                      sync.Map // connections whose verdicts were collected
	guards                     sync.Map // the IDs of all guards of this run
	warned                     sync.Map // the warnings of hosts that were shown
	blocked                    sync.Map // errors by the names of hosts that another run has armed

	mu     sync.Mutex // guards what follows
	hosts  map[string]*host
	recent map[string]*recentLogins // outlives Confirm
}

// New returns a Keeper without armed hosts.
func New(opt Options) *Keeper {
	return &Keeper{
		opt: opt, hosts: map[string]*host{}, recent: map[string]*recentLogins{},
		arming: make(chan struct{}, maxArming), renewing: make(chan struct{}, maxRenewing), retrying: make(chan struct{}, maxRetrying),
	}
}

// On reports whether the run arms its hosts. k may be nil.
func (k *Keeper) On() bool { return k != nil && k.opt.Within > 0 }

func (k *Keeper) host(name string) *host {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.recent[name] == nil {
		k.recent[name] = new(recentLogins)
		k.recent[name].add() // a login may have installed or started the agent
	}
	if k.hosts[name] == nil {
		k.hosts[name] = &host{k: k, name: name, recent: k.recent[name], busy: make(chan struct{}, 1), kick: make(chan struct{}, 1)}
	}
	return k.hosts[name]
}

// Refuse returns the error for a task of a host that cannot be armed. Confirm reports it again, in
// case the task ignores errors.
func (k *Keeper) Refuse(name, reason string) error {
	h := k.host(name)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refusal = fmt.Errorf("cannot arm %s for --revert-on-lockout: %s", name, reason)
	return h.refusal
}

// Admit arms the host of a sub-task unless it is armed, and completes the sub-task's scope. The
// sub-task must not be sent after an error.
func (k *Keeper) Admit(ctx context.Context, link fleet.Link, login *Login, scope *wire.UndoScope) error {
	h := k.host(scope.Host)
	h.mu.Lock()
	h.current, h.used = login, login
	armed := h.stop != nil
	h.mu.Unlock()
	if !armed {
		if err := h.armWhenFree(ctx, link, login); err != nil {
			return err
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.reverted {
		return errors.New("the host has reverted this run or its access, because no new login succeeded in time (--revert-on-lockout)")
	}
	scope.Armed, scope.Guard = true, h.id
	scope.Recipients = slices.Concat(scope.Recipients, []string{h.reply.Recipient})
	for _, dir := range h.reply.Tracked {
		if !slices.Contains(scope.Tracked, dir) {
			scope.Tracked = append(slices.Clip(scope.Tracked), dir)
		}
	}
	return nil
}

// armWhenFree arms the host, if necessary after another run's guard has ended or a limit on logins has passed.
func (h *host) armWhenFree(ctx context.Context, link fleet.Link, login *Login) error {
	for attempt := 1; ; attempt++ {
		limited := h.recent.untilRoom(1) > 0
		err := h.arm(ctx, login)
		_, unreachable := errors.AsType[*bootstrap.Error](err)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil:
			return nil
		case attempt < armAttempts && errors.Is(err, errBusy):
			if _, err := h.k.await(ctx, h.name, link, func() (*Login, error) { return login, nil }); err != nil {
				return err
			}
		case attempt < armAttempts && unreachable && limited:
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-time.After(h.recent.untilRoom(2)):
			}
		default:
			return h.k.Refuse(h.name, err.Error())
		}
	}
}

// arm arms the host and starts to renew its deadline.
func (h *host) arm(ctx context.Context, login *Login) error {
	release, err := acquire(ctx, h.busy, h.k.arming)
	if err != nil {
		return err
	}
	defer release()
	h.mu.Lock()
	armed := h.stop != nil // by a task of another host
	if h.id == "" {
		id := make([]byte, 8)
		_, _ = rand.Read(id) // never fails, see crypto/rand
		h.id = hex.EncodeToString(id)
		h.k.guards.Store(h.id, true)
	}
	h.mu.Unlock()
	if armed {
		return nil
	}
	opt := &h.k.opt
	// An interruption must not leave a host armed that the controller does not know of.
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), armWithin)
	defer cancel()
	h.home = opt.Logins.AgentHome(limited, login.Target)
	start, within := time.Now(), h.startLogin()
	reply, err := h.ask(limited, login, wire.LockoutArm, within)
	if err != nil {
		return err
	}
	if _, err := age.ParseX25519Recipient(reply.Recipient); err != nil || reply.State != wire.LockoutArmed || len(reply.Tracked) > 2 {
		return errors.New("the host's reply is not valid")
	}
	h.warn(reply.Warnings)
	opt.Journal.Put(&journal.Armed{Host: h.name})
	opt.Journal.Sync()
	opt.Record(&record.Lockout{Run: opt.Run, Host: h.name, State: record.LockoutArmed})
	renewing, stop := context.WithCancel(context.WithoutCancel(ctx))
	h.mu.Lock()
	defer h.mu.Unlock()
	h.reply, h.proven, h.refusal, h.deadline, h.stop = *reply, login, nil, start.Add(within), stop
	h.arming = login
	h.renewer.Go(func() { h.renew(renewing) }) // ends with stop
	return nil
}

// Update sets the login that the host's variables now describe.
func (k *Keeper) Update(name string, login *Login) {
	h := k.host(name)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.current = login
}

// Extend moves the deadline of an armed host by d, until the caller calls end. That also takes a
// new login; without one the deadline stays.
func (k *Keeper) Extend(ctx context.Context, name string, d time.Duration) (end func()) {
	h := k.host(name)
	h.mu.Lock()
	armed := h.stop != nil
	h.extended = time.Now().Add(min(d, wire.MaxLockout))
	h.mu.Unlock()
	if armed {
		if _, err := h.attempt(ctx, wire.LockoutRenew, h.loginTimeout()); err != nil && ctx.Err() == nil {
			k.opt.Warn(fmt.Sprintf("The deadline of %s (--revert-on-lockout) was not extended for its reboot: %s", name, err))
		}
	}
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.extended = time.Time{}
		wait.Signal(h.kick)
	}
}

// ConfirmAction is the action of the task in which a Failure is reported.
const ConfirmAction = "revert_on_lockout"

// Failure is a host that was not armed or not confirmed, or that another run has armed.
type Failure struct {
	Host    string
	Err     error
	Refused bool // it was never armed, and its tasks have failed with Err
}

// Confirm disarms all hosts, and returns the failures by name. It goes on after ctx has ended, until
// no host waits for a login. No task may run meanwhile; a later one arms its host again.
func (k *Keeper) Confirm(ctx context.Context) (failures []Failure) {
	if k == nil {
		return nil
	}
	k.mu.Lock()
	hosts := k.hosts
	k.hosts = map[string]*host{}
	k.mu.Unlock()
	var all sync.WaitGroup
	waiting := retryWarner(k.opt.Warn)
	for _, h := range hosts {
		if h.stop != nil {
			all.Go(func() { h.failure = h.disarm(context.WithoutCancel(ctx), waiting) })
		}
	}
	all.Wait()
	for name, h := range hosts {
		if h.failure != nil {
			failures = append(failures, Failure{Host: name, Err: h.failure})
		} else if h.refusal != nil {
			failures = append(failures, Failure{Host: name, Err: h.refusal, Refused: true})
		}
	}
	failures = append(failures, k.takeBlocked()...)
	slices.SortStableFunc(failures, func(a, b Failure) int { return cmp.Compare(a.Host, b.Host) })
	return slices.CompactFunc(failures, func(a, b Failure) bool { return a.Host == b.Host })
}

// acquire takes a token of each channel, in order.
func acquire(ctx context.Context, first, second chan struct{}) (release func(), err error) {
	select {
	case first <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	select {
	case second <- struct{}{}:
		return func() { <-second; <-first }, nil
	case <-ctx.Done():
		<-first
		return nil, ctx.Err()
	}
}
