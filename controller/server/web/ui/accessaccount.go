package ui

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

// accountPage shows the user's own account.
type accountPage struct {
	form
	*model.Account
	Sessions []model.Session
	Tokens   []model.Token
	List     *List       // of the tokens
	Scope    model.Scope // of the new token
	Scopes   []choice
	Lasting  []choice
	Rights   userRights
	Server   string   // its address, for the example of a report
	Pending  []string // groups that wait for the confirmation of the name
	Projects []string // that a report token can have
	Provider string   // of OpenID Connect, if the account can be linked to it
}

func (p *accountPages) account(w http.ResponseWriter, r *http.Request) error {
	return p.showAccount(w, r, http.StatusOK, &accountPage{form: form{Done: doneIn(r)}})
}

func (p *accountPages) showAccount(w http.ResponseWriter, r *http.Request, status int, page *accountPage) error {
	ctx, me := r.Context(), auth.From(r.Context())
	page.Scopes, page.Lasting = scopes(me.Role, model.PermissionsFrom(ctx)), tokenLifetimes(me.Role)
	page.Server, page.Pending = p.Access.Base(r), p.Access.PendingGroups(*me)
	page.Rights = rightsOf(p.Access.Policy(), me)
	if page.Projects = p.Access.ReportProjects(ctx); len(page.Projects) > 0 && !me.Role.May(model.Operator) {
		page.Scopes = scopes(model.Operator, nil)
	}
	var err error
	if page.Account, err = p.Access.DB.Account(ctx, me.Name); err == nil {
		page.Sessions, err = p.Access.Sessions(ctx, me.ID)
	}
	if err == nil {
		page.Tokens, err = p.Access.DB.UserTokens(ctx, me.ID)
	}
	if err != nil {
		return err
	}
	if page.Account == nil { // it was just removed
		return redirect(w, r, "/login")
	}
	if o := p.Access.Provider(); o != nil && o.CanLink(page.Account) {
		page.Provider = o.Name()
	}
	page.List = listOn(r, "/account", "", "Filter tokens", "tokens")
	page.Tokens = pageOfTokens(page.List, page.Tokens)
	return p.show(w, r, status, "account", &Page{Title: "Your account", Section: "account", Data: page}, page.List)
}

func (p *accountPages) changePassword(w http.ResponseWriter, r *http.Request) error {
	password := r.PostForm.Get("password")
	if password != r.PostForm.Get("again") {
		return model.AtField("again", auth.InputError("The new passwords do not match."))
	}
	if err := p.Access.SetPassword(r.Context(), r.PostForm.Get("old"), password); err != nil {
		return err
	}
	return back(w, r, "/account", "password")
}

// connectOIDC links the provider to the account of a user with a password.
func (p *accountPages) connectOIDC(w http.ResponseWriter, r *http.Request) error {
	o := p.Access.Provider()
	if o == nil {
		return errNoPage
	}
	to, err := o.Start(w, r, "/account?done=connected", true)
	if isInputError(err) {
		return &statusError{http.StatusFailedDependency, err}
	} else if err != nil {
		return err
	}
	// The Content-Security-Policy keeps browsers from following a form's redirect to another site.
	w.Header().Set("Refresh", "0; url="+to)
	return p.show(w, r, http.StatusOK, "continue", &Page{Title: o.Name(), Section: "account", Data: map[string]string{"Name": o.Name(), "To": to}})
}

func (p *accountPages) makeToken(w http.ResponseWriter, r *http.Request) error {
	name, scope := r.PostForm.Get("name"), r.PostForm.Get("scope")
	days, err := strconv.Atoi(cmp.Or(r.PostForm.Get("days"), strconv.Itoa(auth.TokenDays)))
	if err != nil {
		days = -1 // NewToken names the range
	}
	secret, err := p.Access.NewToken(r.Context(), name, model.Scope(scope), r.PostForm.Get("project"), days)
	if err != nil {
		return err
	}
	return p.showAccount(w, r, http.StatusCreated, &accountPage{form: form{Secret: secret}, Scope: model.Scope(scope)})
}

// removeToken also serves the page of all tokens.
func (p *accountPages) removeToken(w http.ResponseWriter, r *http.Request) error {
	if err := p.Access.RemoveToken(r.Context(), pathID(r, "id")); err != nil {
		return notFoundIfInvalid(err)
	}
	page := "/account"
	if strings.HasPrefix(r.URL.Path, "/access/") {
		page = "/access/tokens"
	}
	return back(w, r, page, "token")
}

func (p *accountPages) endSession(w http.ResponseWriter, r *http.Request) error {
	id := pathID(r, "id")
	if err := p.Access.EndSession(r.Context(), auth.From(r.Context()), id); err != nil {
		return err
	}
	what := "session"
	if id == 0 {
		what = "sessions"
	}
	return back(w, r, "/account", what)
}
