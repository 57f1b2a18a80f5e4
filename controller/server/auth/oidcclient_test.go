package auth_test

import (
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/web/api"
	"volant/internal/testkit/testprogram"
)

func TestOIDCUserLogsInOnTheCommandLine(t *testing.T) {
	program := testprogram.Path(t, "volant")
	p, home := newProvider(t), t.TempDir()
	secret := filepath.Join(home, "secret")
	if err := os.WriteFile(secret, []byte("s3cret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := newSite(t, auth.Options{OIDC: &auth.OIDC{
		Name: "Keycloak", Issuer: p.server.URL, ClientID: "volant", SecretFile: secret, GroupsClaim: "groups", Groups: map[string]model.Role{"ops": model.Operator},
	}})
	api.Register(s.mux, api.Options{Services: s.services, Access: s.access, History: s.history, Log: slog.New(slog.DiscardHandler)})
	s.realAPI = true
	s.first()
	expect := func(want, input string, args ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Env, cmd.Stdin = []string{"HOME=" + home}, strings.NewReader(input+"\n")
		if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), want) {
			t.Errorf("%q: expected %q, got %v: %s", args, want, err, out)
		}
	}

	ben := s.browser()
	p.claims = map[string]any{"sub": "1", "preferred_username": "ben", "groups": []any{"ops"}}
	p.login(ben, "/account").want(t, http.StatusSeeOther).wantLocation(t, "/account")
	token := ben.post("/account/tokens", "name", "laptop", "scope", "admin", "days", "30").want(t, http.StatusCreated).secret(t)
	expect("With single sign-on, omit --user", password, "login", s.url, "--user", "ben")
	expect("as ben (operator)", token, "login", s.url)
	expect("LAST SEEN", "", "hosts")
	expect("To revoke the token too", "", "logout")
	expect("as ben (operator)", token, "login", s.url)

	p.claims["groups"] = []any{"other"}
	p.login(s.browser(), "/").want(t, http.StatusForbidden)
	expect("run volant login", "", "hosts")
}
