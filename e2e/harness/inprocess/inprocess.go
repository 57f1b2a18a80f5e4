// Package inprocess runs a server in the process of a test, which can then set its options and
// its clock. It is separate from package harness so that other tests do not link the server.
package inprocess

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"volant/controller/server"
	"volant/controller/server/storage/datadir"
	"volant/e2e/harness"
	"volant/internal/testkit/storetest"
)

// Server is a server that listens.
type Server struct {
	URL       string // without a trailing slash
	FirstLink string // the path for the first administrator; "" if there is one
	Stop      func() // may be called more than once
}

// Start starts a server whose runs use volant of this build. The caller stops it.
func Start(t *testing.T, o server.Options) Server {
	t.Helper()
	harness.OpenTempDir(t) // this opens all temporary directories of the test, so that pages have their diffs
	o.Release, o.Program = "1.2.3", filepath.Join(os.Getenv("VOLANT_BIN"), "volant")
	if o.Settings.Database == "" {
		storetest.EnsureFile(t, filepath.Join(o.Dir, datadir.Database))
	}
	s, err := server.Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	l, err := server.Listen(t.Context(), o.Settings)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	served := make(chan error, 1)
	go func() { served <- s.Serve(ctx, l) }() // ends with stop
	stop := sync.OnceFunc(func() {
		cancel()
		if err := errors.Join(<-served, s.Close()); err != nil {
			t.Error(err)
		}
	})
	link, _, err := s.FirstLink(t.Context())
	if err != nil {
		stop()
		t.Fatal(err)
	}
	return Server{URL: o.Settings.Address(l.Addr()), FirstLink: link, Stop: stop}
}
