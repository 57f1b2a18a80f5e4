package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"volant/controller/link/lease"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/panics"
	"volant/wire"
)

const (
	beatTimeout = 2 * time.Second
	// maxSkew is how far a server's clock may be from the database's while it fires schedules.
	maxSkew = 30 * time.Second
)

// heartbeats renews the lease until ctx ends.
func (m *Member) heartbeats(ctx context.Context) error {
	tick := time.NewTicker(model.HeartbeatInterval)
	defer tick.Stop()
	var others detector
	for failing := false; ; {
		err := panics.Catch(func() error { return m.beat(ctx, &others) })
		if endsServer(err) {
			return err
		}
		if err != nil && ctx.Err() == nil {
			err = errors.Join(err, m.extend())
			if !failing {
				m.Log.Warn("Renewing the lease failed", "error", err)
			}
		}
		failing = err != nil
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
	}
}

// beat renews this server's lease, and expires those of silent servers.
func (m *Member) beat(ctx context.Context, others *detector) error {
	ctx, cancel := context.WithTimeout(ctx, beatTimeout)
	defer cancel()
	if err := m.renew(ctx); err != nil {
		return err
	}
	list, err := m.DB.Servers(ctx)
	if err != nil {
		return err
	}
	m.mu.Lock()
	m.servers, m.skew = list, time.Since(ByID(list, m.ID).Seen)
	m.mu.Unlock()
	for _, s := range others.silent(list, lease.Now()) {
		expired, err := m.DB.ExpireServerLease(ctx, s)
		if err != nil {
			return err
		}
		if expired {
			m.Log.Warn("A server stopped responding, and its lease has expired", "server", s.Name, "runs", s.Runs)
			m.DB.Notify(Topic)
		}
	}
	return nil
}

// renew renews the lease, or takes a new one if it has expired. The runs of the old one then
// stop themselves.
func (m *Member) renew(ctx context.Context) error {
	asked, number := lease.Now(), m.number()
	held, err := m.DB.RenewServerLease(ctx, m.row(number))
	if err != nil {
		return err
	}
	if held {
		return m.confirm(number, asked)
	}
	m.Log.Warn("This server has lost its lease and is stopping its runs")
	if err := m.confirm(0, asked); err != nil {
		return err
	}
	self, err := m.self(ctx)
	if err != nil {
		return err
	}
	if self.Up() && self.Place != m.place() {
		return ErrCopy
	}
	return m.register(ctx, 0)
}

func (m *Member) number() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.Number
}

// confirm tells the runs which lease the database had when it was asked; 0 for none.
func (m *Member) confirm(number int64, asked time.Duration) error {
	return m.publish(func(s *lease.State) { s.Number, s.Confirmed, s.Until = number, asked, asked+lease.PauseAfter })
}

// extend lets runs go on without the database. A server that was frozen has probably been
// replaced, so its runs wait until the database says so or not.
func (m *Member) extend() error {
	return m.publish(func(s *lease.State) {
		if s.Written < s.Until {
			s.Until = s.Written + lease.PauseAfter
		}
	})
}

func (m *Member) publish(change func(*lease.State)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state.Written = lease.Now()
	change(&m.state)
	if m.file == nil {
		return nil
	}
	if err := m.state.Write(m.file); err != nil {
		return fmt.Errorf("writing the lease file: %w", err)
	}
	return nil
}

// CheckClock fails if this machine's clock is too far from the database's.
func (m *Member) CheckClock() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.skew.Abs() > maxSkew {
		return fmt.Errorf("the clocks of this server and the database differ by %s", m.skew.Abs().Round(time.Second))
	}
	return nil
}

// Fence is the lease for a run that begins in this transaction. It is nil if the server may
// start none: it is drained, or its lease has expired.
func (m *Member) Fence(ctx context.Context, tx *store.Tx) (*wire.Fence, error) {
	list, err := tx.Servers(ctx)
	if err != nil {
		return nil, err
	}
	f := &wire.Fence{Server: m.ID, Number: m.number(), Expired: map[string]int64{}}
	if self := ByID(list, m.ID); self.Draining || m.DB.Shared() && (self.Lease != f.Number || self.Expired >= f.Number) {
		return nil, nil
	}
	slices.SortFunc(list, func(a, b model.Server) int { return cmp.Compare(b.Expired, a.Expired) })
	for _, s := range list[:min(len(list), wire.MaxExpired)] {
		if s.Expired > 0 {
			f.Expired[s.ID] = s.Expired
		}
	}
	return f, nil
}

// OpenLease opens the lease file for a run to inherit. It returns nil on SQLite, where no other
// server could take over.
func (m *Member) OpenLease() (*os.File, error) {
	if m.file == nil {
		return nil, nil
	}
	return os.Open(m.file.Name())
}
