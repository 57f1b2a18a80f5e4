package pool

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"volant/bootstrap"
	"volant/wire/session"
)

// TestConnectionClosesAfterIdleTime: a connection is kept while a link uses it, and for its idle time after that.
func TestConnectionClosesAfterIdleTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, agent := session.Pipe()
		p := &pool{entries: map[ID]*entry{}, dial: func(context.Context, Host) (session.Conn, error) { return ours, nil }}
		h := Host{ID: ID{1}, Idle: time.Minute}
		p.add(t.Context(), h)
		p.work.Wait()
		run, local := net.Pipe()
		p.work.Go(func() { p.link(t.Context(), local, h.ID) })
		time.Sleep(time.Hour) // in use for longer than the idle time
		if p.sweep(false) {
			t.Fatal("closed while a run used it")
		}
		_ = run.Close()
		p.work.Wait()
		time.Sleep(h.Idle - time.Second) // idle for just under the limit
		if p.sweep(false) {
			t.Fatal("closed before its idle time was over")
		}
		time.Sleep(time.Second) // the idle time reaches the limit
		if !p.sweep(false) {
			t.Fatal("kept for longer than its idle time")
		}
		<-agent.Context().Done()
	})
}

// TestRefusedLoginIsNotRetriedAtOnce: a login that was refused is not repeated with every run.
func TestRefusedLoginIsNotRetriedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logins := 0
		p := &pool{entries: map[ID]*entry{}, dial: func(context.Context, Host) (session.Conn, error) {
			logins++
			return nil, &bootstrap.Error{Kind: bootstrap.KindAuth}
		}}
		for range 30 {
			p.add(t.Context(), Host{ID: ID{1}, Idle: time.Hour})
			p.work.Wait()
			time.Sleep(time.Minute) // the interval between runs
			p.sweep(false)
		}
		if logins != 2 {
			t.Errorf("%d logins in half an hour", logins)
		}
	})
}
