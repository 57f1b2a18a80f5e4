package lockout

import (
	"sync"
	"time"
)

// `ufw limit` rejects the sixth connection from an address within 30 seconds, and rejected ones count too.
// Logins stay below that rate, so that they do not cause the lockout that they test for.
const (
	limitWindow = 31 * time.Second // with a second for delays
	limitLogins = 5
	// minRenewal leaves two logins of each window for installing the agent, disarming and retrying.
	minRenewal = limitWindow / (limitLogins - 2)
)

// recentLogins has the start times of the last logins to a host. It is safe for concurrent use.
type recentLogins struct {
	mu    sync.Mutex
	times [limitLogins]time.Time // the latest last
}

func (r *recentLogins) add() {
	r.mu.Lock()
	defer r.mu.Unlock()
	copy(r.times[:], r.times[1:])
	r.times[limitLogins-1] = time.Now()
}

// untilRoom returns the time until n more logins are within the limit.
func (r *recentLogins) untilRoom(n int) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return max(time.Until(r.times[n-1].Add(limitWindow)), 0)
}

// untilRenewal returns the time until a renewal may start. It leaves room for disarming.
func (r *recentLogins) untilRenewal() time.Duration {
	room := r.untilRoom(2)
	r.mu.Lock()
	defer r.mu.Unlock()
	return max(room, time.Until(r.times[limitLogins-1].Add(minRenewal)))
}

// startLogin counts a login, and returns the time to the deadline that it asks for. That exceeds the run's
// duration if less than two thirds of it would be left at the next renewal.
func (h *host) startLogin() time.Duration {
	h.recent.add()
	within := h.k.opt.Within
	h.mu.Lock()
	defer h.mu.Unlock()
	return max(within, h.recent.untilRenewal()+within*2/3) + max(time.Until(h.extended), 0)
}

// sinceLast returns the time since the last login began.
func (r *recentLogins) sinceLast() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Since(r.times[limitLogins-1])
}
