package notify

import (
	"errors"
	"sync"
	"testing"

	"volant/controller/server/model"
)

// TestSeveralServersSendOnce lets several servers evaluate the same runs and send the same notifications.
func TestSeveralServersSendOnce(t *testing.T) {
	t.Setenv("VOLANT_TEST_POSTGRES", "1")
	f := newFixture(t)
	f.run(failed, "{}")
	for range 9 {
		if err := f.Test(t.Context(), "ops", "ana"); err != nil {
			t.Fatal(err)
		}
	}
	var all sync.WaitGroup
	for range 4 {
		n, err := New(f.Config)
		if err != nil {
			t.Fatal(err)
		}
		all.Go(func() {
			err := n.evaluate(t.Context())
			_, serr := n.send(t.Context())
			if err := errors.Join(err, serr, n.resume(t.Context())); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if got := f.look(); len(got) != 10 {
		t.Errorf("%d of 10 notices came: %q", len(got), got)
	}
}

// TestExpiredClaimSendsNothing: a server that wakes after its claim has run out sends nothing.
func TestExpiredClaimSendsNothing(t *testing.T) {
	t.Setenv("VOLANT_TEST_POSTGRES", "1")
	f := newFixture(t)
	err := f.Test(t.Context(), "ops", "ana")
	list, derr := f.due(t.Context())
	if err = errors.Join(err, derr); err != nil {
		t.Fatal(err)
	}
	w := list[0]
	if err := f.claim(t.Context(), w); err != nil || len(f.look()) != 0 {
		t.Fatalf("a claimed notice was sent, or %v", err)
	}
	f.now = f.now.Add(claimFor)
	if got := f.look(); len(got) != 1 {
		t.Errorf("after the claim: %q", got)
	}
	err = f.post(t.Context(), w, f.Settings.Notify["ops"].Webhook, func() error { return f.update(t.Context(), w, model.DeliverySending, f.now, nil) })
	if got := f.look(); err == nil || len(got) != 0 {
		t.Errorf("the frozen server sent %q, %v", got, err)
	}
}
