// Package watch notices when the resources that a run managed differ from their registered states.
//
// Events of inotify and systemd only say when to look. A resource is read after a quiet period, and
// the digest of its state is compared with the registered one. An idle Watcher has no timer.
package watch

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"volant/wire"
)

// ReasonDenied is the wire.Unwatched.Reason of a resource that root could watch.
const ReasonDenied = "permission denied"

// Watcher watches the sets that are stored in a directory. Its methods may be called concurrently.
type Watcher struct {
	dir  string
	wake *os.File // an eventfd that interrupts Run's wait

	turn     chan struct{} // a lock that guards the following fields
	closed   bool
	timing   timing
	sets     map[string]*set
	notifier *notifier
	store    *mark // of dir
	packages packageMemo
	hashed   int64 // bytes of content, in total
	wakeups  int   // of Run

	mu          sync.Mutex // guards the following fields; never held while a resource is read
	statuses    map[string]*status
	subscribers map[*func(string)]bool
	signals     map[string]bool // from systemd, by unit; "" stands for all
}

// status is what is published of a set.
type status struct {
	hint   wire.Hint
	denied []wire.Resource
	used   time.Time // when it was last registered or asked for, to within renewAfter
}

// Open loads the sets in dir, which it creates if needed. Damaged sets are ignored. The caller must call Run.
func Open(dir string) (*Watcher, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil && !errors.Is(err, unix.ENOSPC) && !errors.Is(err, unix.EDQUOT) {
		return nil, fmt.Errorf("opening the watched sets: %w", err)
	}
	fd, err := unix.Eventfd(0, unix.EFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("opening the watched sets: %w", err)
	}
	w := &Watcher{
		dir: dir, wake: os.NewFile(uintptr(fd), "eventfd"), turn: make(chan struct{}, 1), timing: defaultTiming,
		sets: map[string]*set{}, notifier: newNotifier(),
		statuses: map[string]*status{}, subscribers: map[*func(string)]bool{}, signals: map[string]bool{},
	}
	w.load()
	return w, nil
}

// lock acquires w.turn, unless ctx ends first or Run has returned.
func (w *Watcher) lock(ctx context.Context) error {
	select {
	case w.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	if w.closed {
		w.unlock()
		return errors.New("the watcher has stopped")
	}
	return nil
}

func (w *Watcher) unlock() { <-w.turn }

// Status returns the status of a set, and keeps the set from expiring. The caller must not modify its slices.
func (w *Watcher) Status(key string) wire.Hint {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.statuses[key]
	if s == nil {
		return wire.Hint{Key: key}
	}
	if now := time.Now(); now.Sub(s.used).Abs() > renewAfter {
		s.used = now
		_ = os.Chtimes(w.file(key), now, now) // at worst, the set expires and the next run registers it
	}
	return s.hint
}

// Keys returns the keys of all sets.
func (w *Watcher) Keys() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Sorted(maps.Keys(w.statuses))
}

// Denied returns all resources of a set that are not watched for ReasonDenied, with their real names.
// It also returns the users if their passwords cannot be read, although they count as watched.
func (w *Watcher) Denied(key string) []wire.Resource {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s := w.statuses[key]; s != nil {
		return slices.Clone(s.denied)
	}
	return nil
}

// Subscribe calls changed after the status of a set has changed. changed must not block or
// call Register; it may call Status.
func (w *Watcher) Subscribe(changed func(key string)) (cancel func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.subscribers[&changed] = true
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.subscribers, &changed)
	}
}

// publish updates the status of a set, which may have been removed. used counts only for a new one.
func (w *Watcher) publish(key string, used time.Time) {
	var now *status
	if s := w.sets[key]; s != nil {
		now = s.status()
		now.used = used
	}
	w.mu.Lock()
	old := w.statuses[key]
	if now == nil {
		delete(w.statuses, key)
	} else {
		w.statuses[key] = now
		if old != nil {
			now.used = old.used
		}
	}
	var subscribers []*func(string)
	if !reflect.DeepEqual(old, now) {
		subscribers = slices.Collect(maps.Keys(w.subscribers))
	}
	w.mu.Unlock()
	for _, changed := range subscribers {
		(*changed)(key)
	}
}
