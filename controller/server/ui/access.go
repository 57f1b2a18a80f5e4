package ui

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/internal/shorten"
)

// form holds the errors and the results of a page's forms, by the name of the form.
type form struct {
	Problem map[string]string
	Secret  string // a token or a link, which is shown once
	Done    string // what the last form did
	Values  map[string]string
}

// wrong is the form of a page whose input has a problem.
func wrong(name string, err error, values map[string]string) form {
	return form{Problem: map[string]string{name: err.Error()}, Values: values}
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
	form
	Next string
	OIDC string // what the provider is called, "" for none
	LDAP bool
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
	if isInputError(err) {
		return p.showLogin(w, r, http.StatusUnprocessableEntity, &loginPage{Next: next, form: wrong("login", err, map[string]string{"name": clipped(name)})})
	} else if err != nil {
		return err
	}
	p.Access.Begin(w, r, who, auth.ByPassword)
	return redirect(w, r, next)
}

// clipped shortens user input that is shown again.
func clipped(s string) string { return shorten.Text(s, 200, "") }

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
		return p.showLogin(w, r, http.StatusBadGateway, &loginPage{Next: next, form: wrong("oidc", err, nil)})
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
		return p.showLogin(w, r, http.StatusForbidden, &loginPage{Next: auth.Local(next), form: wrong("oidc", err, nil)})
	} else if err != nil {
		return err
	}
	if who != nil {
		p.Access.Begin(w, r, who, auth.ByOIDC)
	}
	return redirect(w, r, next)
}

// invitedPage lets a user choose a password.
type invitedPage struct {
	form
	*model.Invitation // nil for an invalid link
}

// hideSecret removes the secret of a link from the path of a request, which an error would log.
func hideSecret(r *http.Request) {
	address := *r.URL
	address.Path, address.RawPath = "/invite/...", ""
	r.URL = &address
}

func (p *accountPages) invited(w http.ResponseWriter, r *http.Request) error {
	return p.showInvitation(w, r, http.StatusOK, form{})
}

func (p *accountPages) showInvitation(w http.ResponseWriter, r *http.Request, status int, f form) error {
	hideSecret(r)
	i, err := p.Access.Invited(r.Context(), r.PathValue("secret"))
	if err != nil {
		return notFoundIfInvalid(err)
	}
	return p.show(w, r, status, "invited", &Page{Title: "Choose a password", Data: &invitedPage{f, i}})
}

func (p *accountPages) accept(w http.ResponseWriter, r *http.Request) error {
	hideSecret(r)
	name, password := r.PostForm.Get("name"), r.PostForm.Get("password")
	err := error(auth.InputError("The passwords do not match."))
	var who *model.User
	if password == r.PostForm.Get("again") {
		who, err = p.Access.Accept(r.Context(), r.PathValue("secret"), name, password)
	}
	switch {
	case isInputError(err):
		return p.showInvitation(w, r, http.StatusUnprocessableEntity, wrong("password", err, map[string]string{"name": clipped(name)}))
	case err != nil:
		return err
	case who.Role == "":
		return p.showLogin(w, r, http.StatusOK, &loginPage{Next: "/", form: wrong("login", auth.ErrNoRole, nil)})
	}
	p.Access.Begin(w, r, who, auth.ByLink)
	return redirect(w, r, "/")
}

// scopes are the token scopes that a user may choose, with their descriptions.
func scopes(r model.Role, may *model.Permissions) []choice {
	all := []choice{
		{string(model.ScopeReport), "report: upload runs"},
		{string(model.ScopeRead), "read: view only"},
		{string(model.ScopeAdmin), "admin: your own rights, for volant login"},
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
