package memo

import (
	"context"
	"time"

	"volant/controller/server/storage/store"
)

// The functions of this file take the context that Value.Get has passed to a computation, in the
// goroutine of that computation. With any other context, they record nothing.

// basis is what a result depends on.
type basis struct {
	reads       *store.Reads
	from, until time.Time // until is zero if time does not matter
	checks      []func(context.Context) bool
}

type basisKey struct{}

func basisOf(ctx context.Context) *basis {
	b, _ := ctx.Value(basisKey{}).(*basis)
	return b
}

// detach returns a context that records nothing.
func detach(ctx context.Context) context.Context {
	return context.WithValue(store.Untracked(ctx), basisKey{}, (*basis)(nil))
}

// holds reports whether the result is still the same.
func (b *basis) holds(ctx context.Context, s Source) (bool, error) {
	now := s.Now()
	clockWentBack := now.Before(b.from)
	if clockWentBack || (!b.until.IsZero() && !now.Before(b.until)) {
		return false, nil
	}
	if changed, err := s.DB.ChangedTables(ctx, b.reads); len(changed) > 0 || err != nil {
		return false, err
	}
	for _, check := range b.checks {
		if !check(ctx) {
			return false, nil
		}
	}
	return true, nil
}

// Check makes the result valid only while unchanged returns true. It is called each time before
// the result is used again, and must not hold on to more memory than it needs.
func Check(ctx context.Context, unchanged func(context.Context) bool) {
	if b := basisOf(ctx); b != nil {
		b.checks = append(b.checks, unchanged)
	}
}

// Depend returns what read returns, and makes the result valid only while that stays the same. The
// tables that read queries are not recorded, so only its value counts.
func Depend[V comparable](ctx context.Context, read func(context.Context) (V, error)) (V, error) {
	return DependFunc(ctx, read, func(was, now V) bool { return was == now })
}

// DependFunc is Depend with a function that compares the values. A failed read counts as a change.
func DependFunc[V any](ctx context.Context, read func(context.Context) (V, error), same func(was, now V) bool) (V, error) {
	value, err := read(detach(ctx))
	was, failed := value, err != nil
	Check(ctx, func(ctx context.Context) bool {
		now, err := read(ctx)
		unchanged := !failed && err == nil && same(was, now)
		was = now // so that same can recognize a shared value without comparing its contents again
		return unchanged
	})
	return value, err
}

// Until makes the result valid only before a time. It ignores the zero time.
func Until(ctx context.Context, t time.Time) {
	b := basisOf(ctx)
	if b != nil && !t.IsZero() && (b.until.IsZero() || t.Before(b.until)) {
		b.until = t
	}
}

// Repeat makes the result valid only once. It is for rare cases whose inputs cannot be named.
func Repeat(ctx context.Context) {
	Check(ctx, func(context.Context) bool { return false })
}
