package lockout

import (
	"errors"
	"time"
)

// Bounds of the time for which a host waits for a login once it has restored access. The lower one
// lets the window of `ufw limit` pass, which the retries before the deadline may have filled.
const (
	minLoginWait = 45 * time.Second
	maxLoginWait = 5 * time.Minute
)

const (
	// firstLateLogin is the time after the deadline at which most hosts have restored access.
	firstLateLogin = 4 * time.Second
	// lateSpacing keeps further logins within the rate of `ufw limit`.
	lateSpacing = 7 * time.Second
	// restoreWithin is the time that a host which does not answer gets to restore access.
	restoreWithin = time.Minute
	// revertWithin bounds the wait for a host that answers, whose package manager may be busy.
	revertWithin = 90 * time.Minute
)

// lateLogins describes the logins to a host whose deadline has passed.
type lateLogins struct {
	answered   time.Time // when the host last said that it is still reverting
	rejections int
}

// loginWait returns wire.LockoutRequest.Wait.
func (k *Keeper) loginWait() time.Duration { return min(max(k.opt.Within, minLoginWait), maxLoginWait) }

// patience returns the time for which the host may still wait for a login.
func (h *host) patience() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	left := time.Until(h.deadline)
	lastSign := min(max(left, time.Until(h.late.answered)), left+revertWithin)
	return lastSign + restoreWithin + h.k.loginWait()
}

// latePause is pause after the deadline. Each rejection doubles it, since fail2ban and faillock
// count them. It stays below the host's wait, which begins at an unknown time.
func (h *host) latePause(err error) time.Duration {
	spacing := lateSpacing * time.Duration(len(h.logins()))
	if _, rejected := errors.AsType[rejection](err); !rejected {
		return max(spacing-h.recent.sinceLast(), time.Second)
	}

	const maxDoublings = 5
	h.mu.Lock()
	defer h.mu.Unlock()
	pause := spacing << min(h.late.rejections, maxDoublings)
	h.late.rejections++
	return min(pause, h.k.loginWait()*2/3)
}
