package lockout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"volant/bootstrap"
	"volant/controller/fleet"
	"volant/controller/record"
	"volant/controller/resume/journal"
	"volant/wire"
)

// host is the controller's view of one guard.
type host struct {
	k       *Keeper
	name    string
	recent  *recentLogins
	kick    chan struct{} // asks for a renewal now
	renewer sync.WaitGroup
	failure error // set by Confirm

	notifier     sync.WaitGroup
	stopNotifier context.CancelFunc // set with stop
	notified     atomic.Bool        // the host knows that others keep the run

	busy     chan struct{} // its token is held during a request, and guards what follows
	home     string        // of the agent
	unsure   bool          // a request to disarm may have arrived
	untested []string      // the new warnings of the last reply

	mu    sync.Mutex // guards what follows
	id    string
	link  fleet.Link         // of the last sub-task
	reply wire.LockoutReply  // to arming
	stop  context.CancelFunc // ends the renewals; nil until the host is armed
	// current is the login that the host's variables describe, used that of its last sub-task, and
	// proven the last that succeeded. A host that accepts any of them is not locked out.
	current, used, proven *Login
	deadline              time.Time // never after the host's own
	extended              time.Time // for a reboot
	failing               bool      // the last request failed
	reverted              bool
	refusal               error
}

var errBusy = errors.New("another run has armed the host")

// rejection is a refused key or password.
type rejection struct{ error }

// cannotRestart is the reason why the sshd that has accepted a login could not start again.
type cannotRestart struct {
	error
	denied   bool // it would start, and refuse the login
	firewall bool // the firewall would refuse it instead, once reloaded
}

// ask sends one request. The caller holds the token of busy.
func (h *host) ask(ctx context.Context, l *Login, op wire.LockoutOp, within time.Duration) (*wire.LockoutReply, error) {
	r := &wire.LockoutRequest{Op: op, Guard: h.id, Run: h.k.opt.Run, Host: h.name, Within: within, Become: l.Become, Server: h.k.opt.Server}
	r.Passwordless = l.Target.SSH.Password == ""
	reply, err := h.k.opt.Logins.Lockout(ctx, l.Target, h.home, h.reply.Program, r)
	if e, ok := errors.AsType[*bootstrap.Error](err); ok && e.Kind == bootstrap.KindAuth {
		return nil, rejection{err}
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, errors.New("the host did not respond")
	case err != nil || reply.Error == "":
		return reply, err
	case reply.State == wire.LockoutBusy:
		return nil, errBusy
	case reply.CannotRestart:
		return nil, cannotRestart{errors.New(shown(reply.Error)), reply.Denied, reply.Firewall}
	case reply.Rejected:
		return nil, rejection{errors.New(shown(reply.Error))}
	}
	return nil, errors.New(shown(reply.Error))
}

// logins returns the distinct logins to try.
func (h *host) logins() (list []*Login) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, l := range []*Login{h.current, h.used, h.proven} {
		if !slices.ContainsFunc(list, l.same) {
			list = append(list, l)
		}
	}
	return list
}

func (l *Login) same(o *Login) bool {
	key := func(l *Login) []any {
		s := &l.Target.SSH
		return []any{s.Host, s.Port, s.User, s.Password, s.PrivateKeyFile, s.PrivateKey, s.SSHArgs, s.CommonArgs, s.ExtraArgs, l.Target.Way, l.Become}
	}
	return reflect.DeepEqual(key(l), key(o))
}

// loginTimeout is the timeout of one login.
func (h *host) loginTimeout() time.Duration { return max(h.k.opt.Within/3, wire.MinLockout) }

// attempt renews or disarms through the first login that succeeds. It returns the error of the first login.
func (h *host) attempt(ctx context.Context, op wire.LockoutOp, loginTimeout time.Duration) (state wire.LockoutState, first error) {
	h.mu.Lock()
	tokens := h.k.renewing
	if h.failing {
		tokens = h.k.retrying
	}
	h.mu.Unlock()
	release, err := acquire(ctx, h.busy, tokens)
	if err != nil {
		return "", err
	}
	defer release()
	logins := h.logins()
	for i, l := range logins {
		start, within := time.Now(), h.startLogin()
		limit := loginTimeout
		if i < len(logins)-1 { // leave time for the others
			limit = min(limit, h.k.opt.Within/3)
		}
		limited, cancel := context.WithTimeout(ctx, limit)
		reply, err := h.ask(limited, l, op, within)
		cancel()
		if err == nil {
			if state, err = h.accept(l, op, reply.State, start.Add(within)); err == nil {
				if reply.State == wire.LockoutUnknown {
					reply.Warnings = []string{"Not tested: saved firewall and network settings, if any changed. The host's reply that names them was lost."}
				}
				h.untested = h.warn(reply.Warnings)
				return state, nil
			}
		} else if op == wire.LockoutDisarm {
			h.unsure = true
		}
		if _, loggedIn := errors.AsType[cannotRestart](err); loggedIn {
			return "", err
		}
		first = cmp.Or(first, err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.failing = true
	return "", first
}

// warn shows each warning of the host once.
func (h *host) warn(warnings []string) (printed []string) {
	for _, text := range warnings[:min(len(warnings), maxWarnings)] {
		if _, repeated := h.k.warned.LoadOrStore(h.name+text, true); !repeated {
			h.k.opt.Warn(fmt.Sprintf("%s (--revert-on-lockout): %s", h.name, shown(text)))
			printed = append(printed, shown(text))
		}
	}
	return printed
}

// accept takes the state that the host has reported.
func (h *host) accept(l *Login, op wire.LockoutOp, state wire.LockoutState, deadline time.Time) (wire.LockoutState, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case state == wire.LockoutReverted:
		h.reverted = true
	case state == wire.LockoutArmed && op == wire.LockoutRenew:
		h.deadline = deadline
	case state == wire.LockoutDisarmed && op == wire.LockoutDisarm:
	case state == wire.LockoutUnknown && h.unsure && time.Now().Before(h.deadline): // only the reply was lost
		state = wire.LockoutDisarmed
	default:
		return "", errors.New("the host has no guard for this run")
	}
	h.proven, h.failing = l, false
	return state, nil
}

func (h *host) left() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	return time.Until(h.deadline)
}

// pause returns the time until the attempt after one that ended with err. A rejection is repeated
// only once before the deadline: sshd, fail2ban and faillock would keep the controller out after the revert.
func (h *host) pause(err error) time.Duration {
	within, left := h.k.opt.Within, h.left()
	_, rejected := errors.AsType[rejection](err)
	room := h.recent.untilRoom(len(h.logins()))
	switch {
	case err == nil:
		return max(min(within/3, left-within*2/3)-rand.N(within/20), h.recent.untilRenewal())
	case rejected && left > within/3:
		return min(left-within/4, within+minRenewal)
	case rejected:
		return max(within, room)
	case left <= 0:
		return max(within/3, room)
	}
	usual := min(within/10, 5*time.Second)
	return max(usual, min(room, left-2*usual)) // just before the deadline, there is nothing to lose
}

// renew renews the deadline until ctx ends. It goes on past the deadline, since the host decides:
// its timer stands still while it is down.
func (h *host) renew(ctx context.Context) {
	var err error
	for state := wire.LockoutArmed; state != wire.LockoutReverted; {
		select {
		case <-ctx.Done():
			return
		case <-h.kick:
		case <-time.After(max(h.pause(err), time.Second)):
		}
		state, err = h.attempt(ctx, wire.LockoutRenew, h.loginTimeout())
	}
}

// disarm confirms the run, and records how that ended. It calls waiting before it retries.
func (h *host) disarm(ctx context.Context, waiting func(cause error)) error {
	defer h.notifier.Wait()
	defer h.stopNotifier()
	h.stop()
	h.renewer.Wait()
	state, err := wire.LockoutReverted, error(nil)
	if !h.reverted {
		state, err = h.attempt(ctx, wire.LockoutDisarm, h.loginTimeout())
	}
	for cause := err; err != nil; {
		pause := h.pause(err)
		if h.left()-pause < time.Second/2 {
			err = cause
			break
		}
		waiting(err)
		time.Sleep(pause) // the host may still be restarting a service
		limited, cancel := context.WithTimeout(ctx, h.left())
		state, err = h.attempt(limited, wire.LockoutDisarm, h.loginTimeout())
		cancel()
	}
	opt := &h.k.opt
	line := &record.Lockout{Run: opt.Run, Host: h.name, State: record.LockoutDisarmed}
	restart, loggedIn := errors.AsType[cannotRestart](err)
	switch {
	case errors.Is(err, fleet.ErrNoProgram):
		line.State = record.LockoutUnconfirmed
		line.Reason = fmt.Sprintf("The run cannot be confirmed: %s. If the agent was uninstalled, the changes stay. Otherwise the host reverts this run.", err)
	case restart.firewall:
		line.State = record.LockoutUnconfirmed
		line.Reason = fmt.Sprintf("The firewall would refuse the login after a reload, so the host reverts this run: %s", err)
	case restart.denied:
		line.State, line.Reason = record.LockoutUnconfirmed, fmt.Sprintf("sshd would refuse the login after a restart, so the host reverts this run: %s", err)
	case loggedIn:
		line.State, line.Reason = record.LockoutUnconfirmed, fmt.Sprintf("sshd could not start again, so the host reverts this run: %s", err)
	case err != nil:
		line.State, line.Reason = record.LockoutUnconfirmed, fmt.Sprintf("No new login succeeded, so the host reverts this run: %s", err)
	case state == wire.LockoutReverted:
		line.State, line.Reason = record.LockoutReverted, fmt.Sprintf("The host has reverted this run, because no new login succeeded for %s.", opt.Within)
	default:
		opt.Journal.Put(&journal.Armed{Host: h.name, Confirmed: true})
		h.k.noteKeeping(h.name)
		line.Warnings = h.untested
		opt.Record(line)
		return nil
	}
	failure := errors.New(line.Reason)
	opt.Record(line)
	return failure
}

// retryWarner returns a function that warns once of each kind of reason to retry a confirmation.
func retryWarner(warn func(string)) func(cause error) {
	var warned sync.Map
	return func(cause error) {
		text := "A new login has failed."
		if restart, loggedIn := errors.AsType[cannotRestart](cause); restart.firewall {
			text = "A new login works, but would fail after a reload of the firewall."
		} else if loggedIn {
			text = "A new login works, but would fail after a restart of sshd."
		}
		if _, repeated := warned.LoadOrStore(text, true); !repeated {
			warn(text + " Retrying until the deadline of --revert-on-lockout.")
		}
	}
}
