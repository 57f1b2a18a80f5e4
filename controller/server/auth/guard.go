package auth

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/damage"
)

// open lists the paths that need no login, including those below them. /metrics does its own authorization.
var open = []string{"/static", "/manual", "/login", "/first", "/invite", "/oidc", "/healthz", "/metrics", "/hooks"}

// rule is what a path and those below it require.
type rule struct {
	path   string     // * matches one segment
	read   model.Role // for GET and HEAD
	write  model.Role // for all other methods
	tokens tokenUse
}

// tokenUse is what tokens may do on a path, within their role.
type tokenUse int

const (
	// tokensRead is the default, so that a new route cannot hand a token another credential.
	tokensRead tokenUse = iota
	tokensNever
	tokensWrite
	tokensReport // tokensWrite, also for tokens that only send records
	tokensAlert  // tokensWrite, also for tokens that only send alerts
)

const errToken = InputError("This requires a logged-in user and cannot be done with a token.")

// granted stands in a rule for operators and for users whose teams may do more than view
// something. The handler checks the right on the project or job.
const granted model.Role = "granted"

// rules are matched in this order.
var rules = []rule{
	{"/api/v1/records", model.Viewer, model.Operator, tokensReport},
	{"/api/v1/facts", model.Viewer, model.Operator, tokensReport},
	{"/api/v2/account/password", model.Member, model.Member, tokensNever},
	{"/api/v2/account/sessions", model.Member, model.Member, tokensNever},
	{"/api/v2/account/tokens", model.Member, model.Member, tokensNever},
	{"/api/v2/account/current-token", model.Member, model.Member, tokensWrite},
	{"/api/v2/account", model.Member, model.Member, tokensRead},
	{"/api/v2/enrolled-hosts", model.Administrator, model.Administrator, tokensWrite},
	{"/api/v2/enrollments", model.Administrator, model.Administrator, tokensWrite}, // the link ends with the token
	{"/api/v2/users/*/remove", model.Administrator, model.Administrator, tokensWrite},
	{"/api/v2/users", model.Administrator, model.Administrator, tokensRead},
	{"/api/v2/tokens/*", model.Administrator, model.Administrator, tokensWrite},
	{"/api/v2/tokens", model.Administrator, model.Administrator, tokensRead},
	{"/api/v2/invitations", model.Administrator, model.Administrator, tokensWrite}, // only without a role
	{"/api/v2/configuration", model.Administrator, model.Administrator, tokensRead},
	{"/api/v2/teams", model.Administrator, model.Administrator, tokensRead},
	{"/api/v2/controller-keys", model.Administrator, model.Administrator, tokensRead},
	{"/api/v2/notification-targets", model.Administrator, model.Administrator, tokensWrite},
	{"/api/v2/notifications", model.Viewer, model.Administrator, tokensRead},
	{"/api/v2/pause", model.Member, model.Administrator, tokensWrite},
	{"/api/v2/audit-log", model.Administrator, model.Administrator, tokensRead},
	{"/api/v2/servers", model.Viewer, model.Administrator, tokensWrite},
	{"/api/v2/projects/*/alerts", model.Member, granted, tokensAlert},
	{"/api/v2", model.Member, granted, tokensWrite},
	{"/account", model.Member, model.Member, tokensNever},
	{"/logout", model.Member, model.Member, tokensNever},
	{"/access/callers", model.Administrator, model.Administrator, tokensWrite},
	{"/access/enrollments/*/revoke", model.Administrator, model.Administrator, tokensWrite},
	{"/access/invitations/*/withdraw", model.Administrator, model.Administrator, tokensWrite},
	{"/access/people/*/remove", model.Administrator, model.Administrator, tokensWrite},
	{"/access/tokens/*/remove", model.Administrator, model.Administrator, tokensWrite},
	{"/access", model.Administrator, model.Administrator, tokensRead},
	{"/servers", model.Viewer, model.Administrator, tokensWrite},
	{"/ask", model.Member, granted, tokensWrite},
	{"/findings", model.Member, granted, tokensWrite},
	{"/jobs", model.Member, granted, tokensWrite},
	{"/notices", model.Viewer, model.Operator, tokensWrite},
	{"/pause", model.Viewer, model.Operator, tokensWrite},
	{"/pipelines", model.Member, granted, tokensWrite},
	{"/requests", model.Member, granted, tokensWrite},
	{"/runs", model.Member, granted, tokensWrite},
}

// below reports whether a path is another one or below it. Paths are compared as
// http.ServeMux does: part by part, each decoded.
func below(path []string, top string) bool {
	parts := strings.Split(top, "/")[1:]
	if len(path) < len(parts) {
		return false
	}
	for i, p := range parts {
		if path[i] != p && p != "*" {
			return false
		}
	}
	return true
}

func partsOf(u *url.URL) []string {
	parts := strings.Split(strings.TrimPrefix(u.EscapedPath(), "/"), "/")
	for i, p := range parts {
		if text, err := url.PathUnescape(p); err == nil {
			parts[i] = text
		}
	}
	return parts
}

func ruleOf(path []string) rule {
	for _, r := range rules {
		if below(path, r.path) {
			return r
		}
	}
	return rule{"/", model.Member, model.Operator, tokensRead}
}

func isOpen(path []string) bool {
	return slices.ContainsFunc(open, func(top string) bool { return below(path, top) })
}

// Guard authenticates a request, and passes it on with its user if the role allows it. Open paths may have no user.
func (a *Access) Guard(next http.Handler) http.Handler {
	sameSite := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(context.WithValue(r.Context(), addressKey{}, a.addressOf(r)))
		if err := sameSite.Check(r); err != nil {
			a.refuse(w, r, http.StatusForbidden, errors.New("Cross-site requests are not allowed.")) //nolint:staticcheck // shown as it is
			return
		}
		path := partsOf(r.URL)
		l, err := a.who(r)
		_, down := a.DB.Down()
		_, cause := damage.Explain(err)
		switch {
		case err != nil && (down || cause != "") && isOpen(path): // /metrics must be able to say so
		case err != nil && !isInputError(err):
			a.log.Error("Authenticating a request failed", "error", err)
			a.refuse(w, r, http.StatusServiceUnavailable, databaseError{err})
			return
		case l != nil && identifies(l.Scope, r.Method, path):
			r = r.WithContext(context.WithValue(With(r.Context(), &l.User), sessionKey{}, l.session))
		}
		permissions := a.Policy().Permissions(From(r.Context()))
		r = r.WithContext(model.WithPermissions(r.Context(), permissions))
		if isOpen(path) {
			next.ServeHTTP(w, r)
			return
		}
		if l == nil {
			a.ask(w, r, err)
			return
		}
		if err := allowed(l, permissions, path, r.Method); err != nil {
			a.refuse(w, r, http.StatusForbidden, err)
			return
		}
		next.ServeHTTP(w, a.withRecheck(r, path))
	})
}

// identifies reports whether a request with a scope is made as its user. Otherwise it is anonymous.
func identifies(scope model.Scope, method string, path []string) bool {
	switch scope {
	case model.ScopeReport, model.ScopeAlert, model.ScopePlan:
		return !isOpen(path)
	case model.ScopeMetrics:
		return (method == http.MethodGet || method == http.MethodHead) && slices.Equal(path, []string{"metrics"})
	}
	return true
}

// planRoutes are those to which the scope plan may post. Package requests checks what they ask for.
var planRoutes = []string{"/api/v2/jobs/*/*/launch", "/api/v2/requests/*/cancel"}

// inPlanScope reports whether a token with the scope plan may use a route.
func inPlanScope(method string, path []string) bool {
	if method == http.MethodGet || method == http.MethodHead {
		return below(path, "/api")
	}
	return method == http.MethodPost && slices.ContainsFunc(planRoutes, func(route string) bool {
		return len(path) == strings.Count(route, "/") && below(path, route)
	})
}

func allowed(l *login, permissions *model.Permissions, path []string, method string) error {
	p, r := &l.User, ruleOf(path)
	needs, reads := r.write, method == http.MethodGet || method == http.MethodHead
	if reads {
		needs = r.read
	}
	if p.TokenProject != "" && r.tokens == tokensReport {
		if !permissions.May(model.RightRun, p.TokenProject, "") {
			return inputErrorf("The owner of this token is not allowed to run jobs in the project %s.", p.TokenProject)
		}
		needs = model.Member
	}
	remedy := ""
	if needs == granted {
		needs = model.Operator
		if permissions.MayAnywhere(model.AllRights &^ model.RightView) {
			needs = model.Member
		} else if p.Role == model.Member {
			remedy = " For a project with access rules, it requires a right of one of your teams instead."
		}
	}
	switch {
	case l.Scope == model.ScopeMetrics:
		return inputErrorf("This token can only read /metrics.")
	case l.Scope == model.ScopePlan && !inPlanScope(method, path):
		return inputErrorf("This token can only read the API, and plan and check jobs.")
	case p.Token != "" && (r.tokens == tokensNever || r.tokens == tokensRead && !reads):
		return errToken
	case l.Scope == model.ScopeReport && r.tokens != tokensReport:
		return inputErrorf("This token can only report runs.")
	case l.Scope == model.ScopeAlert && r.tokens != tokensAlert:
		return inputErrorf("This token can only send alerts.")
	case !p.Role.May(needs) && p.Token != "":
		return inputErrorf("This requires the role %s, but the token has the role %s.%s", needs, p.Role, remedy)
	case !p.Role.May(needs):
		return inputErrorf("This requires the role %s, but you have the role %s.%s", needs, p.Role, remedy)
	}
	return nil
}

// who returns the user of a request, or nil. An InputError says why a token is invalid.
func (a *Access) who(r *http.Request) (*login, error) {
	ctx := r.Context()
	if header := r.Header.Get("Authorization"); header != "" {
		kind, text, _ := strings.Cut(header, " ")
		text = strings.TrimSpace(text)
		if !strings.EqualFold(kind, "Bearer") || !isToken(text) {
			return nil, inputErrorf("Invalid token. Tokens start with %s and are sent as: Authorization: Bearer TOKEN", tokenPrefix)
		}
		sum := digest(text)
		l, err := a.find(ctx, sum, a.DB.TokenCredential)
		switch {
		case err != nil:
			return nil, err
		case l == nil:
			return nil, inputErrorf("This token was deleted or belongs to another server.")
		case !l.Expires.IsZero() && !l.Expires.After(time.Now()):
			return nil, inputErrorf("This token expired on %s.", l.Expires.Format(time.DateOnly))
		case l.User.Restored:
			return nil, errRestored
		case unverified(&l.User):
			return nil, errUnverified
		case l.User.Role == "" && l.User.Provider == model.ProviderLDAP:
			return nil, errSuspended
		case l.User.Role == "":
			return nil, inputErrorf("The owner of this token no longer has a role.")
		case l.Scope == model.ScopeMetrics && l.User.FullRole != model.Administrator: // a scrape must not silently lose projects
			return nil, inputErrorf("The owner of this token has lost the role administrator.")
		}
		a.known.touch(sum, addressIn(ctx))
		return l, nil
	}
	c, err := r.Cookie(a.cookieName(r))
	if err != nil || c.Value == "" {
		return nil, nil //nolint:nilerr // nobody
	}
	sum := digest(c.Value)
	l, err := a.find(ctx, sum, a.DB.SessionCredential)
	if err != nil || l == nil || l.User.Role == "" || !l.Expires.After(time.Now()) || time.Since(l.Used) > idle {
		return nil, err
	}
	if l.User.Restored {
		return nil, errRestored
	}
	if unverified(&l.User) {
		return nil, nil
	}
	a.known.touch(sum, addressIn(ctx))
	return l, nil
}

// find looks up a login. If the database is unavailable, it uses the cached result.
func (a *Access) find(ctx context.Context, sum string, look func(context.Context, string) (*model.Credential, error)) (*login, error) {
	l, fresh, change := a.known.get(sum)

	// Another server may have ended it just now, or volant serve confirm-users may have let it in.
	if !fresh || (!l.unsaved && (a.DB.Shared() || l.User.Restored)) {
		ctx, cancel := context.WithTimeout(ctx, writeTimeout)
		defer cancel()
		c, err := look(ctx, sum)
		switch {
		case err != nil && l == nil:
			return nil, err
		case err != nil:
			if _, down := a.DB.Down(); !down { // that is logged once
				a.log.Warn("The database is unavailable; existing sessions stay valid", "error", err)
			}
		case c == nil:
			if l != nil {
				a.known.forget(func(string, *login) bool { return false })
			}
			return nil, nil
		default:
			now := &login{Credential: *c, read: time.Now(), written: c.Used}
			if c.User.Token == "" {
				now.session = sum
			}
			if l != nil && l.Used.After(now.Used) { // its write is pending
				now.Used = l.Used
			}
			a.known.put(sum, now, change)
			l = now
		}
	}
	return l, nil
}

// isBrowser reports whether the request comes from a browser rather than a program.
func isBrowser(r *http.Request) bool {
	return r.Header.Get("Authorization") == "" && strings.Contains(r.Header.Get("Accept"), "text/html") && !below(partsOf(r.URL), "/api")
}

// ask redirects a browser to the login page, which returns it to the requested page.
func (a *Access) ask(w http.ResponseWriter, r *http.Request, reason error) {
	if !isBrowser(r) {
		w.Header().Set("WWW-Authenticate", `Bearer realm="volant"`)
		if reason == nil {
			reason = inputErrorf("Log in, or send a token: Authorization: Bearer TOKEN")
		}
		Problem(w, http.StatusUnauthorized, reason.Error())
		return
	}
	next := r.URL.RequestURI()
	if r.Method != http.MethodGet && r.Method != http.MethodHead { // back to the page with the form
		next = "/"
		if from, err := url.Parse(r.Referer()); err == nil && from.Host == r.Host {
			next = from.RequestURI()
		}
	}
	to := "/login"
	if next = Local(next); next != "/" {
		to += "?next=" + url.QueryEscape(next)
	}
	w.Header().Set("Cache-Control", "no-store")
	http.Redirect(w, r, to, http.StatusSeeOther)
}

func (a *Access) refuse(w http.ResponseWriter, r *http.Request, status int, err error) {
	if a.ErrorPage != nil && isBrowser(r) {
		a.ErrorPage(w, r, status, err)
		return
	}
	Problem(w, status, err.Error())
}

// databaseError hides the details of its cause from clients that are not authenticated.
type databaseError struct{ cause error }

func (e databaseError) Unwrap() error { return e.cause }

func (e databaseError) Error() string {
	_, message := damage.Explain(e.cause)
	return cmp.Or(message, "The database is unavailable. See the server log for details.")
}

// Problem writes an error response in the format of RFC 9457.
func Problem(w http.ResponseWriter, status int, detail string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"title": http.StatusText(status), "status": status, "detail": detail}) // the client disconnected
}
