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
	"slices"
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
	// MovedFrom is an earlier issuer URL of the same provider. Its accounts move to Issuer.
	MovedFrom string `yaml:"moved_from"`
	// Replaces is the issuer URL of another provider that was used before. Its accounts do not
	// move.
	Replaces string `yaml:"replaces"`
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
	// "@example.com" matches the users of a domain, and "*" every user of the organization's own
	// provider.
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

// Check refuses settings with which no user, or anyone, could log in. address is the server's URL,
// or "".
func (o *OIDC) Check(address string) error {
	u, err := url.Parse(o.Issuer)
	switch {
	case err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "":
		return fmt.Errorf("oidc.issuer: %q is not a URL, such as https://sso.example.com", o.Issuer)
	case o.ClientID == "":
		return errors.New("oidc.client_id is missing")
	case o.MovedFrom != "" && o.MovedFrom == o.Replaces:
		return errors.New("oidc.moved_from and oidc.replaces name the same issuer; keep one of them")
	}
	for group, role := range o.Groups {
		if err := o.CheckEntry(group, address); err != nil {
			return fmt.Errorf("oidc.groups: %w", err)
		}
		if !role.Valid() {
			return fmt.Errorf("oidc.groups.%s: unknown role %q; use member, viewer, operator or administrator", group, role)
		}
	}
	return nil
}

func newProvider(a *Access, o OIDC) (*Provider, error) {
	if err := o.Check(a.o.URL); err != nil {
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
	Offline  bool   `json:"o,omitempty"` // it has asked for the scope offline_access
}

// Start returns the URL of the provider's login page. With connect, the login links the provider to the
// current user's account.
func (p *Provider) Start(w http.ResponseWriter, r *http.Request, next string, connect bool) (string, error) {
	if who := From(r.Context()); connect && who != nil {
		return p.start(w, r, flow{Next: Local(next), Connect: who.ID})
	}
	return p.start(w, r, flow{Next: Local(next), Offline: true})
}

// start is Start for a flow without its secrets. With f.Offline, it asks for a refresh token that
// outlives the user's session at the provider.
func (p *Provider) start(w http.ResponseWriter, r *http.Request, f flow) (string, error) {
	ctx, cancel := p.context(r.Context())
	defer cancel()
	c, provider, err := p.config(ctx, p.a.Base(r))
	if err != nil {
		return "", err
	}
	f.State, f.Nonce, f.Verifier = newSecret(), newSecret(), oauth2.GenerateVerifier()
	options := []oauth2.AuthCodeOption{oidc.Nonce(f.Nonce), oauth2.S256ChallengeOption(f.Verifier)}
	if f.Offline && p.isGoogle() { // it has no such scope, and sends the token only after a consent
		options = append(options, oauth2.AccessTypeOffline, oauth2.ApprovalForce)
	}
	if f.Offline = f.Offline && offersOffline(provider) && !slices.Contains(c.Scopes, oidc.ScopeOfflineAccess); f.Offline {
		c.Scopes = append(c.Scopes, oidc.ScopeOfflineAccess)
	}
	b, err := json.Marshal(f)
	if err != nil {
		return "", err
	}
	http.SetCookie(w, p.a.cookie(r, p.a.cookieName(r)+oidcCookie, base64.RawURLEncoding.EncodeToString(b), oidcWithin))
	return c.AuthCodeURL(f.State, options...), nil
}

func offersOffline(provider *oidc.Provider) bool {
	var discovery struct {
		Scopes []string `json:"scopes_supported"`
	}
	return provider.Claims(&discovery) == nil && slices.Contains(discovery.Scopes, oidc.ScopeOfflineAccess)
}

// errNoOffline means that the provider has denied the scope offline_access.
var errNoOffline = errors.New("the scope offline_access was denied")

// Finish handles the provider's callback, and returns the user and the page that the browser had requested.
// Without a user, the browser must visit that address to repeat the login with fewer scopes.
func (p *Provider) Finish(w http.ResponseWriter, r *http.Request) (*model.User, string, error) {
	f, err := p.flow(w, r)
	if err != nil {
		return nil, "", err
	}
	repeat := func() (*model.User, string, error) {
		to, err := p.start(w, r, flow{Next: f.Next})
		return nil, to, err
	}
	q := r.URL.Query()
	if f.Offline && deniesOffline(q.Get("error")) {
		return repeat()
	}
	if q.Get("error") != "" {
		p.a.log.Info("An OIDC login was refused", "error", clip(q.Get("error")), "description", clip(q.Get("error_description")))
		return nil, "", inputErrorf("%s denied the login.", capital(p.o.Name))
	}
	ctx, cancel := p.context(r.Context())
	defer cancel()
	claims, refreshToken, err := p.exchange(ctx, r, f, q.Get("code"))
	if errors.Is(err, errNoOffline) {
		return repeat()
	}
	if err != nil {
		p.a.log.Warn("An OIDC login failed", "error", err)
		return nil, "", errProvider
	}
	var who *model.User
	id := p.identity(claims)
	if f.Connect != 0 {
		who, err = p.connect(r.Context(), f.Connect, id)
	} else {
		id.refreshToken = p.seal(refreshToken)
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
// base is the server's address, which only a login needs.
func (p *Provider) config(ctx context.Context, base string) (*oauth2.Config, *oidc.Provider, error) {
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
		RedirectURL: base + oidcCallback,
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

// exchange returns the provider's claims about the user who logged in, and the refresh token or "".
func (p *Provider) exchange(ctx context.Context, r *http.Request, f *flow, code string) (claims, string, error) {
	c, provider, err := p.config(ctx, p.a.Base(r))
	if err != nil {
		return nil, "", err
	}
	token, codes, err := requestToken(c, func() (*oauth2.Token, error) { return c.Exchange(ctx, code, oauth2.VerifierOption(f.Verifier)) })
	if f.Offline && slices.ContainsFunc(codes, deniesOffline) {
		return nil, "", errNoOffline
	}
	if err != nil {
		return nil, "", fmt.Errorf("requesting the token: %w", err)
	}
	sent, err := p.claimsOf(ctx, provider, token, f)
	return sent, token.RefreshToken, err
}

func idTokenOf(token *oauth2.Token) string {
	raw, _ := token.Extra("id_token").(string)
	return raw
}

// claimsOf returns the claims about the user of a token. f is nil for a refresh, which has no
// nonce and need not have an ID token.
func (p *Provider) claimsOf(ctx context.Context, provider *oidc.Provider, token *oauth2.Token, f *flow) (claims, error) {
	if f == nil && idTokenOf(token) == "" {
		inInfo, err := userInfo(ctx, provider, token)
		return claims{inInfo}, err
	}

	id, err := provider.VerifierContext(ctx, &oidc.Config{ClientID: p.o.ClientID}).Verify(ctx, idTokenOf(token))
	if err != nil {
		return nil, fmt.Errorf("checking the token: %w", err)
	}
	if f != nil && subtle.ConstantTimeCompare([]byte(id.Nonce), []byte(f.Nonce)) != 1 {
		return nil, errors.New("checking the token: the nonce does not match this login")
	}
	var inToken map[string]any
	if err := id.Claims(&inToken); err != nil {
		return nil, fmt.Errorf("reading the token: %w", err)
	}
	if id.Subject == "" {
		return nil, errors.New("checking the token: it has no subject")
	}

	sent := claims{inToken}
	hasGroups := sent.get(p.o.GroupsClaim) != nil
	lacksAddress := slices.ContainsFunc(p.namedGroups(), isDomain) && p.domainOf(sent) == ""
	complete := hasGroups && !lacksAddress && sent.text(p.o.NameClaim) != ""
	if complete || provider.UserInfoEndpoint() == "" {
		return sent, nil
	}
	inInfo, err := userInfo(ctx, provider, token)
	if err == nil && inInfo["sub"] != id.Subject {
		err = errors.New("requesting userinfo: the response is about another user")
	}
	switch {
	case err == nil:
		return append(sent, inInfo), nil
	case lacksAddress, !hasGroups && !p.identity(sent).overage: // the user would lose rights
		return nil, err
	}
	p.a.log.Warn("The userinfo request failed, so only the ID token is used", "error", err)
	return sent, nil
}

func userInfo(ctx context.Context, provider *oidc.Provider, token *oauth2.Token) (sent map[string]any, _ error) {
	info, err := provider.UserInfo(ctx, oauth2.StaticTokenSource(token))
	if err == nil {
		err = info.Claims(&sent)
	}
	if err != nil {
		return nil, fmt.Errorf("requesting userinfo: %w", err)
	}
	return sent, nil
}

func capital(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

func clip(s string) string {
	const longest = 300
	return strings.ToValidUTF8(shorten.Text(s, longest, ""), "")
}
