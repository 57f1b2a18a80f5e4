package client

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"volant/controller/record"
	"volant/controller/server/model"
	"volant/wire"
)

func TestRefusalSaysWhenTheServerIsOlder(t *testing.T) {
	t.Parallel()
	const problem = `{"detail": "Refused."}`
	for _, c := range []struct {
		release string
		status  int
		body    string
		advises bool
	}{
		{"", http.StatusNotFound, problem, true},
		{"", http.StatusMethodNotAllowed, problem, true},
		{"0.5.1", http.StatusUnprocessableEntity, problem, true},
		{"", http.StatusForbidden, problem, false},
		{"", http.StatusNotFound, "the page of a proxy", false},
		{wire.Number, http.StatusNotFound, problem, false},
		{"99.0.0", http.StatusNotFound, problem, false},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(model.ReleaseHeader, c.release)
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		}))
		client := &Client{Server: record.Server{URL: s.URL}}
		err := client.Get(t.Context(), "new", nil)
		s.Close()
		if err == nil || strings.Contains(err.Error(), "Upgrade the server to "+wire.Number) != c.advises {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestLaunchUnlessWarnedReturnsTheWarnings(t *testing.T) {
	t.Parallel()
	c := clientOf(t, response{status: http.StatusPreconditionFailed, body: `{"detail": "It was rejected."}`})
	_, err := c.LaunchUnlessWarned(t.Context(), &Launch{Project: "infra", Job: "site"})
	if warning, _ := errors.AsType[WarningError](err); warning != "It was rejected." {
		t.Errorf("expected the warning, got %v", err)
	}
}

func TestAwaitReportsARequestThatEndedWithoutARun(t *testing.T) {
	t.Parallel()
	for _, status := range []string{"canceled", "rejected", "expired", "error"} {
		c := clientOf(t, response{status: http.StatusOK, body: `{"status": "` + status + `", "error": "The cause."}`})
		if _, err := c.Await(t.Context(), &Request{ID: 1}, func(string) {}); err == nil || !strings.Contains(err.Error(), "did not start the run. The cause.") {
			t.Errorf("%s: expected the cause, got %v", status, err)
		}
	}
}
