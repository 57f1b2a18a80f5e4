package auth

import (
	"cmp"
	"context"
	"crypto/subtle"
	"database/sql"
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

	"volant/controller/source"
)

// OIDC is a provider of OpenID Connect, such as Keycloak, Entra ID or GitLab. The
// address to register there is that of this server with /oidc/callback behind it.
type OIDC struct {
	// Name is what the login page calls it. Default: single sign-on.
	Name string `yaml:"name"`
	// Issuer is its address, as it calls itself: https://sso.example.com/realms/main.
	Issuer string `yaml:"issuer"`
	// ClientID is what it calls this server.
	ClientID string `yaml:"client_id"`
	// SecretFile has the secret that goes with it. None: a public client.
	SecretFile string `yaml:"client_secret_file"`
	// Scopes are asked for beside openid, profile and email. Some providers tell groups
	// only then.
	Scopes []string `yaml:"scopes"`
	// NameClaim is what has the name of the person. Default: preferred_username.
	NameClaim string `yaml:"name_claim"`
	// GroupsClaim is what has the groups of the person. Default: groups. Dots lead into
	// objects: realm_access.roles.
	GroupsClaim string `yaml:"groups_claim"`
	// Groups says which role the members of a group have: viewer, operator or
	// administrator. The highest counts. "*" is everybody whom the provider knows.
	Groups map[string]Role `yaml:"groups"`
}

const (
	oidcCallback = "/oidc/callback"
	oidcCookie   = "-oidc" // follows the name of the cookie of sessions
	oidcWithin   = 15 * time.Minute
	oidcPatience = 10 * time.Second
	maxOIDC      = 4 << 20 // bytes of an answer
)

// Provider logs people in by OpenID Connect.
type Provider struct {
	a *Access
	o OIDC

	mu    sync.Mutex // guards found
	found *oidc.Provider
}

// Check refuses settings with which nobody could log in.
func (o *OIDC) Check() error {
	u, err := url.Parse(o.Issuer)
	switch {
	case err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "":
		return fmt.Errorf("oidc.issuer: %q is not an address, such as https://sso.example.com", o.Issuer)
	case o.ClientID == "":
		return errors.New("oidc.client_id is missing")
	case len(o.Groups) == 0:
		return errors.New("oidc.groups is missing: without it nobody has a role")
	}
	for group, role := range o.Groups {
		if !role.Valid() {
			return fmt.Errorf("oidc.groups.%s: %q is no role; there are viewer, operator and administrator", group, role)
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

// Name is what people call the provider.
func (p *Provider) Name() string { return p.o.Name }

// errProvider is of a provider that does not answer as it should. The log has the cause.
const errProvider = Mistake("The login server does not answer as it should. Try again later; the log of this server says more.")

// flow is a login that has begun. The browser keeps it in a cookie, so that nobody else
// can end it.
type flow struct {
	State    string `json:"s"`
	Nonce    string `json:"n"`
	Verifier string `json:"v"` // of PKCE
	Next     string `json:"t"`
	Connect  int64  `json:"c,omitempty"` // the person whose account it is for, 0 for a login
}

// Start returns the page of the provider where the browser logs in. connect is for who is
// logged in already, and wants to do so with the provider from now on.
func (p *Provider) Start(w http.ResponseWriter, r *http.Request, next string, connect bool) (string, error) {
	ctx, cancel := p.context(r.Context())
	defer cancel()
	c, _, err := p.config(ctx, r)
	if err != nil {
		return "", err
	}
	var person int64
	if who := From(r.Context()); connect && who != nil {
		person = who.ID
	}
	f := flow{State: newSecret(), Nonce: newSecret(), Verifier: oauth2.GenerateVerifier(), Next: Local(next), Connect: person}
	b, err := json.Marshal(f)
	if err != nil {
		return "", err
	}
	http.SetCookie(w, p.a.cookie(r, p.a.cookieName(r)+oidcCookie, base64.RawURLEncoding.EncodeToString(b), oidcWithin))
	return c.AuthCodeURL(f.State, oidc.Nonce(f.Nonce), oauth2.S256ChallengeOption(f.Verifier)), nil
}

// Finish finds the person whom the provider sends back, and where he wanted to go.
func (p *Provider) Finish(w http.ResponseWriter, r *http.Request) (*Person, string, error) {
	f, err := p.flow(w, r)
	if err != nil {
		return nil, "", err
	}
	q := r.URL.Query()
	if q.Get("error") != "" {
		p.a.log.Info("A login by OIDC was refused", "error", clip(q.Get("error")), "description", clip(q.Get("error_description")))
		return nil, "", mistake("%s did not let you in.", capital(p.o.Name))
	}
	ctx, cancel := p.context(r.Context())
	defer cancel()
	claims, err := p.claims(ctx, r, f, q.Get("code"))
	if err != nil {
		p.a.log.Warn("A login by OIDC failed", "error", err)
		return nil, "", errProvider
	}
	var who *Person
	if f.Connect != 0 {
		who, err = p.connect(r.Context(), f.Connect, claims)
	} else {
		who, err = p.person(r.Context(), claims)
	}
	return who, f.Next, err
}

// subject is who somebody is at the provider, whatever his name.
func (p *Provider) subject(claims map[string]any) string {
	text, _ := claims["sub"].(string)
	return p.o.Issuer + " " + text
}

// connect lets the person who is logged in do so with the provider from now on.
func (p *Provider) connect(ctx context.Context, person int64, claims map[string]any) (*Person, error) {
	who := From(ctx)
	if who == nil || who.Token != "" || who.ID != person {
		return nil, mistake("Your session has ended meanwhile. Log in with your password, and try again.")
	}
	return who, p.a.db.Write(ctx, func(tx *sql.Tx) error {
		other, err := accountIn(ctx, tx, "subject = $1", p.subject(claims))
		if err != nil {
			return err
		}
		if other != nil && other.ID != who.ID {
			return mistake("This login at %s belongs to the account %s here.", p.o.Name, other.Name)
		}
		return errors.Join(
			execute(ctx, tx, "UPDATE people SET subject = $1 WHERE id = $2", p.subject(claims), who.ID),
			p.a.note(ctx, tx, "account connected", who.Name, "logs in by OIDC, too"),
		)
	})
}

func (p *Provider) flow(w http.ResponseWriter, r *http.Request) (*flow, error) {
	name := p.a.cookieName(r) + oidcCookie
	old := mistake("This login took too long, or began in another browser. Try again.")
	c, err := r.Cookie(name)
	if err != nil {
		return nil, old
	}
	http.SetCookie(w, p.a.cookie(r, name, "", 0)) // it counts once
	b, err := base64.RawURLEncoding.DecodeString(c.Value)
	var f flow
	if err != nil || json.Unmarshal(b, &f) != nil || f.State == "" || subtle.ConstantTimeCompare([]byte(f.State), []byte(r.URL.Query().Get("state"))) != 1 {
		return nil, old
	}
	f.Next = Local(f.Next)
	return &f, nil
}

// context has a client that waits and reads for a limited time.
func (p *Provider) context(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, oidcPatience)
	return oidc.ClientContext(ctx, &http.Client{Timeout: oidcPatience, Transport: bounded{http.DefaultTransport}}), cancel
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

// config asks the provider what it offers, once: this server starts without it, too.
func (p *Provider) config(ctx context.Context, r *http.Request) (*oauth2.Config, *oidc.Provider, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.found == nil {
		found, err := oidc.NewProvider(ctx, p.o.Issuer)
		if err != nil {
			p.a.log.Warn("The OIDC provider does not answer as it should", "issuer", p.o.Issuer, "error", err)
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
			p.a.log.Error("The secret of the OIDC client cannot be read", "error", err)
			return nil, nil, errProvider
		}
		c.ClientSecret = strings.TrimSpace(string(source.UTF8(secret)))
	}
	return c, p.found, nil
}

// claims are what the provider says of the person who logged in.
func (p *Provider) claims(ctx context.Context, r *http.Request, f *flow, code string) (map[string]any, error) {
	c, provider, err := p.config(ctx, r)
	if err != nil {
		return nil, err
	}
	token, err := c.Exchange(ctx, code, oauth2.VerifierOption(f.Verifier))
	if err != nil {
		return nil, fmt.Errorf("asking for the token: %w", err)
	}
	raw, _ := token.Extra("id_token").(string)
	id, err := provider.VerifierContext(ctx, &oidc.Config{ClientID: p.o.ClientID}).Verify(ctx, raw)
	if err != nil {
		return nil, fmt.Errorf("checking the token: %w", err)
	}
	if subtle.ConstantTimeCompare([]byte(id.Nonce), []byte(f.Nonce)) != 1 {
		return nil, errors.New("checking the token: it is of another login")
	}
	claims := map[string]any{}
	if err := id.Claims(&claims); err != nil {
		return nil, fmt.Errorf("reading the token: %w", err)
	}
	if claim(claims, p.o.GroupsClaim) == nil && provider.UserInfoEndpoint() != "" { // some tell groups only there
		info, err := provider.UserInfo(ctx, oauth2.StaticTokenSource(token))
		if err != nil {
			return nil, fmt.Errorf("asking for the groups: %w", err)
		}
		if info.Subject != id.Subject {
			return nil, errors.New("asking for the groups: the answer is about somebody else")
		}
		if err := info.Claims(&claims); err != nil {
			return nil, fmt.Errorf("reading the groups: %w", err)
		}
	}
	claims["sub"] = id.Subject
	return claims, nil
}

// claim finds a claim by its name, or by the names that lead to it.
func claim(claims map[string]any, name string) any {
	if v, ok := claims[name]; ok {
		return v
	}
	first, rest, ok := strings.Cut(name, ".")
	inner, is := claims[first].(map[string]any)
	if !ok || !is {
		return nil
	}
	return claim(inner, rest)
}

// role is the highest that the groups of somebody give.
func (p *Provider) role(claims map[string]any) Role {
	best := p.o.Groups["*"]
	add := func(v any) {
		if name, ok := v.(string); ok && p.o.Groups[name].May(best) {
			best = p.o.Groups[name]
		}
	}
	v := claim(claims, p.o.GroupsClaim)
	add(v)
	many, _ := v.([]any)
	for _, v := range many {
		add(v)
	}
	return best
}

// person finds or makes the account of somebody, and gives it the role of his groups.
func (p *Provider) person(ctx context.Context, claims map[string]any) (*Person, error) {
	subject := p.subject(claims)
	who := &Person{Role: p.role(claims)}
	var refused error
	defer p.a.revoked(func(_ string, l *login) bool { return refused != nil && l.person.ID == who.ID })
	err := p.a.db.Write(ctx, func(tx *sql.Tx) error {
		had, err := accountIn(ctx, tx, "subject = $1", subject)
		if err != nil {
			return err
		}
		if had == nil {
			if who.Name, refused = p.newName(claims); refused == nil {
				return p.add(ctx, tx, who, subject, &refused)
			}
			return nil
		}
		who.ID, who.Name = had.ID, had.Name
		if had.Role == Administrator && had.Removed.IsZero() && who.Role != Administrator {
			switch err := othersDecide(ctx, tx, had.ID); {
			case errors.Is(err, errLast): // a mistake in the groups shuts nobody out
				who.Role = Administrator
			case err != nil:
				return err
			}
		}
		switch {
		case !had.Removed.IsZero():
			refused = mistake("An administrator has taken away your access to this server.")
			return nil
		case who.Role == "":
			refused = p.noGroup(who.Name)
		}
		if had.Role == who.Role {
			return nil
		}
		// Without a role, tokens that he has count for nothing either.
		err = execute(ctx, tx, "UPDATE people SET role = $1 WHERE id = $2", string(who.Role), who.ID)
		return errors.Join(err, p.a.note(With(ctx, who), tx, "role changed", who.Name, fmt.Sprintf("from %s to %s, by groups", cmp.Or(had.Role, "none"), cmp.Or(who.Role, "none"))))
	})
	if err != nil {
		return nil, err
	}
	if refused != nil {
		p.a.Log(ctx, "login failed", who.Name, "by OIDC: "+refused.Error())
		return nil, refused
	}
	return who, nil
}

func (p *Provider) noGroup(name string) error {
	return mistake("%s knows you as %s, but none of your groups has a role on this server. Ask its administrator which group you need.", capital(p.o.Name), name)
}

// newName is the name for somebody who comes for the first time. He keeps it when the
// provider calls him otherwise later: records and the log know him by it.
func (p *Provider) newName(claims map[string]any) (string, error) {
	text, _ := claim(claims, p.o.NameClaim).(string)
	if text == "" {
		text, _ = claims["email"].(string)
	}
	name, err := NameOf(strings.Map(func(r rune) rune {
		if inName(r) {
			return r
		}
		return '_' // as in DOMAIN\ana
	}, clip(text)))
	if err != nil {
		return "", mistake("%s gives no name that can be used here: %s", capital(p.o.Name), err)
	}
	return name, nil
}

func (p *Provider) add(ctx context.Context, tx *sql.Tx, who *Person, subject string, refused *error) error {
	if who.Role == "" {
		*refused = p.noGroup(who.Name)
		return nil
	}
	err := tx.QueryRowContext(ctx, "INSERT INTO people (name, role, password, subject, made) VALUES ($1, $2, '', $3, $4) ON CONFLICT DO NOTHING RETURNING id",
		who.Name, string(who.Role), subject, time.Now().UnixMilli()).Scan(&who.ID)
	if errors.Is(err, sql.ErrNoRows) {
		*refused = mistake("There is an account %s on this server that is not yours at %s. Log in with its password, and connect the two on the page of your account.", who.Name, p.o.Name)
		return nil
	}
	if err != nil {
		return fmt.Errorf("writing to the database: %w", err)
	}
	return p.a.note(With(ctx, who), tx, "account made", who.Name, string(who.Role)+", by OIDC")
}

func capital(s string) string { return strings.ToUpper(s[:1]) + s[1:] }

func clip(s string) string {
	const longest = 300
	return strings.ToValidUTF8(s[:min(longest, len(s))], "")
}
