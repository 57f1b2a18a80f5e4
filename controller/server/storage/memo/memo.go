// Package memo lets a loop of the server skip a computation whose inputs have not changed.
//
// [Value.Get] calls a function, and records what it depends on:
//
//   - the tables that it queries, which the store records by itself, and which any process may
//     change;
//   - whatever else it reads through [Depend], such as the connected agents;
//   - the times that it passes to [Until], at which its result changes by itself.
//
// Later calls return the same result until one of these changes. A function that writes a table
// that it has read is therefore called again, until it has nothing more to write.
//
// A function that has read many rows also rests in proportion to them. Changes collect meanwhile,
// so a loop reads a bounded number of rows each second, whatever the size of the fleet.
package memo

import (
	"context"
	"sync"
	"time"

	"volant/controller/server/storage/store"
)

// unnoticedRest is the longest rest that is skipped. Loops pause as long between their passes.
const unnoticedRest = 100 * time.Millisecond

// Source is what a Value is computed from.
type Source struct {
	DB  *store.DB
	Now func() time.Time
	// RestPerRow is how long the function rests for each row that it has read.
	RestPerRow time.Duration
}

// Value is the result of a function. The zero value has none yet. It is safe for concurrent use.
type Value[T any] struct {
	mu       sync.Mutex
	value    T
	basis    *basis // nil unless value may be current
	rows     int
	computed time.Time // by the real clock
}

// Result is what Value.Get returns.
type Result[T any] struct {
	Value T
	// Reused says that the function was not called.
	Reused bool
	// Rest is how long the function has yet to rest. Unless it is 0, Value is outdated.
	Rest time.Duration
}

// Get returns the result of compute, and calls it only if that may have changed. All calls must
// pass the same computation. Callers share the result, so they must not modify it. A function that
// uses another Value must do so through Depend.
func (v *Value[T]) Get(ctx context.Context, s Source, compute func(context.Context) (T, error)) (Result[T], error) {
	v.mu.Lock()
	defer v.mu.Unlock()

	ctx = detach(ctx)
	if v.basis != nil {
		if holds, err := v.basis.holds(ctx, s); holds || err != nil {
			return Result[T]{Value: v.value, Reused: true}, err
		}
		v.basis = nil
	}
	rest := time.Duration(v.rows) * s.RestPerRow
	if left := rest - time.Since(v.computed); left > 0 && rest > unnoticedRest {
		return Result[T]{Value: v.value, Reused: true, Rest: left}, nil
	}

	ctx, reads, err := s.DB.Track(ctx)
	if err != nil {
		return Result[T]{}, err
	}
	b := &basis{reads: reads}
	value, err := compute(context.WithValue(ctx, basisKey{}, b))
	v.rows, v.computed = reads.Rows(), time.Now()
	if err == nil {
		b.from = s.Now().Round(0)
		v.value, v.basis = value, b
	}
	return Result[T]{Value: value}, err
}

// Forget drops the result.
func (v *Value[T]) Forget() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.value, v.basis = *new(T), nil
}
