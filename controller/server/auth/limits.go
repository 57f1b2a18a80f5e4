package auth

import (
	"sync"
	"time"
)

// allowance is the burst size and the refill interval of attempts.
type allowance struct {
	burst int
	every time.Duration
}

var (
	perAccount = allowance{10, time.Minute}
	perAddress = allowance{30, 10 * time.Second}
	perLog     = allowance{100, 5 * time.Second} // failed logins that are logged
)

// maxKeys bounds the memory of a limiter.
const maxKeys = 20_000

// limiter counts attempts by key.
type limiter struct {
	mu   sync.Mutex
	next map[string]time.Time // when the allowance is full again
}

// take takes one attempt from the allowance of every key, or takes none and returns how long to wait.
func (l *limiter) take(keys map[string]allowance) (wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	for key, a := range keys {
		wait = max(wait, l.from(key, now).Sub(now)-time.Duration(a.burst-1)*a.every)
	}
	if wait > 0 {
		return wait
	}
	if l.next == nil {
		l.next = map[string]time.Time{}
	}
	if len(l.next) >= maxKeys {
		l.clean(now)
	}
	for key, a := range keys {
		l.next[key] = l.from(key, now).Add(a.every)
	}
	return 0
}

func (l *limiter) from(key string, now time.Time) time.Time {
	if next := l.next[key]; next.After(now) {
		return next
	}
	return now
}

// give returns an attempt to the allowance.
func (l *limiter) give(keys map[string]allowance) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, a := range keys {
		if next, ok := l.next[key]; ok {
			l.next[key] = next.Add(-a.every)
		}
	}
}

// clean drops keys with a full allowance, and others if too many remain.
func (l *limiter) clean(now time.Time) {
	for key, next := range l.next {
		if next.Before(now) {
			delete(l.next, key)
		}
	}
	for key := range l.next {
		if len(l.next) < maxKeys*9/10 {
			return
		}
		delete(l.next, key)
	}
}
