package listen

import (
	"context"
	"crypto/ed25519"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"volant/bootstrap"
	"volant/controller/link/fleet"
	"volant/wire"
)

func TestLoginsAreRare(t *testing.T) {
	for _, c := range []struct {
		kind          bootstrap.Kind
		connects      bool
		within        time.Duration
		least, atMost int
	}{
		{bootstrap.KindAuth, false, 10 * time.Minute, 3, 3},
		{bootstrap.KindHostKey, false, time.Hour, 5, 7},
		{bootstrap.KindConnect, false, time.Minute, 4, 7}, // a reboot
		{bootstrap.KindConnect, true, time.Hour, 15, 40},  // a link that never lasts
	} {
		synctest.Test(t, func(t *testing.T) {
			var b backoff
			_, kind := classify(&bootstrap.Error{Kind: c.kind})
			logins := 0
			for start := time.Now(); time.Since(start) < c.within; {
				var up time.Time
				if c.connects {
					up = time.Now()
				}
				mayLogIn := b.mayLogIn()
				if mayLogIn {
					logins++
				}
				<-time.After(b.next(kind, mayLogIn, up))
			}
			if logins < c.least || logins > c.atMost {
				t.Errorf("%+v: got %d logins", c, logins)
			}
			up := time.Now().Add(-stableAfter)
			if pause := b.next(temporary, false, up); pause > time.Second || b.mayLogIn() {
				t.Errorf("expected a quick attempt without a login after a stable link, got a pause of %v", pause)
			}
		})
	}
}

func TestOnlyALastingLossIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := link{hosts: []string{"a"}, lines: newOutput()}
		var out strings.Builder
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- l.lines.write(ctx, &out) }()
		cancel := l.reportLater(Line{Problem: "Restarting."})
		<-time.After(reportLossAfter / 2)
		cancel()
		l.reportLater(Line{Problem: "Down."})
		<-time.After(reportLossAfter + time.Second)
		stop()
		const want = `{"host":"a","problem":"Down."}` + "\n"
		if err := <-done; err != nil || out.String() != want {
			t.Errorf("expected\n%sgot\n%s%v", want, out.String(), err)
		}
	})
}

func TestSlowFirstAttemptIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang := func(ctx context.Context, _ bootstrap.Options) (bootstrap.Session, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
		f, err := fleet.New(fleet.Config{Key: key, StateDir: t.TempDir(), Dial: hang})
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close() //nolint:errcheck // it has no connection
		ctx, stop := context.WithTimeout(t.Context(), reportLossAfter+time.Second)
		defer stop()
		l := link{fleet: f, hosts: []string{"a"}, lines: newOutput()}
		go l.hold(ctx) // ends with ctx
		var out strings.Builder
		if err := l.lines.write(ctx, &out); err != nil || !strings.Contains(out.String(), notConnected) {
			t.Errorf("expected %q, got %q and error %v", notConnected, out.String(), err)
		}
	})
}

func TestOutputKeepsTheLatestLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutput()
		for serial := range uint64(1000) {
			o.put(Line{Host: "a", Hint: &wire.Hint{Key: "k", Serial: serial}})
			o.put(Line{Host: "b", Problem: "Down."})
		}
		var out strings.Builder
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- o.write(ctx, &out) }()
		synctest.Wait()
		o.put(Line{Host: "b", Problem: "Down."})
		synctest.Wait()
		stop()
		const want = `{"host":"a","hint":{"key":"k","serial":999}}` + "\n" + `{"host":"b","problem":"Down."}` + "\n"
		if err := <-done; err != nil || out.String() != want {
			t.Errorf("expected\n%sgot\n%s%v", want, out.String(), err)
		}
	})
}
