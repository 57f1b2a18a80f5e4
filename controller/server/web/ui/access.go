package ui

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

// form holds the result of a page's forms. Their errors are not part of the page: see refuse.
type form struct {
	Secret string // a token or a link, which is shown once
	Done   string // what the last form did
}

// pathID returns a number in the path. It is -1, which no object has, if that is malformed.
func pathID(r *http.Request, wildcard string) int64 {
	id, err := strconv.ParseInt(r.PathValue(wildcard), 10, 64)
	if err != nil {
		return -1
	}
	return id
}

// done has the confirmations that pages show after a form's redirect.
var done = map[string]string{
	"password":   "Your password was changed, and your other sessions were ended.",
	"session":    "The session has ended.",
	"sessions":   "Your other sessions have ended.",
	"connected":  "Your account is linked. You can log in with the provider or with your password.",
	"token":      "The token was revoked.",
	"invitation": "The invitation was revoked.",
	"host":       "The host was removed and disconnected. To uninstall its agent, run on the host: sudo /var/lib/volant-agent/bin/volant-agent uninstall",
	"role":       "The role was changed.",
	"restored":   "The user can log in again.",
	"confirm":    "The name is confirmed.",
	"configured": "The groups and variables of the host are saved.",
	"admitted":   "The jobs of the host are saved.",
	"assigned":   "The host is reassigned. Runs that start from now on use the new project.",
	"enrollment": "The enrollment link is revoked. Hosts that have used it stay enrolled.",
}

// back redirects to a page that shows a confirmation.
func back(w http.ResponseWriter, r *http.Request, path, what string) error {
	return redirect(w, r, path+"?done="+what)
}

func doneIn(r *http.Request) string { return done[r.URL.Query().Get("done")] }

// loginPage asks for a name and a password.
type loginPage struct {
	Problem string // of a login with the provider or with a link
	Next    string
	OIDC    string // what the provider is called, "" for none
	LDAP    bool
}

func (p *accountPages) showLogin(w http.ResponseWriter, r *http.Request, status int, page *loginPage) error {
	page.LDAP = p.Access.HasLDAP()
	if o := p.Access.Provider(); o != nil {
		page.OIDC = o.Name()
	}
	return p.show(w, r, status, "login", &Page{Title: "Log in", Data: page})
}

func (p *accountPages) login(w http.ResponseWriter, r *http.Request) error {
	next := auth.Local(r.URL.Query().Get("next"))
	if auth.From(r.Context()) != nil {
		return redirect(w, r, next)
	}
	return p.showLogin(w, r, http.StatusOK, &loginPage{Next: next})
}

func (p *accountPages) submitLogin(w http.ResponseWriter, r *http.Request) error {
	next, name := auth.Local(r.PostForm.Get("next")), r.PostForm.Get("name")
	who, err := p.Access.Login(r.Context(), name, r.PostForm.Get("password"))
	if err == nil && who.Role == "" {
		err = auth.ErrNoRole
	}
	if err != nil {
		return model.AtField("password", err)
	}
	p.Access.Begin(w, r, who, auth.ByPassword)
	return redirect(w, r, next)
}

func (p *accountPages) logout(w http.ResponseWriter, r *http.Request) error {
	p.Access.Log(r.Context(), "logout", "", "")
	p.Access.End(w, r)
	return redirect(w, r, "/login")
}

func (p *accountPages) oidcLogin(w http.ResponseWriter, r *http.Request) error {
	o := p.Access.Provider()
	if o == nil {
		return errNoPage
	}
	next := auth.Local(r.URL.Query().Get("next"))
	to, err := o.Start(w, r, next, false)
	if isInputError(err) {
		return p.showLogin(w, r, http.StatusBadGateway, &loginPage{Next: next, Problem: err.Error()})
	} else if err != nil {
		return err
	}
	return redirect(w, r, to)
}

func (p *accountPages) oidcCallback(w http.ResponseWriter, r *http.Request) error {
	o := p.Access.Provider()
	if o == nil {
		return errNoPage
	}
	who, next, err := o.Finish(w, r)
	if isInputError(err) {
		return p.showLogin(w, r, http.StatusForbidden, &loginPage{Next: auth.Local(next), Problem: err.Error()})
	} else if err != nil {
		return err
	}
	if who != nil {
		p.Access.Begin(w, r, who, auth.ByOIDC)
	}
	return redirect(w, r, next)
}

// hideSecret removes the secret of a link from the path of a request, which an error would log.
func hideSecret(r *http.Request) {
	address := *r.URL
	address.Path, address.RawPath = "/invite/...", ""
	r.URL = &address
}

func (p *accountPages) invited(w http.ResponseWriter, r *http.Request) error {
	hideSecret(r)
	i, err := p.Access.Invited(r.Context(), r.PathValue("secret"))
	if err != nil {
		return notFoundIfInvalid(err)
	}
	return p.show(w, r, http.StatusOK, "invited", &Page{Title: "Choose a password", Data: i})
}

// useLink sets the password that a form has. If the answer to an earlier submission was lost, the
// link is used up, and the password logs the user in.
func (p *accountPages) useLink(r *http.Request) (*model.User, error) {
	ctx, form := r.Context(), r.PostForm
	_, err := p.Access.Invited(ctx, r.PathValue("secret"))
	if err = notFoundIfInvalid(err); err == nil {
		if form.Get("password") != form.Get("again") {
			return nil, model.AtField("again", auth.InputError("The passwords do not match."))
		}
		var who *model.User
		if who, err = p.Access.Accept(ctx, r.PathValue("secret"), form.Get("name"), form.Get("password")); err == nil {
			return who, nil
		}
	}
	if form.Has(keyField) && !errors.As(err, new(*model.FieldError)) {
		if who, loginErr := p.Access.Login(ctx, cmp.Or(form.Get("username"), form.Get("name")), form.Get("password")); loginErr == nil {
			return who, nil
		}
	}
	return nil, err
}

func (p *accountPages) accept(w http.ResponseWriter, r *http.Request) error {
	hideSecret(r)
	who, err := p.useLink(r)
	switch {
	case err != nil:
		return err
	case who.Role == "":
		return p.showLogin(w, r, http.StatusOK, &loginPage{Next: "/", Problem: auth.ErrNoRole.Error()})
	}
	p.Access.Begin(w, r, who, auth.ByLink)
	return redirect(w, r, "/")
}

// scopes are the token scopes that a user may choose, with their descriptions. The first is
// the default, and works with volant login.
func scopes(r model.Role, may *model.Permissions) []choice {
	all := []choice{
		{string(model.ScopeAdmin), "admin: your own rights, for volant login"},
		{string(model.ScopeRead), "read: view only"},
		{string(model.ScopeReport), "report: upload runs"},
		{string(model.ScopeAlert), "alert: send alerts"},
		{string(model.ScopePlan), "plan: plan and check jobs, for CI"},
	}
	if r.May(model.Administrator) {
		all = append(all, choice{string(model.ScopeMetrics), "metrics: scrape all projects"})
	}
	return slices.DeleteFunc(all, func(c choice) bool {
		granted := false
		switch model.Scope(c.Value) {
		case model.ScopeAdmin:
			granted = may.MayAnywhere(model.AllRights &^ model.RightView)
		case model.ScopeAlert, model.ScopePlan:
			granted = may.MayAnywhere(model.RightRun)
		}
		return !r.May(model.Operator) && c.Value != string(model.ScopeRead) && !granted
	})
}

type choice struct{ Value, Text string }

// tokenLifetimes returns the lifetimes that a token can have.
func tokenLifetimes(r model.Role) []choice {
	var out []choice
	for _, days := range []int{7, 30, auth.TokenDays, 365} {
		out = append(out, choice{strconv.Itoa(days), fmt.Sprintf("%d days", days)})
	}
	if r.May(model.Administrator) {
		out = append(out, choice{"0", "No expiry"})
	}
	return out
}
