package memo

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

// counted is a Value that counts the calls of its function.
type counted struct {
	Value[int]
	Source
	t     *testing.T
	now   time.Time
	calls int
	read  func(context.Context) error
}

func newCounted(t *testing.T) *counted {
	db, err := storetest.Open(t, filepath.Join(t.TempDir(), "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	})
	c := &counted{t: t, now: time.Unix(1e9, 0)}
	c.Source = Source{DB: db, Now: func() time.Time { return c.now }}
	return c
}

func (c *counted) get() (Result[int], error) {
	return c.Get(c.t.Context(), c.Source, func(ctx context.Context) (int, error) {
		c.calls++
		return c.calls, c.read(ctx)
	})
}

func (c *counted) expect(when string, calls int) {
	c.t.Helper()
	if r, err := c.get(); r.Value != calls || r.Rest != 0 || err != nil {
		c.t.Fatalf("%s: expected the result of call %d, got %+v and %v", when, calls, r, err)
	}
}

func (c *counted) update(do func(*store.Tx) error) {
	c.t.Helper()
	if err := c.DB.Update(c.t.Context(), do); err != nil {
		c.t.Fatal(err)
	}
}

func (c *counted) readPause(ctx context.Context) error {
	_, err := c.DB.Pause(ctx)
	return err
}

func (c *counted) pause(tx *store.Tx) error {
	return tx.SetPause(c.t.Context(), &model.Pause{Who: "ana"})
}

func TestResultFollowsTheTablesThatItHasRead(t *testing.T) {
	c, ctx := newCounted(t), t.Context()
	c.read = c.readPause
	c.expect("at first", 1)
	c.update(func(tx *store.Tx) error { return tx.SetRestrictedProjects(ctx, []string{"infra"}) })
	c.expect("after a change of another table", 1)
	c.update(func(tx *store.Tx) error { return tx.SetPause(ctx, nil) })
	c.expect("after a statement that has changed no row", 1)
	if err := c.DB.Update(ctx, func(tx *store.Tx) error { return errors.Join(c.pause(tx), errors.ErrUnsupported) }); err == nil {
		t.Fatal("expected the transaction to fail")
	}
	c.expect("after a rollback", 1)
	c.update(c.pause)
	c.expect("after a change", 2)
	c.expect("once more", 2)
}

func TestStatementThatReturnsRowsIsAChange(t *testing.T) {
	c := newCounted(t)
	c.read = func(ctx context.Context) error {
		_, err := c.DB.Marks(ctx, c.now)
		return err
	}
	c.expect("at first", 1)
	c.update(func(tx *store.Tx) error { return tx.AddMark(t.Context(), &model.Mark{At: c.now}) })
	c.expect("after an INSERT with RETURNING", 2)
}

func TestChangeDuringTheComputationIsNotLost(t *testing.T) {
	c := newCounted(t)
	c.read = func(ctx context.Context) error {
		err := c.readPause(ctx)
		if c.calls == 1 {
			c.update(c.pause)
		}
		return err
	}
	c.expect("at first", 1)
	c.expect("after the change", 2)
	c.expect("once more", 2)
}

func TestResultOfATableWithoutStampsIsNeverReused(t *testing.T) {
	c := newCounted(t)
	c.read = func(ctx context.Context) error {
		_, err := c.DB.Servers(ctx)
		return err
	}
	c.expect("at first", 1)
	c.expect("once more", 2)
}

func TestResultFollowsValuesAndTime(t *testing.T) {
	c := newCounted(t)
	input, failure := "a", error(nil)
	c.read = func(ctx context.Context) error {
		Until(ctx, c.now.Add(time.Hour))
		Until(ctx, c.now.Add(time.Minute))
		Until(ctx, time.Time{})
		_, err := Depend(ctx, func(ctx context.Context) (string, error) { return input, errors.Join(failure, c.readPause(ctx)) })
		return err
	}
	c.expect("at first", 1)
	c.update(c.pause)
	c.expect("after a change that leaves the value as it is", 1)
	input = "b"
	c.expect("with another value", 2)
	c.now = c.now.Add(time.Minute - 1)
	c.expect("just before its end", 2)
	c.now = c.now.Add(1)
	c.expect("at its end", 3)
	c.now = c.now.Add(-time.Second)
	c.expect("after the clock was set back", 4)

	failure = errors.ErrUnsupported
	if _, err := c.get(); !errors.Is(err, failure) {
		t.Fatalf("expected the error of the value, got %v", err)
	}
	failure = nil
	c.expect("after an error", 6)
	c.Forget()
	c.expect("after it was forgotten", 7)
}

// Rows arrive one by one, at a constant rate, and a loop reads all of them after each change.
func TestRowsReadForEachChangeDoNotGrowWithTheirNumber(t *testing.T) {
	t.Setenv("VOLANT_TEST_POSTGRES", "") // it needs simulated time
	const arrival, restPerRow = 100 * time.Millisecond, 25 * time.Millisecond
	for _, size := range []int{40, 400} {
		storetest.Simulate(t, func(t *testing.T) {
			c, rows := newCounted(t), 0
			c.RestPerRow = restPerRow
			c.read = func(ctx context.Context) error {
				marks, err := c.DB.Marks(ctx, c.now)
				rows += len(marks)
				return err
			}
			for range size {
				c.update(func(tx *store.Tx) error { return tx.AddMark(t.Context(), &model.Mark{At: c.now}) })
				if _, err := c.get(); err != nil {
					t.Fatal(err)
				}
				time.Sleep(arrival) // until the next host arrives
			}

			if limit := size * int(1+arrival/restPerRow); rows < size || rows > limit {
				t.Errorf("expected %d to %d rows to be read for %d changes, got %d", size, limit, size, rows)
			}
			time.Sleep(time.Duration(size) * restPerRow) // until the last rest is over
			if r, err := c.get(); r.Rest != 0 || err != nil {
				t.Errorf("expected the rest to end, got %+v and %v", r, err)
			}
		})
	}
}
