package session

import (
	"context"
	"io"
	"testing"
	"time"

	"volant/wire"
)

// TestEndedStreamsReturnCredit: a listener allows new streams in place of those that ended, also in batches.
func TestEndedStreamsReturnCredit(t *testing.T) {
	for _, protocol := range []string{alpn, pooledALPN} {
		t.Run(protocol, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			a, c := identity(t), identity(t)
			ea := endpoint(t, a)
			l, err := ea.Listen(pinned(c.Public()))
			if err != nil {
				t.Fatal(err)
			}
			controller, err := endpoint(t, c).dial(ctx, ea.Addr(), a.Public(), protocol)
			if err != nil {
				t.Fatal(err)
			}
			agent, err := l.Accept(ctx)
			if err != nil {
				t.Fatal(err)
			}
			const lasting = wire.MaxSlots / 2 // streams that stay open
			for i := range 2 * wire.MaxSlots {
				ours, err := OpenPooled(ctx, controller)
				if err != nil {
					t.Fatalf("stream %d: got %v, want credit for it", i, err)
				}
				theirs, err := AcceptPooled(ctx, agent)
				if err != nil {
					t.Fatal(err)
				}
				if i < lasting {
					continue
				}
				_, _ = ours.Close(), theirs.Close()
				for _, s := range []Stream{ours, theirs} {
					if _, err := io.ReadAll(s); err != nil {
						t.Fatal(err)
					}
				}
			}
		})
	}
}
