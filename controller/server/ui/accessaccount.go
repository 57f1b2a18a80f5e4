package ui

import (
	"cmp"
	"net/http"
	"strconv"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

// accountPage is what a person sees of his own login.
type accountPage struct {
	form
	*model.Account
	Sessions []model.Session
	Tokens   []model.Token
	List     *List // of the tokens
	Scopes   []choice
	Lasting  []choice
	Rights   userRights
	Server   string   // its address, for the example of a report
	Pending  []string // groups that wait for the confirmation of the name
	Projects []string // that a report token can have
	Provider string   // of OpenID Connect, "" for none
}

func (p *Pages) account(w http.ResponseWriter, r *http.Request) {
	p.showAccount(w, r, http.StatusOK, form{Done: doneIn(r)})
}

func (p *Pages) showAccount(w http.ResponseWriter, r *http.Request, status int, f form) {
	ctx, me := r.Context(), personOf(r)
	page := &accountPage{form: f, Scopes: scopes(me.Role, model.PermissionsFrom(ctx)), Lasting: lasting(me.Role), Server: p.Access.Base(r), Pending: p.Access.PendingGroups(*me)}
	page.Rights = rightsOf(p.Access.Policy(), me)
	if page.Projects = p.Access.ReportProjects(ctx); len(page.Projects) > 0 && !me.Role.May(model.Operator) {
		page.Scopes = scopes(model.Operator, nil)
	}
	if o := p.Access.Provider(); o != nil {
		page.Provider = o.Name()
	}
	var err error
	if page.Account, err = p.Access.DB.Account(ctx, me.Name); err == nil {
		page.Sessions, err = p.Access.Sessions(ctx, me.ID)
	}
	if err == nil {
		page.Tokens, err = p.Access.DB.UserTokens(ctx, me.ID)
	}
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	if page.Account == nil { // removed in this moment
		http.Redirect(w, r, "/login", http.StatusSeeOther)
		return
	}
	page.List = listOn(r, "/account", "", "Filter tokens", "tokens")
	if page.Tokens = pageOfTokens(page.List, page.Tokens); p.badList(w, r, page.List) {
		return
	}
	p.Render(w, r, status, "account", &Page{Title: "Your account", Section: "account", Data: page})
}

func (p *Pages) changePassword(w http.ResponseWriter, r *http.Request) {
	password := r.PostForm.Get("password")
	err := error(auth.InputError("The new passwords do not match."))
	if password == r.PostForm.Get("again") {
		err = p.Access.SetPassword(r.Context(), r.PostForm.Get("old"), password)
	}
	if err != nil {
		if p.mistaken(w, r, err) {
			p.showAccount(w, r, http.StatusUnprocessableEntity, wrong("password", err, nil))
		}
		return
	}
	back(w, r, "/account", "password")
}

// connectOIDC lets somebody with a password log in with the provider, too.
func (p *Pages) connectOIDC(w http.ResponseWriter, r *http.Request) {
	o := p.Access.Provider()
	if o == nil {
		p.Error(w, r, http.StatusNotFound, nil)
		return
	}
	to, err := o.Start(w, r, "/account?done=connected", true)
	if err != nil {
		if p.mistaken(w, r, err) {
			p.showAccount(w, r, http.StatusBadGateway, wrong("oidc", err, nil))
		}
		return
	}
	// Browsers do not follow a form to another site, as the policy of these pages asks.
	w.Header().Set("Refresh", "0; url="+to)
	p.Render(w, r, http.StatusOK, "continue", &Page{Title: o.Name(), Section: "account", Data: map[string]string{"Name": o.Name(), "To": to}})
}

func (p *Pages) makeToken(w http.ResponseWriter, r *http.Request) {
	name, scope := r.PostForm.Get("name"), r.PostForm.Get("scope")
	days, err := strconv.Atoi(cmp.Or(r.PostForm.Get("days"), strconv.Itoa(auth.TokenDays)))
	if err != nil {
		days = -1 // NewToken names the range
	}
	secret, err := p.Access.NewProjectToken(r.Context(), name, model.Scope(scope), r.PostForm.Get("project"), days)
	if err != nil {
		if p.mistaken(w, r, err) {
			p.showAccount(w, r, http.StatusUnprocessableEntity, wrong("token", err, map[string]string{"token": clipped(name), "scope": scope, "project": clipped(r.PostForm.Get("project"))}))
		}
		return
	}
	p.showAccount(w, r, http.StatusCreated, form{Secret: secret})
}

// removeToken is for the page of all tokens, too.
func (p *Pages) removeToken(w http.ResponseWriter, r *http.Request) {
	if err := p.Access.RemoveToken(r.Context(), idOf(r)); err != nil {
		if p.mistaken(w, r, err) {
			p.Error(w, r, http.StatusNotFound, err)
		}
		return
	}
	page := "/account"
	if below := "/access/"; len(r.URL.Path) > len(below) && r.URL.Path[:len(below)] == below {
		page = "/access/tokens"
	}
	back(w, r, page, "token")
}

func (p *Pages) endSession(w http.ResponseWriter, r *http.Request) {
	id := idOf(r)
	if err := p.Access.EndSession(r.Context(), personOf(r), id); err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	what := "session"
	if id == 0 {
		what = "sessions"
	}
	back(w, r, "/account", what)
}
