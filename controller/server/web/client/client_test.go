package client

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"volant/controller/report/record"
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

// withTokenFile returns a client with a token file, for a server that the handler stands for.
func withTokenFile(t *testing.T, handler http.HandlerFunc) *Client {
	t.Helper()
	s := httptest.NewServer(handler)
	t.Cleanup(s.Close)
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("volant_A"), 0o600); err != nil {
		t.Fatal(err)
	}
	return &Client{Server: record.Server{URL: s.URL, TokenFile: file}}
}

func TestRedirectIsAnErrorAndIsNotFollowed(t *testing.T) {
	t.Parallel()
	target := withTokenFile(t, func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("expected no request at the target, got %s", r.Method)
	})
	for _, status := range []int{301, 302, 303, 307, 308} {
		c := withTokenFile(t, http.RedirectHandler(target.URL+"/next?state=private", status).ServeHTTP)
		for _, method := range []string{http.MethodGet, http.MethodPut, http.MethodPost, http.MethodDelete} {
			err := c.Do(t.Context(), method, "pause", nil, nil)
			if err == nil || !strings.Contains(err.Error(), "a redirect to "+target.URL+"/next. ") {
				t.Errorf("%s, %d: expected an error with the target, got %v", method, status, err)
			}
		}
	}
}

func TestResponseOfAnotherProgramIsAnError(t *testing.T) {
	t.Parallel()
	for _, page := range []response{{status: 200, body: "<html>Log in</html>"}, {status: 200, body: "{}"}, {status: 204}} {
		c := withTokenFile(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(page.status)
			_, _ = io.WriteString(w, page.body)
		})
		_, launchErr := c.Launch(t.Context(), &Launch{Project: "infra", Job: "site"})
		for call, err := range map[string]error{
			"launch": launchErr, "cancel": c.Cancel(t.Context(), 1), "log": c.Copy(t.Context(), "runs/1/log", io.Discard),
			"follow": c.copyRecord(t.Context(), "1", io.Discard, neverEnds),
		} {
			if err == nil || !strings.Contains(err.Error(), "is not from Volant") {
				t.Errorf("%s, %+v: expected an error, got %v", call, page, err)
			}
		}
		if c.RevokeToken(t.Context()) == nil {
			t.Errorf("%+v: expected the token not to count as revoked", page)
		}
	}
}

func TestActionIsRepeatedOnlyAfterTooManyRequests(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		status, failures int32
		retryAfter       string
		calls            int32
	}{
		"twice":            {429, 2, "0", 3},
		"without a header": {429, 1, "", 2},
		"with a date":      {429, 1, "Mon, 02 Jan 2006 15:04:05 GMT", 2},
		"always":           {429, 100, "0", 10},
		"for an hour":      {429, 1, "3600", 1},
		"bad gateway":      {502, 1, "0", 1},
		"unavailable":      {503, 1, "0", 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var calls atomic.Int32
			client := withTokenFile(t, func(w http.ResponseWriter, r *http.Request) {
				if body, _ := io.ReadAll(r.Body); string(body) != `{"digest":"d"}` {
					t.Errorf("expected the body in each attempt, got %q", body)
				}
				if calls.Add(1) <= c.failures {
					w.Header().Set("Retry-After", c.retryAfter)
					w.WriteHeader(int(c.status))
					return
				}
				w.Header().Set(model.ReleaseHeader, wire.Number)
				w.WriteHeader(http.StatusNoContent)
			})
			err := client.Approve(t.Context(), 1, "d", "")
			if calls.Load() != c.calls || (err == nil) != (c.calls > c.failures) {
				t.Errorf("expected %d calls, got %d and %v", c.calls, calls.Load(), err)
			}
		})
	}
}
