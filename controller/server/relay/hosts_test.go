package relay

import (
	"context"
	"crypto/ed25519"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
	"volant/wire/outbound"
)

func TestEnrolledHostIsAdmittedWhileTheDatabaseIsBusy(t *testing.T) {
	for _, c := range []struct {
		name, later, want string
	}{
		{"the new address is stored later", "", "192.0.2.2"},
		{"a newer address is kept", "192.0.2.3:1", "192.0.2.3"},
		{"a return to the stored address is kept", "192.0.2.1:1", "192.0.2.1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				db, err := storetest.OpenFile(t, filepath.Join(t.TempDir(), "volant.db"))
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = db.Close() })
				h := NewHosts(db, slog.New(slog.DiscardHandler))
				token, err := h.Enroll(t.Context(), &model.Enrollment{Hosts: 1, Expires: time.Now().Add(time.Hour)})
				if err != nil {
					t.Fatal(err)
				}
				key := make(ed25519.PublicKey, ed25519.PublicKeySize)
				connect := func(from string) {
					ctx, cancel := context.WithTimeout(t.Context(), outbound.AnswerWithin)
					defer cancel()
					if w, err := h.admit(ctx, key, from, outbound.Hello{Token: token, Name: "web"}); err != nil || w.Name != "web" || ctx.Err() != nil {
						t.Errorf("expected web to be admitted from %s in time, got %+v, %v", from, w, err)
					}
				}
				connect("192.0.2.1:1")
				if err := db.Update(t.Context(), func(*store.Tx) error { connect("192.0.2.2:1"); return nil }); err != nil {
					t.Fatal(err)
				}
				announced := false
				h.Changed = func() { announced = true }
				if c.later != "" {
					connect(c.later)
				}
				if moved := c.want == "192.0.2.3"; announced != moved {
					t.Errorf("expected an inventory update: %v, got %v", moved, announced)
				}
				canceled, cancel := context.WithCancel(t.Context())
				cancel()
				r := New(Options{Hosts: h})
				if err := r.flush(canceled); err == nil { // it must lose nothing
					t.Error("expected the canceled flush to fail")
				}
				if err := r.flush(t.Context()); err != nil {
					t.Error(err)
				}
				if host, err := db.EnrolledHost(t.Context(), key); err != nil || host == nil || host.Address != c.want {
					t.Errorf("expected the address %s, got %+v, %v", c.want, host, err)
				}
			})
		})
	}
}

func TestBusyDatabasePostponesHostsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, err := storetest.OpenFile(t, filepath.Join(t.TempDir(), "volant.db"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = db.Close() })
		const agents = 20
		h := NewHosts(db, slog.New(slog.DiscardHandler))
		token, err := h.Enroll(t.Context(), &model.Enrollment{Hosts: agents, Expires: time.Now().Add(time.Hour)})
		if err != nil {
			t.Fatal(err)
		}
		var all sync.WaitGroup
		var postponed atomic.Int64
		connect := func() {
			for i := range agents {
				all.Go(func() {
					ctx, cancel := context.WithTimeout(t.Context(), outbound.AnswerWithin)
					defer cancel()
					w, err := h.admit(ctx, agentKey(i), "", outbound.Hello{Token: token, Name: "web"})
					if err != nil {
						t.Errorf("expected an answer for agent %d, got %v", i, err)
					}
					if w.Temporary && ctx.Err() == nil {
						postponed.Add(1)
					}
				})
			}
		}
		expect := func(wantEnrolled int, wantPostponed int64) {
			t.Helper()
			all.Wait()
			list, err := h.List(t.Context())
			if n := postponed.Swap(0); err != nil || len(list) != wantEnrolled || n != wantPostponed {
				t.Errorf("expected %d hosts enrolled and %d postponed in time, got %d and %d, %v", wantEnrolled, wantPostponed, len(list), n, err)
			}
		}
		err = db.Update(t.Context(), func(*store.Tx) error {
			connect()
			time.Sleep(2 * outbound.AnswerWithin) // the agents' deadline passes
			return nil
		})
		if err != nil {
			t.Error(err)
		}
		expect(0, agents)
		connect()
		expect(agents, 0)
	})
}

func TestFirstConnectionSinceARestoreIsStoredAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, err := storetest.OpenFile(t, filepath.Join(t.TempDir(), "volant.db"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = db.Close() })
		h := NewHosts(db, slog.New(slog.DiscardHandler))
		restored := time.Now().Add(time.Hour)
		token, err := h.Enroll(t.Context(), &model.Enrollment{Hosts: 1, Expires: restored})
		if err != nil {
			t.Fatal(err)
		}
		connect := func() {
			if w, err := h.admit(t.Context(), agentKey(1), "192.0.2.1:1", outbound.Hello{Token: token, Name: "web"}); w.Name != "web" {
				t.Fatalf("expected web to be admitted, got %+v, %v", w, err)
			}
		}

		connect()
		if err := db.Update(t.Context(), func(tx *store.Tx) error { return tx.NoteRestore(t.Context(), restored) }); err != nil {
			t.Fatal(err)
		}
		h.Now = func() time.Time { return restored.Add(time.Hour) }
		connect()
		if host, err := db.EnrolledHost(t.Context(), agentKey(1)); host == nil || host.Seen.Before(restored) {
			t.Errorf("expected the host to be seen since the restore, got %+v, %v", host, err)
		}
	})
}
