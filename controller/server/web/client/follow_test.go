package client

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/wire"
)

type response struct {
	status  int
	body    string
	aborted bool
}

// clientOf returns the client of a server that sends responses in order, and repeats the last.
func clientOf(t *testing.T, responses ...response) *Client {
	var calls atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		next := responses[min(int(calls.Add(1)), len(responses))-1]
		w.Header().Set(model.ReleaseHeader, wire.Number)
		w.WriteHeader(next.status)
		_, _ = io.WriteString(w, next.body)
		if next.aborted {
			_ = http.NewResponseController(w).Flush()
			panic(http.ErrAbortHandler)
		}
	}))
	t.Cleanup(s.Close)
	return &Client{Server: record.Server{URL: s.URL}}
}

func TestFollowResumesAfterARestart(t *testing.T) {
	t.Parallel()
	for _, aborted := range []bool{true, false} {
		c := clientOf(t, response{200, "start", aborted}, response{status: 502}, response{200, "start end", false}, response{status: 401})
		var got strings.Builder
		hasEnd := func() bool { return strings.HasSuffix(got.String(), "end") }
		if err := c.copyRecord(t.Context(), "1", &got, hasEnd); err != nil || got.String() != "start end" {
			t.Errorf("aborted %v: expected the whole record once, got %q, %v", aborted, &got, err)
		}
	}
}

func neverEnds() bool { return false }

func TestFollowReturnsTheRecordOfAnInterruptedRun(t *testing.T) {
	t.Parallel()
	var got strings.Builder
	if err := clientOf(t, response{200, "start", false}).copyRecord(t.Context(), "1", &got, neverEnds); err != nil || got.String() != "start" {
		t.Errorf("expected the record as it is, got %q, %v", &got, err)
	}
}

func TestFollowFailsIfTheRestIsRefusedOrLost(t *testing.T) {
	t.Parallel()
	for _, second := range []response{{status: 401}, {200, "st", false}} {
		err := clientOf(t, response{200, "start", true}, second).copyRecord(t.Context(), "1", io.Discard, neverEnds)
		if err == nil || !strings.Contains(err.Error(), "may continue") {
			t.Errorf("%+v: expected an error that says that the run may continue, got %v", second, err)
		}
	}
}

func TestAwaitContinuesAfterARestart(t *testing.T) {
	t.Parallel()
	c := clientOf(t, response{status: 503}, response{200, `{"run_id": "7"}`, false})
	if id, err := c.Await(t.Context(), &Request{ID: 1}, func(string) {}); err != nil || id != "7" {
		t.Errorf("expected run 7, got %q, %v", id, err)
	}
}
