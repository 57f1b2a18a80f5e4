package auth

import (
	"cmp"
	"context"
	"crypto/subtle"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"volant/controller/server/model"
	"volant/internal/shorten"
	"volant/internal/source"
)

// OIDC configures an OpenID Connect provider, such as Keycloak, Entra ID or GitLab. The redirect URL to
// register there is this server's address followed by /oidc/callback.
type OIDC struct {
	// Name is the label on the login page. Default: single sign-on.
	Name string `yaml:"name"`
	// Issuer is the provider's issuer URL, such as https://sso.example.com/realms/main.
	Issuer string `yaml:"issuer"`
	// ClientID identifies this server at the provider.
	ClientID string `yaml:"client_id"`
	// SecretFile contains the client secret. Without it, the client is public.
	SecretFile string `yaml:"client_secret_file"`
	// Scopes are requested in addition to openid, profile and email. Some providers need one to send groups.
	Scopes []string `yaml:"scopes"`
	// NameClaim is the claim with the username. Default: preferred_username.
	NameClaim string `yaml:"name_claim"`
	// TrustNames declares that users cannot choose that name at the provider, so that it counts
	// for the groups of server.yml without an administrator's confirmation.
	TrustNames bool `yaml:"trust_names"`
	// GroupsClaim is the claim with the user's groups. Default: groups. Dots select nested fields: realm_access.roles.
	GroupsClaim string `yaml:"groups_claim"`
	// Groups maps each group to the role of its members: viewer, operator or administrator. The highest applies.
	// "*" matches every user of the provider.
	Groups map[string]model.Role `yaml:"groups"`
}

const (
	oidcCallback = "/oidc/callback"
	oidcCookie   = "-oidc" // follows the name of the cookie of sessions
	oidcWithin   = 15 * time.Minute
	oidcPatience = 10 * time.Second
	maxOIDC      = 4 << 20 // bytes of an answer
)

// Provider logs users in by OpenID Connect.
type Provider struct {
	a *Access
	o OIDC

	mu    sync.Mutex // guards found
	found *oidc.Provider
}

// Check refuses settings with which no user could log in.
func (o *OIDC) Check() error {
	u, err := url.Parse(o.Issuer)
	switch {
	case err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "":
		return fmt.Errorf("oidc.issuer: %q is not a URL, such as https://sso.example.com", o.Issuer)
	case o.ClientID == "":
		return errors.New("oidc.client_id is missing")
	}
	for group, role := range o.Groups {
		if !role.Valid() {
			return fmt.Errorf("oidc.groups.%s: unknown role %q; use member, viewer, operator or administrator", group, role)
		}
	}
	return nil
}

func newProvider(a *Access, o OIDC) (*Provider, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	o.Name = cmp.Or(o.Name, "single sign-on")
	o.NameClaim = cmp.Or(o.NameClaim, "preferred_username")
	o.GroupsClaim = cmp.Or(o.GroupsClaim, "groups")
	return &Provider{a: a, o: o}, nil
}

// Name returns the display name of the provider.
func (p *Provider) Name() string { return p.o.Name }

// errProvider means that the provider is unavailable or misconfigured, or that its response is invalid. The
// log has the cause.
const errProvider = InputError("The identity provider is unavailable or misconfigured. Try again later, or see the server log for details.")

// flow is a login in progress. The browser keeps it in a cookie, so that no other browser can complete it.
type flow struct {
	State    string `json:"s"`
	Nonce    string `json:"n"`
	Verifier string `json:"v"` // of PKCE
	Next     string `json:"t"`
	Connect  int64  `json:"c,omitempty"` // the user whose account it is for, 0 for a login
}

// Start returns the URL of the provider's login page. With connect, the login links the provider to the
// current user's account.
func (p *Provider) Start(w http.ResponseWriter, r *http.Request, next string, connect bool) (string, error) {
	ctx, cancel := p.context(r.Context())
	defer cancel()
	c, _, err := p.config(ctx, r)
	if err != nil {
		return "", err
	}
	var user int64
	if who := From(r.Context()); connect && who != nil {
		user = who.ID
	}
	f := flow{State: newSecret(), Nonce: newSecret(), Verifier: oauth2.GenerateVerifier(), Next: Local(next), Connect: user}
	b, err := json.Marshal(f)
	if err != nil {
		return "", err
	}
	http.SetCookie(w, p.a.cookie(r, p.a.cookieName(r)+oidcCookie, base64.RawURLEncoding.EncodeToString(b), oidcWithin))
	return c.AuthCodeURL(f.State, oidc.Nonce(f.Nonce), oauth2.S256ChallengeOption(f.Verifier)), nil
}

// Finish handles the provider's callback, and returns the user and the page that the browser had requested.
func (p *Provider) Finish(w http.ResponseWriter, r *http.Request) (*model.User, string, error) {
	f, err := p.flow(w, r)
	if err != nil {
		return nil, "", err
	}
	q := r.URL.Query()
	if q.Get("error") != "" {
		p.a.log.Info("An OIDC login was refused", "error", clip(q.Get("error")), "description", clip(q.Get("error_description")))
		return nil, "", inputErrorf("%s denied the login.", capital(p.o.Name))
	}
	ctx, cancel := p.context(r.Context())
	defer cancel()
	claims, err := p.claims(ctx, r, f, q.Get("code"))
	if err != nil {
		p.a.log.Warn("An OIDC login failed", "error", err)
		return nil, "", errProvider
	}
	var who *model.User
	id := p.identity(claims)
	if f.Connect != 0 {
		who, err = p.connect(r.Context(), f.Connect, id)
	} else {
		who, err = p.login(r.Context(), id)
	}
	return who, f.Next, err
}

func (p *Provider) flow(w http.ResponseWriter, r *http.Request) (*flow, error) {
	name := p.a.cookieName(r) + oidcCookie
	old := inputErrorf("This login has expired or was started in another browser. Try again.")
	c, err := r.Cookie(name)
	if err != nil {
		return nil, old
	}
	http.SetCookie(w, p.a.cookie(r, name, "", 0)) // it is valid once
	b, err := base64.RawURLEncoding.DecodeString(c.Value)
	var f flow
	if err != nil || json.Unmarshal(b, &f) != nil || f.State == "" || subtle.ConstantTimeCompare([]byte(f.State), []byte(r.URL.Query().Get("state"))) != 1 {
		return nil, old
	}
	f.Next = Local(f.Next)
	return &f, nil
}

// context returns a context whose HTTP client has limits on time and size.
func (p *Provider) context(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, oidcPatience)
	return oidc.ClientContext(ctx, &http.Client{Timeout: oidcPatience, Transport: bounded{http.DefaultTransport}, CheckRedirect: checkOIDCRedirect}), cancel
}

// bounded reads at most maxOIDC bytes of an answer.
type bounded struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (b bounded) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := b.RoundTripper.RoundTrip(r)
	if err == nil {
		resp.Body = struct {
			io.Reader
			io.Closer
		}{io.LimitReader(resp.Body, maxOIDC), resp.Body}
	}
	return resp, err
}

// config runs the provider's discovery on first use, so that the server can start without the provider.
func (p *Provider) config(ctx context.Context, r *http.Request) (*oauth2.Config, *oidc.Provider, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.found == nil {
		found, err := oidc.NewProvider(ctx, p.o.Issuer)
		if err != nil {
			p.a.log.Warn("OIDC discovery failed", "issuer", p.o.Issuer, "error", err)
			return nil, nil, errProvider
		}
		p.found = found
	}
	c := &oauth2.Config{
		ClientID: p.o.ClientID, Endpoint: p.found.Endpoint(), Scopes: append([]string{oidc.ScopeOpenID, "profile", "email"}, p.o.Scopes...),
		RedirectURL: p.a.Base(r) + oidcCallback,
	}
	if p.o.SecretFile != "" {
		secret, err := os.ReadFile(p.o.SecretFile)
		if err != nil {
			p.a.log.Error("Reading the OIDC client secret failed", "error", err)
			return nil, nil, errProvider
		}
		c.ClientSecret = strings.TrimSpace(string(source.UTF8(secret)))
	}
	return c, p.found, nil
}

// claims returns the provider's claims about the user who logged in.
func (p *Provider) claims(ctx context.Context, r *http.Request, f *flow, code string) (claims, error) {
	c, provider, err := p.config(ctx, r)
	if err != nil {
		return nil, err
	}
	token, err := c.Exchange(ctx, code, oauth2.VerifierOption(f.Verifier))
	if err != nil {
		return nil, fmt.Errorf("requesting the token: %w", err)
	}
	raw, _ := token.Extra("id_token").(string)
	id, err := provider.VerifierContext(ctx, &oidc.Config{ClientID: p.o.ClientID}).Verify(ctx, raw)
	if err != nil {
		return nil, fmt.Errorf("checking the token: %w", err)
	}
	if subtle.ConstantTimeCompare([]byte(id.Nonce), []byte(f.Nonce)) != 1 {
		return nil, errors.New("checking the token: the nonce does not match this login")
	}
	var inToken, inInfo map[string]any
	if err := id.Claims(&inToken); err != nil {
		return nil, fmt.Errorf("reading the token: %w", err)
	}
	if id.Subject == "" {
		return nil, errors.New("checking the token: it has no subject")
	}
	sent := claims{inToken}
	hasGroups := sent.get(p.o.GroupsClaim) != nil
	if hasGroups && sent.text(p.o.NameClaim) != "" || provider.UserInfoEndpoint() == "" {
		return sent, nil
	}
	info, err := provider.UserInfo(ctx, oauth2.StaticTokenSource(token))
	if err == nil && info.Subject != id.Subject {
		err = errors.New("the response is about another user")
	}
	if err == nil {
		err = info.Claims(&inInfo)
	}
	switch {
	case err == nil:
		return append(sent, inInfo), nil
	case !hasGroups && !p.identity(sent).overage:
		return nil, fmt.Errorf("requesting userinfo: %w", err)
	}
	p.a.log.Warn("The userinfo request failed, so only the ID token is used", "error", err)
	return sent, nil
}

func capital(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

func clip(s string) string {
	const longest = 300
	return strings.ToValidUTF8(shorten.Text(s, longest, ""), "")
}
