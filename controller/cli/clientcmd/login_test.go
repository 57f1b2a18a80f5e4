package clientcmd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/cli"
	"volant/controller/server/model"
	"volant/wire"
)

func TestSavedTokenIsPrivateAndReachesOnlyItsServer(t *testing.T) {
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get("Authorization"); got != "" {
			t.Errorf("expected no token at another server, got %q", got)
		}
		w.Header().Set(model.ReleaseHeader, wire.Number)
		_, _ = io.WriteString(w, "{}")
	}))
	defer other.Close()
	own := httptest.NewServer(http.RedirectHandler(other.URL, http.StatusFound))
	defer own.Close()

	p := newProcess(t, JobsCommand, io.Discard)
	p.Home = t.TempDir()
	logins, err := p.Logins()
	if err != nil {
		t.Fatal(err)
	}
	logins.Default, logins.Tokens[own.URL], logins.Tokens[other.URL+"/volant"] = own.URL, "volant_A", "volant_B"
	if err := p.SaveLogins(logins); err != nil {
		t.Fatal(err)
	}
	expectError := func(want string, args ...string) {
		t.Helper()
		if err := JobsCommand.Run(t.Context(), p, args); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: expected an error with %q, got %v", args, want, err)
		}
	}
	expectError("302")
	expectError("not a server URL", "--on", "")
	if err := JobsCommand.Run(t.Context(), p, []string{"--on", other.URL}); err != nil {
		t.Errorf("expected the other server's list, got %v", err)
	}
	if err := os.Chmod(filepath.Join(p.Home, ".config/volant/logins.json"), 0o640); err != nil {
		t.Fatal(err)
	}
	expectError("chmod 600")
}

func TestLoginRequiresHTTPSForOtherMachines(t *testing.T) {
	for opt, want := range map[loginOptions]bool{
		{URL: "https://a.example"}: true, {URL: "http://[::1]:8440"}: true, {URL: "http://a.example", PlainHTTP: true}: true,
		{URL: "http://a.example"}: false, {URL: "http://localhost.example"}: false, {URL: "https://a.example/?a"}: false,
	} {
		if _, err := opt.server(); (err == nil) != want {
			t.Errorf("%+v: expected acceptance to be %t, got %v", opt, want, err)
		}
	}
}

func TestLogoutReportsATokenThatStaysValid(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer proxy.Close()
	p := newProcess(t, LogoutCommand, io.Discard)
	p.Home = t.TempDir()
	if err := p.SaveLogins(&cli.Logins{Default: proxy.URL, Tokens: map[string]string{proxy.URL: "volant_A"}, Created: []string{proxy.URL}}); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"was not revoked", "not logged in"} {
		if err := LogoutCommand.Run(t.Context(), p, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("expected an error with %q, got %v", want, err)
		}
	}
}
