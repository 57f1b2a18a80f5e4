package auth_test

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

// provider is a small OpenID Connect provider. It logs in every visitor with its configured claims.
type provider struct {
	t      *testing.T
	key    *ecdsa.PrivateKey
	server *httptest.Server

	mu     sync.Mutex
	claims map[string]any
	info   map[string]any // of /userinfo
	codes  map[string]url.Values
	// tamper changes the claims of a token before it is signed.
	tamper func(map[string]any)

	// With offline, the provider offers the scope offline_access, and answers it with a refresh
	// token that works once. denyOffline is the error with which it refuses that scope.
	offline      bool
	denyOffline  string
	refreshToken string
	down         bool // the token endpoint fails
}

func newProvider(t *testing.T) *provider {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	p := &provider{t: t, key: key, codes: map[string]url.Values{}}
	found := &oidctest.Server{PublicKeys: []oidctest.PublicKey{{PublicKey: key.Public(), KeyID: "k", Algorithm: oidc.ES256}}}
	mux := http.NewServeMux()
	mux.HandleFunc("/.well-known/openid-configuration", func(w http.ResponseWriter, _ *http.Request) {
		u, scopes := p.server.URL, []string{"openid"}
		if p.offline {
			scopes = append(scopes, "offline_access")
		}
		p.write(w, map[string]any{
			"issuer": u, "authorization_endpoint": u + "/auth", "token_endpoint": u + "/token", "userinfo_endpoint": u + "/userinfo", "jwks_uri": u + "/keys",
			"id_token_signing_alg_values_supported": []string{oidc.ES256}, "scopes_supported": scopes,
		})
	})
	mux.HandleFunc("/auth", p.auth)
	mux.HandleFunc("/token", p.token)
	mux.HandleFunc("/userinfo", func(w http.ResponseWriter, _ *http.Request) { p.write(w, p.info) })
	mux.Handle("/", found)
	p.server = httptest.NewServer(mux)
	found.SetIssuer(p.server.URL)
	t.Cleanup(p.server.Close)
	return p
}

func (p *provider) write(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(w).Encode(v); err != nil {
		p.t.Error(err)
	}
}

func (p *provider) auth(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	if q.Get("client_id") != "volant" || q.Get("code_challenge_method") != "S256" || !strings.Contains(q.Get("scope"), "openid") {
		p.t.Errorf("a login asks for %v", q)
	}
	if p.denyOffline == "invalid_scope" && strings.Contains(q.Get("scope"), "offline_access") {
		http.Redirect(w, r, q.Get("redirect_uri")+"?error=invalid_scope&state="+url.QueryEscape(q.Get("state")), http.StatusFound)
		return
	}
	code := rand.Text()
	p.mu.Lock()
	p.codes[code] = q
	p.mu.Unlock()
	http.Redirect(w, r, q.Get("redirect_uri")+"?code="+code+"&state="+url.QueryEscape(q.Get("state")), http.StatusFound)
}

func (p *provider) token(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	asked, ok := p.codes[r.FormValue("code")]
	delete(p.codes, r.FormValue("code"))
	sum := sha256.Sum256([]byte(r.FormValue("code_verifier")))
	_, secret, _ := r.BasicAuth()
	refuse := func(code string) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		p.write(w, map[string]string{"error": code})
	}
	validCode := ok && base64.RawURLEncoding.EncodeToString(sum[:]) == asked.Get("code_challenge") && r.FormValue("redirect_uri") == asked.Get("redirect_uri")
	validRefresh := p.refreshToken != "" && r.FormValue("refresh_token") == p.refreshToken
	offline := validRefresh || strings.Contains(asked.Get("scope"), "offline_access")
	switch {
	case p.down:
		http.Error(w, "down", http.StatusServiceUnavailable)
		return
	case secret != "s3cret" || (!validCode && !validRefresh):
		refuse("invalid_grant")
		return
	case offline && p.denyOffline != "":
		refuse(p.denyOffline)
		return
	case offline:
		p.refreshToken = rand.Text()
	}
	claims := map[string]any{"iss": p.server.URL, "aud": "volant", "nonce": asked.Get("nonce"), "exp": time.Now().Add(time.Hour).Unix(), "iat": time.Now().Unix()}
	maps.Copy(claims, p.claims)
	if p.tamper != nil {
		p.tamper(claims)
	}
	text, err := json.Marshal(claims)
	if err != nil {
		p.t.Error(err)
	}
	p.write(w, map[string]any{
		"access_token": "a", "token_type": "Bearer", "refresh_token": p.refreshToken,
		"id_token": oidctest.SignIDToken(crypto.PrivateKey(p.key), "k", oidc.ES256, string(text)),
	})
}

// login follows the redirects of a browser, from the login page back to this server.
func (p *provider) login(b *browser, next string) answer {
	b.t.Helper()
	return b.get(p.visit(b, next))
}

// visit goes to the provider, and returns where that sends the browser.
func (p *provider) visit(b *browser, next string) (back string) {
	b.t.Helper()
	return p.sent(b, b.get("/oidc/login?next="+url.QueryEscape(next)).want(b.t, http.StatusSeeOther, p.server.URL).Location)
}

func (p *provider) sent(b *browser, to string) (back string) {
	b.t.Helper()
	there := newBrowser(b.t, p.server.URL)
	return strings.TrimPrefix(there.get(strings.TrimPrefix(to, p.server.URL)).want(b.t, http.StatusFound).Location, b.url)
}

func TestOIDCRolesFollowGroups(t *testing.T) {
	p := newProvider(t)
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("s3cret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := newSite(t, auth.Options{OIDC: &auth.OIDC{
		Name: "Keycloak", Issuer: p.server.URL, ClientID: "volant", SecretFile: secret, GroupsClaim: "realm_access.roles",
		Groups: map[string]model.Role{"ops": model.Operator, "all": model.Viewer, "leads": model.Administrator},
	}})
	admin := s.first()
	as := func(subject, name string, groups ...any) {
		p.claims = map[string]any{"sub": subject, "preferred_username": name, "realm_access": map[string]any{"roles": append([]any{}, groups...)}}
	}
	ben := s.browser()
	ben.get("/login").want(t, http.StatusOK, "Log in with Keycloak")
	as("1", "Ben", "all", "ops", 7)
	p.login(ben, "/runs?state=bad").want(t, http.StatusSeeOther, "/runs?state=bad")
	ben.get("/account").want(t, http.StatusOK, "ben", "operator")
	token := ben.post("/account/tokens", "name", "CI", "scope", "admin", "days", "30").want(t, http.StatusCreated).secret(t)

	// Roles follow the groups, and the name stays.
	as("1", "benjamin", "all")
	p.login(s.browser(), "/").want(t, http.StatusSeeOther)
	ben.get("/account").want(t, http.StatusOK, "ben</h1>", "viewer")
	ben.bearer(token, "POST", "/api/v2/jobs").want(t, http.StatusForbidden)
	as("1", "ben", "other")
	p.login(s.browser(), "/").want(t, http.StatusForbidden, "none of your groups has a role")
	ben.get("/account").want(t, http.StatusSeeOther, "/login")
	ben.bearer(token, "GET", "/api/v2/jobs").want(t, http.StatusUnauthorized, "was deleted")

	as("2", "eve")
	p.login(s.browser(), "/").want(t, http.StatusForbidden, "Keycloak authenticated you as eve")
	as("3", "ana", "leads") // who is another ana
	p.login(s.browser(), "/").want(t, http.StatusForbidden, "not linked to your Keycloak login")
	as("4", `CORP\cora<script>`, "leads")
	cora := s.browser()
	p.login(cora, "//evil.example").want(t, http.StatusSeeOther).wantLocation(t, "/")
	cora.get("/access").want(t, http.StatusOK, "corp_cora_script_")

	// A removed user cannot log in, whatever the groups say, until the account is restored.
	cora.post("/access/people/ben/remove").want(t, http.StatusSeeOther)
	as("1", "ben", "ops")
	p.login(s.browser(), "/").want(t, http.StatusForbidden, "removed your access")
	admin.get("/access/people/ben").want(t, http.StatusOK, "Restore user")
	admin.post("/access/people/ben/restored").want(t, http.StatusSeeOther)
	p.login(s.browser(), "/").want(t, http.StatusSeeOther)

	// Groups may be in the userinfo response only.
	p.claims = map[string]any{"sub": "5", "preferred_username": "dan"}
	p.info = map[string]any{"sub": "5", "realm_access": map[string]any{"roles": []string{"ops"}}}
	p.login(s.browser(), "/").want(t, http.StatusSeeOther)
	p.info["sub"] = "6"
	p.login(s.browser(), "/").want(t, http.StatusForbidden, "unavailable or misconfigured")
}

func (a answer) wantLocation(t *testing.T, want string) {
	t.Helper()
	if a.Location != want {
		t.Errorf("%s leads to %q, want %q", a.Request.URL.Path, a.Location, want)
	}
}

// TestOIDCRefusesForeignResponses sends responses that belong to another login or do not come from the provider.
func TestOIDCRefusesForeignResponses(t *testing.T) {
	p := newProvider(t)
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("s3cret"), 0o600); err != nil {
		t.Fatal(err)
	}
	o := &auth.OIDC{Issuer: p.server.URL, ClientID: "volant", SecretFile: secret, Groups: map[string]model.Role{"*": model.Viewer}}
	s := newSite(t, auth.Options{OIDC: o})
	p.claims = map[string]any{"sub": "1", "preferred_username": "ben", "groups": "all"}
	const again, wrong = "started in another browser", "unavailable or misconfigured"

	back := p.visit(s.browser(), "/")
	s.browser().get(back).want(t, http.StatusForbidden, again) // a link that a user was sent
	b := s.browser()
	back = p.visit(b, "/")
	b.get(strings.Replace(back, "state=", "state=x", 1)).want(t, http.StatusForbidden, again)
	b.get(back).want(t, http.StatusForbidden, again) // the first answer was the only one
	b = s.browser()
	p.visit(b, "/")
	b.get("/oidc/callback?error=access_denied").want(t, http.StatusForbidden)

	for name, tamper := range map[string]func(map[string]any){
		"nonce": func(c map[string]any) { c["nonce"] = "x" }, "audience": func(c map[string]any) { c["aud"] = "other" },
		"issuer": func(c map[string]any) { c["iss"] = "https://evil.example" }, "time": func(c map[string]any) { c["exp"] = time.Now().Add(-time.Hour).Unix() },
	} {
		p.tamper = tamper
		if got := p.login(s.browser(), "/"); got.StatusCode != http.StatusForbidden || !strings.Contains(got.Body, wrong) {
			t.Errorf("a token with another %s: status %d", name, got.StatusCode)
		}
	}
	p.tamper = nil
	p.login(s.browser(), "/").want(t, http.StatusSeeOther)

	p.server.Close()
	gone := newSite(t, auth.Options{OIDC: o})
	gone.first()
	gone.browser().get("/oidc/login").want(t, http.StatusBadGateway, wrong, "Username")
	gone.browser().post("/login", "name", "ana", "password", password).want(t, http.StatusSeeOther)
	newSite(t, auth.Options{}).browser().get("/oidc/login").want(t, http.StatusNotFound)
}

// TestLocalUserCanLinkOIDC: a user with a password can also log in with the provider. The only administrator keeps that
// role, whatever the groups say.
func TestLocalUserCanLinkOIDC(t *testing.T) {
	p := newProvider(t)
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("s3cret"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := newSite(t, auth.Options{OIDC: &auth.OIDC{Name: "Keycloak", Issuer: p.server.URL, ClientID: "volant", SecretFile: secret, Groups: map[string]model.Role{"all": model.Viewer}}})
	ana := s.first()
	ben := s.add(ana, "ben", model.Operator)
	p.claims = map[string]any{"sub": "1", "preferred_username": "ana", "groups": []string{"all"}}
	connect := func(b *browser) string {
		t.Helper()
		_, to, _ := strings.Cut(b.post("/account/oidc").want(t, http.StatusOK, ">Continue<").Header.Get("Refresh"), "url=")
		return p.sent(b, to)
	}
	s.browser().get(connect(ana)).want(t, http.StatusForbidden) // in another browser
	back := connect(ben)
	ben.post("/logout")
	ben.post("/login", "name", "ana", "password", password).want(t, http.StatusSeeOther)
	ben.get(back).want(t, http.StatusForbidden, "session has expired") // it was for ben
	ana.get(connect(ana)).want(t, http.StatusSeeOther, "/account?done=connected")
	ana.get("/account?done=connected").want(t, http.StatusOK, "account is linked")
	b := s.browser()
	p.login(b, "/access").want(t, http.StatusSeeOther)
	b.get("/access").want(t, http.StatusOK)
	ben.post("/login", "name", "ben", "password", password).want(t, http.StatusSeeOther)
	ben.get(connect(ben)).want(t, http.StatusForbidden, "linked to the account ana")

	ana.post("/access/people/ben/role", "role", "administrator").want(t, http.StatusSeeOther)
	p.login(b, "/").want(t, http.StatusSeeOther)
	b.get("/access").want(t, http.StatusForbidden) // now that there is another one, the groups count
}
