package ui

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strconv"
	"time"

	"volant/controller/report/record"
	"volant/internal/wait"
)

const (
	// minEventInterval is the minimum interval between the change events of a page.
	minEventInterval = 500 * time.Millisecond
	// keepaliveInterval is the interval of keepalives, so that proxies keep the connection open.
	keepaliveInterval = 15 * time.Second
)

// changeEvent is the event that a page has changed.
type changeEvent struct {
	Version uint64 `json:"version"`
	Ended   bool   `json:"ended,omitempty"` // no more will come
}

// waiter waits for a version after one that is known.
type waiter func(ctx context.Context, known uint64) (changeEvent, error)

// liveFleet streams changes of the index, and of runs that start or are in progress.
func (p *fleetPages) liveFleet(w http.ResponseWriter, r *http.Request) {
	streamChanges(w, r, func(ctx context.Context, known uint64) (changeEvent, error) {
		for {
			n, next := p.History.Changes.Value()
			if n != known {
				return changeEvent{Version: n}, nil
			}
			select {
			case <-next:
			case <-ctx.Done():
				return changeEvent{Version: n}, ctx.Err()
			}
		}
	})
}

// liveRun streams changes of a run in progress.
func (p *runPages) liveRun(w http.ResponseWriter, r *http.Request) error {
	id := r.PathValue("run")
	run := p.Live.Find(r.Context(), id)
	if run == nil {
		if _, _, err := p.History.Summary(r.Context(), id); errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	streamChanges(w, r, func(ctx context.Context, known uint64) (changeEvent, error) {
		for run == nil {
			if _, s, err := p.History.Summary(r.Context(), id); err != nil || s.State != record.StateRunning {
				return changeEvent{Version: known + 1, Ended: true}, nil //nolint:nilerr // the page shows what became of it
			}
			if !wait.Sleep(ctx, minEventInterval) { // the watcher has yet to notice it
				return changeEvent{Version: known}, ctx.Err()
			}
			run = p.Live.Find(r.Context(), id)
		}
		version, ended, err := run.Wait(ctx, known)
		return changeEvent{version, ended}, err
	})
	return nil
}

// streamChanges sends changes as server-sent events, each with its version as the ID, so that a broken connection can
// resume. With ?poll it responds at once, for proxies that buffer events.
func streamChanges(w http.ResponseWriter, r *http.Request, next waiter) {
	known, _ := strconv.ParseUint(r.URL.Query().Get("version"), 10, 64)
	if last := r.Header.Get("Last-Event-ID"); last != "" {
		known, _ = strconv.ParseUint(last, 10, 64)
	}
	if r.URL.Query().Has("poll") {
		ctx, cancel := context.WithTimeout(r.Context(), 0)
		defer cancel()
		n, _ := next(ctx, known) // a response without changes
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_ = json.NewEncoder(w).Encode(n) // the client disconnected
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would buffer them
	out := http.NewResponseController(w)
	_ = out.SetWriteDeadline(time.Time{})
	const here = "event: here\ndata: {}\n\n" // the script polls if none of these arrive
	if _, err := fmt.Fprint(w, here); err != nil || out.Flush() != nil {
		return
	}
	for {
		ctx, cancel := context.WithTimeout(r.Context(), keepaliveInterval)
		n, err := next(ctx, known)
		cancel()
		text := here
		switch {
		case r.Context().Err() != nil:
			return
		case err == nil:
			body, _ := json.Marshal(n) // a number and a bool always encode
			text = fmt.Sprintf("id: %d\nevent: change\ndata: %s\n\n", n.Version, body)
			known = n.Version
		}
		if _, err := fmt.Fprint(w, text); err != nil || out.Flush() != nil || n.Ended {
			return
		}
		if !wait.Sleep(r.Context(), minEventInterval) {
			return
		}
	}
}
