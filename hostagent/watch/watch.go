// Package watch notices when the resources that a run managed differ from their registered states.
package watch

import (
	"context"
	"errors"

	"volant/wire"
)

// ReasonDenied is the wire.Unwatched.Reason of a resource that root could watch.
const ReasonDenied = "permission denied"

// Watcher watches the sets that are stored in a directory. Its methods may be called concurrently.
type Watcher struct{}

// Stored reports whether dir has a set, without opening it.
func Stored(dir string) bool { return false }

// Open loads the sets in dir, which it creates if needed. The caller must call Run.
func Open(dir string) (*Watcher, error) { return &Watcher{}, nil }

// Run watches until ctx ends, and then releases everything. Call it once.
func (w *Watcher) Run(ctx context.Context) { <-ctx.Done() }

// Register replaces, extends or removes a set, and returns its status.
func (w *Watcher) Register(ctx context.Context, set wire.WatchSet) (wire.Hint, error) {
	return wire.Hint{Key: set.Key}, errors.ErrUnsupported
}

// Status returns the status of a set.
func (w *Watcher) Status(key string) wire.Hint { return wire.Hint{Key: key} }

// Keys returns the keys of all sets.
func (w *Watcher) Keys() []string { return nil }

// Denied returns all resources of a set that are not watched for ReasonDenied, with their real names.
func (w *Watcher) Denied(key string) []wire.Resource { return nil }

// Subscribe calls changed after the status of a set has changed. changed must not block or
// call Register; it may call Status.
func (w *Watcher) Subscribe(changed func(key string)) (cancel func()) { return func() {} }
