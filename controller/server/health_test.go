package server

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/testwait"
)

func TestAbandonedHealthRequestLogsNoDatabaseError(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close() //nolint:errcheck // unbuffered
	s, err := Open(t.Context(), Options{Dir: t.TempDir(), Log: slog.New(slog.NewTextHandler(log, nil)), Settings: settings.Defaults()})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s.serveHealth(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/healthz", nil))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(log.Name())
	if err != nil || strings.Contains(string(text), "The database is") {
		t.Errorf("expected no database error in the log, got %v:\n%s", err, text)
	}
}

func TestHealthAndMetricsReportUnreadableSecrets(t *testing.T) {
	dir, set := t.TempDir(), settings.Defaults()
	if _, err := Sealer(dir, set); err != nil { // creates the key
		t.Fatal(err)
	}
	s, err := Open(t.Context(), Options{Dir: dir, Log: slog.New(slog.DiscardHandler), Settings: set})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close() //nolint:errcheck // other tests check it
	request := func(handler http.HandlerFunc) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		handler(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil))
		return w
	}
	for _, c := range []struct {
		mode   os.FileMode
		status int
		metric string
	}{
		{0o644, http.StatusServiceUnavailable, "volant_server_credentials_readable 0"},
		{0o600, http.StatusOK, "volant_server_credentials_readable 1"},
	} {
		if err := os.Chmod(set.SealKeyPath(dir), c.mode); err != nil {
			t.Fatal(err)
		}
		testwait.Until(t, "the status "+http.StatusText(c.status), func() bool { return request(s.serveHealth).Code == c.status })
		if body := request(s.serveMetrics).Body.String(); !strings.Contains(body, c.metric) {
			t.Errorf("expected %q in the metrics, got:\n%s", c.metric, body)
		}
	}
}

func TestMissingSecretFileIsReportedAndKeepsTheServerAvailable(t *testing.T) {
	dir, set := t.TempDir(), settings.Defaults()
	set.Secrets = map[string]settings.Secret{"token": {File: filepath.Join(dir, "missing")}}
	s, err := Open(t.Context(), Options{Dir: dir, Log: slog.New(slog.DiscardHandler), Settings: set})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close() //nolint:errcheck // other tests check it

	request := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
	health, metrics := httptest.NewRecorder(), httptest.NewRecorder()
	s.serveHealth(health, request)
	s.serveMetrics(metrics, request)
	if health.Code != http.StatusOK || !strings.Contains(health.Body.String(), "cannot be read") {
		t.Errorf("expected the status 200 with the problem, got %d: %s", health.Code, health.Body)
	}
	if want := "volant_server_credentials_readable 0"; !strings.Contains(metrics.Body.String(), want) {
		t.Errorf("expected %q in the metrics, got:\n%s", want, metrics.Body)
	}
}
