package server_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/server"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/backup"
	"volant/controller/server/storage/datadir"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

func options(t *testing.T) server.Options {
	t.Helper()
	set := settings.Defaults()
	set.Listen = "127.0.0.1:0"
	return server.Options{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Settings: set, Release: "1.2.3"}
}

// serving is a server that serves until the test ends.
func serving(t *testing.T, o server.Options) (address string) {
	t.Helper()
	address, _ = started(t, o)
	return address
}

func started(t *testing.T, o server.Options) (address string, _ *server.Server) {
	t.Helper()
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
	go func() { served <- s.Serve(ctx, l) }() // ends with cancel
	t.Cleanup(func() {
		cancel()
		if err := errors.Join(<-served, s.Close()); err != nil {
			t.Error(err)
		}
	})
	return o.Settings.Address(l.Addr()), s
}

// administrator is a browser of the first administrator.
func administrator(t *testing.T, address string, s *server.Server) *http.Client {
	t.Helper()
	link, _, err := s.FirstLink(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Jar: jar}
	const password = "three blue kettles"
	r, err := client.PostForm(address+link, url.Values{"name": {"ana"}, "password": {password}, "again": {password}})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Body.Close(); err != nil || r.StatusCode != http.StatusOK || r.Request.URL.Path != "/" {
		t.Fatalf("the first login ends at %s with %s, %v", r.Request.URL.Path, r.Status, err)
	}
	return client
}

func TestServe(t *testing.T) {
	o := options(t)
	id, err := sample.Write(o.Dir+"/records", sample.Run{Begun: time.Now().Add(-time.Minute), Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Configure"}}})
	if err != nil {
		t.Fatal(err)
	}
	address, s := started(t, o)
	if status, _ := get(t, address+"/runs"); status != http.StatusUnauthorized {
		t.Errorf("runs are shown to everybody: status %d", status)
	}
	ana := administrator(t, address, s)
	if _, err := server.Open(t.Context(), o); !errors.Is(err, datadir.ErrInUse) {
		t.Errorf("a second server on the same directory: %v", err)
	}
	var body string
	if !testwait.Poll(testwait.Timeout, func() bool {
		_, body = getBy(t, ana, address+"/runs")
		return strings.Contains(body, id)
	}) {
		t.Errorf("a run that was there before the server is not listed: %s", body)
	}
}

// get asks for a path, with headers as name and value in turn.
func get(t *testing.T, url string, headers ...string) (status int, body string) {
	t.Helper()
	return getBy(t, http.DefaultClient, url, headers...)
}

// getBy is get for a browser.
func getBy(t *testing.T, browser *http.Client, url string, headers ...string) (status int, body string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	answer, err := browser.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(answer.Body)
	if err = errors.Join(err, answer.Body.Close()); err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, string(text)
}

func TestHealthAndMetrics(t *testing.T) {
	o := options(t)
	if _, err := sample.Write(o.Dir+"/records", sample.Run{Job: "secret/site.yml", Begun: time.Now().Add(-time.Minute), Hosts: []string{"web1"}, Tasks: []sample.Task{{Name: "Configure"}}}); err != nil {
		t.Fatal(err)
	}
	address, s := started(t, o)
	if status, body := get(t, address+"/healthz"); status != http.StatusOK || body != "ok\n" {
		t.Errorf("health: %d %q", status, body)
	}
	var body string
	testwait.Until(t, "the run in the metrics", func() bool {
		_, body = get(t, address+"/metrics")
		return strings.Contains(body, `volant_server_runs{state="ok"} 1`)
	})
	for _, want := range []string{
		`volant_server_runs{state="ok"} 1`, `volant_server_hosts{state="ok"} 1`, `volant_server_hosts{state="failing"} 0`, "volant_server_index_delay_seconds 0",
		"volant_server_database_bytes ", `volant_server_requests_total{kind="other",status="200"}`, "process_resident_memory_bytes ", `volant_server_info{version="1.2.3"} 1`,
	} {
		if !strings.Contains(body, want) {
			t.Errorf("no %s in:\n%s", want, body)
		}
	}
	if strings.Contains(body, "web1") || strings.Contains(body, "secret") {
		t.Errorf("names are told to everybody:\n%s", body)
	}
	ana := administrator(t, address, s)
	r, err := ana.PostForm(address+"/account/tokens", url.Values{"name": {"CI"}, "scope": {"read"}, "days": {"7"}})
	if err == nil {
		err = r.Body.Close()
	}
	if err == nil {
		r, err = ana.Get(address + "/metrics")
	}
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r.Body)
	if err = errors.Join(err, r.Body.Close()); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`what="token CI of ana"`, `host="web1"`, `volant_server_job_hosts{job="secret/site.yml",state="ok",volant_job="secret/site.yml"} 1`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("who is logged in does not see %s in:\n%s", want, text)
		}
	}
}

func TestListen(t *testing.T) {
	taken, err := server.Listen(t.Context(), &settings.Settings{Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close() //nolint:errcheck // nothing was sent
	for _, tt := range []struct {
		address          string
		encrypted, plain bool
		want             string
	}{
		{"localhost:0", false, false, ""},
		{"[::1]:0", false, false, ""},
		{":0", false, true, ""},
		{"0.0.0.0:0", true, false, ""},
		{"0.0.0.0:0", false, false, "unencrypted"},
		{":0", false, false, "unencrypted"},
		{taken.Addr().String(), false, false, "is already in use"},
		{"192.0.2.1:0", false, true, "does not have the address"},
		{"8440", false, false, "not an address with a port"},
		{"127.0.0.1:http", false, false, "not an address with a port"},
		{"127.0.0.1:70000", false, false, "not an address with a port"},
	} {
		o := &settings.Settings{Listen: tt.address, PlainHTTP: tt.plain}
		if tt.encrypted {
			o.TLS.Certificate = "cert.pem"
		}
		l, err := server.Listen(t.Context(), o)
		if l != nil {
			_ = l.Close() // nothing was sent
		}
		switch {
		case strings.Contains(tt.address, "::1") && err != nil: // a machine without IPv6
		case err == nil && tt.want != "", err != nil && (tt.want == "" || !strings.Contains(err.Error(), tt.want)):
			t.Errorf("%s: %v, want %q", tt.address, err, tt.want)
		}
	}
}

// TestShutdownDoesNotWaitForBrowsers: a server stops at once, even while browsers wait for changes.
func TestShutdownDoesNotWaitForBrowsers(t *testing.T) {
	o := options(t)
	s, err := server.Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	l, err := server.Listen(t.Context(), o.Settings)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { served <- s.Serve(ctx, l) }() // ends with cancel
	address := o.Settings.Address(l.Addr())
	ana := administrator(t, address, s)
	r, err := ana.Get(address + "/live")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close() //nolint:errcheck // the server ends it
	cancel()
	if err := errors.Join(<-served, s.Close()); err != nil {
		t.Error(err)
	}

	// A server that waits for a stream until its timeout cuts the connection instead.
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		t.Errorf("expected the stream to end cleanly, got %v", err)
	}
}

// TestSessionsSurviveRestore: sessions stay valid on a server that is restored from a backup.
func TestSessionsSurviveRestore(t *testing.T) {
	o := options(t)
	address, s := started(t, o)
	ana := administrator(t, address, s)
	var file bytes.Buffer
	if _, err := backup.Write(t.Context(), o.Dir, &file, "correct horse"); err != nil {
		t.Fatal(err)
	}
	other := options(t)
	if _, err := backup.Restore(t.Context(), &file, other.Dir, "correct horse"); err != nil {
		t.Fatal(err)
	}
	address, s = started(t, other)
	if status, body := getBy(t, ana, address+"/account"); status != http.StatusOK || !strings.Contains(body, "ana") {
		t.Errorf("her login does not count there: status %d", status)
	}
	if link, _, err := s.FirstLink(t.Context()); link != "" || err != nil {
		t.Errorf("there is an administrator, but also the link %q, %v", link, err)
	}
}
