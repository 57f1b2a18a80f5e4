package lockout

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"volant/controller/fleet"
	"volant/internal/py/value"
	"volant/wire"
)

// noticeCounter is an open connection that accepts notices.
type noticeCounter struct {
	fleet.Link
	count atomic.Int32
}

func (c *noticeCounter) Run(context.Context, *fleet.Request) (*fleet.Answer, error) {
	c.count.Add(1)
	return &fleet.Answer{Outcome: &wire.Outcome{Result: wire.Dict{Dict: value.DictOf("reply", `{"state":"armed"}`)}}}, nil
}

func TestHostIsNotifiedOnlyIfOthersKeepChanges(t *testing.T) {
	for _, c := range []struct {
		lockedOut, changed string
		want               int32
	}{{"0", "01", 1}, {"01", "01", 0}, {"0", "0", 0}, {"", "01", 0}} {
		fail := func(host string, op wire.LockoutOp) (bool, error) {
			if op != wire.LockoutArm && strings.Contains(c.lockedOut, host) {
				return false, errors.New("timed out")
			}
			return false, nil
		}
		for _, task := range []time.Duration{0, 2 * within} {
			link := new(noticeCounter)
			runFor(t, 2, fail, func(k *Keeper) {
				k.opt.Changed = func(host string) bool { return strings.Contains(c.changed, host) }
				for _, name := range []string{"0", "1"} {
					if err := k.Admit(t.Context(), link, &Login{}, &wire.UndoScope{Host: name}); err != nil {
						t.Error(err)
					}
				}
				time.Sleep(task) // the clock is fake
			})
			if got := link.count.Load(); got != c.want {
				t.Errorf("%+v with a task of %s: %d notices", c, task, got)
			}
		}
	}
}
