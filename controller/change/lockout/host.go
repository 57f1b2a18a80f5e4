package lockout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/bootstrap"
	"volant/controller/engine/resume/journal"
	"volant/controller/link/fleet"
	"volant/controller/report/record"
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

	busy     chan struct{} // its token is held during a request, and guards what follows
	home     string        // of the agent
	unsure   bool          // a request to disarm may have arrived
	untested []string      // the new warnings of the last reply

	mu    sync.Mutex // guards what follows
	id    string
	reply wire.LockoutReply  // to arming
	stop  context.CancelFunc // ends the renewals; nil until the host is armed
	// current is the login that the host's variables describe, used that of its last sub-task, and
	// proven the last that succeeded. A host that accepts any of them is not locked out.
	current, used, proven *Login
	arming                *Login    // it works again once the host has restored access
	deadline              time.Time // never after the host's own
	extended              time.Time // for a reboot
	failing               bool      // the last request failed
	cause                 error     // why the deadline was missed
	late                  lateLogins
	reverted              bool                 // the host has said that its revert has ended
	verdict               *wire.LockoutVerdict // of that revert, or nil
	refusal               error
}

var (
	errBusy      = errors.New("another run has armed the host")
	errNoGuard   = errors.New("the host has no guard for this run")
	errReverting = errors.New("the host is still reverting the run")
)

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
	r.Wait = h.k.loginWait()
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
	candidates := []*Login{h.current, h.used, h.proven}
	if time.Now().After(h.deadline) {
		candidates = []*Login{h.arming, h.current}
	}
	for _, l := range candidates {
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
	early := h.left() > 0
	for i, l := range logins {
		start, within := time.Now(), h.startLogin()
		limit := max(h.left(), 0) + h.k.loginWait()/3 // a login that hangs must not outlast the wait
		if early {
			limit = min(limit, loginTimeout)
		}
		if early && i < len(logins)-1 { // leave time for the others
			limit = min(limit, h.k.opt.Within/3)
		}
		limited, cancel := context.WithTimeout(ctx, limit)
		reply, err := h.ask(limited, l, op, within)
		cancel()
		if err == nil {
			if state, err = h.accept(l, op, reply, start.Add(within)); err == nil {
				if reply.State == wire.LockoutUnknown {
					reply.Warnings = []string{"Not tested: saved firewall and network settings, if any changed. The host's reply that names them was lost."}
				}
				h.untested = h.warn(reply.Warnings)
				return state, nil
			}
		} else if op == wire.LockoutDisarm {
			h.unsure = true
		}
		_, refused := errors.AsType[cannotRestart](err)
		if refused || errors.Is(err, errReverting) || errors.Is(err, errNoGuard) {
			h.noteFailure(ctx, err, early)
			return "", err
		}
		first = cmp.Or(first, err)
	}
	h.noteFailure(ctx, first, early)
	return "", first
}

// noteFailure keeps the error of the last attempt that began before the deadline, or else of the
// first after it.
func (h *host) noteFailure(ctx context.Context, err error, early bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.failing = true
	if ctx.Err() == nil && !errors.Is(err, errReverting) && (early || h.cause == nil) {
		h.cause = err
	}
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
func (h *host) accept(l *Login, op wire.LockoutOp, reply *wire.LockoutReply, deadline time.Time) (wire.LockoutState, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	state := reply.State
	switch {
	case state == wire.LockoutReverted:
		h.reverted = true
		if len(reply.Verdicts) > 0 {
			h.verdict = &reply.Verdicts[0]
		}
	case state == wire.LockoutReverting:
		h.late.answered = time.Now()
		return "", errReverting
	case state == wire.LockoutArmed && op == wire.LockoutRenew:
		h.deadline, h.cause, h.late = deadline, nil, lateLogins{}
	case state == wire.LockoutDisarmed && op == wire.LockoutDisarm:
	case state == wire.LockoutUnknown && h.unsure && time.Now().Before(h.deadline): // only the reply was lost
		state = wire.LockoutDisarmed
	default:
		return "", errNoGuard
	}
	h.proven, h.failing = l, false
	return state, nil
}

func (h *host) left() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	return time.Until(h.deadline)
}

// pause returns the time until the attempt after one that ended with err.
func (h *host) pause(err error) time.Duration {
	left := h.left()
	if err != nil && left <= 0 && h.patience() > 0 {
		return h.latePause(err)
	}

	pause := h.usualPause(err)
	if err != nil && left > 0 && left-pause < time.Second/2 {
		return left + firstLateLogin
	}
	return pause
}

// usualPause is pause while the host is not expected to revert. A rejection is repeated only once
// before the deadline: sshd, fail2ban and faillock would keep the controller out after the revert.
func (h *host) usualPause(err error) time.Duration {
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
	return max(usual, min(room, left-2*usual)) // just before the deadline, there is little to lose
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

// disarm confirms the run, and records how that ended. It calls waiting before it retries. After
// the deadline it goes on, because a login then keeps the host from undoing more than access.
func (h *host) disarm(ctx context.Context, waiting func(h *host, cause error)) error {
	h.stop()
	h.renewer.Wait()
	var err error
	if !h.reverted {
		_, err = h.attempt(ctx, wire.LockoutDisarm, h.loginTimeout())
	}
	for err != nil {
		isGone := errors.Is(err, errNoGuard) && h.left() <= 0 // another run has taken its verdict
		pause := h.pause(err)
		if isGone || pause > h.patience() {
			break
		}
		waiting(h, err)
		time.Sleep(pause) // the host may still be restarting a service
		_, err = h.attempt(ctx, wire.LockoutDisarm, h.loginTimeout())
	}

	opt := &h.k.opt
	if err == nil && !h.reverted {
		opt.Journal.Put(&journal.Armed{Host: h.name, Confirmed: true})
		opt.Record(&record.Lockout{Run: opt.Run, Host: h.name, State: record.LockoutDisarmed, Warnings: h.untested})
		return nil
	}
	line := h.failureLine(cmp.Or(h.cause, err))
	failure := errors.New(line.Reason)
	opt.Record(line)
	return failure
}

// failureLine describes a host that has missed its deadline. cause may be nil.
func (h *host) failureLine(cause error) *record.Lockout {
	opt := &h.k.opt
	why := "No new login succeeded in time"
	switch restart, loggedIn := errors.AsType[cannotRestart](cause); {
	case errors.Is(cause, fleet.ErrNoProgram):
		why = "The run could not be confirmed"
	case restart.firewall:
		why = "The firewall would refuse the login after a reload"
	case restart.denied:
		why = "sshd would refuse the login after a restart"
	case loggedIn:
		why = "sshd could not start again"
	}
	if cause != nil {
		why += ": " + strings.TrimSuffix(cause.Error(), ".")
	}

	line := &record.Lockout{Run: opt.Run, Host: h.name, State: record.LockoutUnconfirmed}
	switch {
	case h.verdict != nil:
		v := h.verdict
		v.Run, v.Server = opt.Run, opt.Server
		line.State, line.Reason, line.Items = stateOf(v), why+". "+describe(h.name, v, opt.Server), v.Items
	case h.reverted:
		line.State, line.Reason = record.LockoutReverted, why+". The host has reverted this run."
	case errors.Is(cause, fleet.ErrNoProgram):
		line.Reason = why + ". If the agent was uninstalled, the changes stay. Otherwise the host reverts this run."
	default:
		const format = "%s. The host was due to restore access at %s. This run could not reach its guard after that either, " +
			"so the host reverts this run unless another one has logged in. The next run reports the result."
		line.Reason = fmt.Sprintf(format, why, timeOf(h.deadline))
	}
	return line
}

// retryWarner returns a function that says what a host does unless a retry confirms it. It warns
// once of each kind of reason, for the first hosts.
func retryWarner(warn func(string)) func(h *host, cause error) {
	var mu sync.Mutex
	warned := map[string]bool{}
	return func(h *host, cause error) {
		text := "A new login to " + h.name + " has failed."
		if restart, loggedIn := errors.AsType[cannotRestart](cause); restart.firewall {
			text = "A new login to " + h.name + " works, but would fail after a reload of the firewall."
		} else if loggedIn {
			text = "A new login to " + h.name + " works, but would fail after a restart of sshd."
		}

		mu.Lock()
		defer mu.Unlock()
		if warned[text] || len(warned) == maxWarnings || errors.Is(cause, errReverting) {
			return
		}
		warned[text] = true
		const format = "%s Retrying. Unless that succeeds, the host restores access at %s (--revert-on-lockout). " +
			"If no login succeeds within %s after that, it undoes the rest of the run."
		warn(fmt.Sprintf(format, text, timeOf(h.deadline), h.k.loginWait()))
	}
}
