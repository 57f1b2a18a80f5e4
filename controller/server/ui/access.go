package ui

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

// registerAccess adds the pages about who may do what.
func (p *Pages) registerAccess(mux *http.ServeMux) {
	p.Access.ErrorPage = p.Error
	mux.HandleFunc("GET /login", p.login)
	mux.HandleFunc("POST /login", p.loggingIn)
	mux.HandleFunc("POST /logout", p.logout)
	mux.HandleFunc("GET /oidc/login", p.oidcLogin)
	mux.HandleFunc("GET /oidc/callback", p.oidcCallback)
	mux.HandleFunc("GET /first/{secret}", p.invited)
	mux.HandleFunc("POST /first/{secret}", p.accept)
	mux.HandleFunc("GET /invite/{secret}", p.invited)
	mux.HandleFunc("POST /invite/{secret}", p.accept)
	mux.HandleFunc("GET /account", p.account)
	mux.HandleFunc("POST /account/password", p.changePassword)
	mux.HandleFunc("POST /account/oidc", p.connectOIDC)
	mux.HandleFunc("POST /account/tokens", p.makeToken)
	mux.HandleFunc("POST /account/tokens/{id}/remove", p.removeToken)
	mux.HandleFunc("POST /account/sessions/{id}/end", p.endSession)
	mux.HandleFunc("GET /access", p.people)
	mux.HandleFunc("GET /access/teams", p.teams)
	mux.HandleFunc("GET /access/tokens", p.tokens)
	mux.HandleFunc("POST /access/invitations", p.invite)
	mux.HandleFunc("POST /access/invitations/{id}/withdraw", p.withdraw)
	mux.HandleFunc("POST /access/tokens/{id}/remove", p.removeToken)
	mux.HandleFunc("GET /access/people/{name}", p.person)
	mux.HandleFunc("POST /access/people/{name}/{action}", p.changePerson)
	mux.HandleFunc("GET /access/log", p.log)
	mux.HandleFunc("GET /access/log.csv", p.logSpreadsheet)
}

// form are the problems and the results of the forms of a page, by the name of the form.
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

// mistaken tells whether the reader can put an error right. Others get a page of their
// own.
func (p *Pages) mistaken(w http.ResponseWriter, r *http.Request, err error) bool {
	if _, ok := errors.AsType[auth.InputError](err); ok {
		return true
	}
	p.Error(w, r, http.StatusInternalServerError, err)
	return false
}

func idOf(r *http.Request) int64 {
	id, err := strconv.ParseInt(r.PathValue("id"), 10, 64)
	if err != nil {
		return -1 // there is none
	}
	return id
}

// done are what pages say after a form did something and sent the reader back.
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
	"assigned":   "The host is reassigned. Runs that start from now on use the new project.",
	"enrollment": "The enrollment link is revoked. Hosts that have used it stay enrolled.",
}

// back sends the reader to a page that says what was done.
func back(w http.ResponseWriter, r *http.Request, path, what string) {
	http.Redirect(w, r, path+"?done="+what, http.StatusSeeOther)
}

func doneIn(r *http.Request) string { return done[r.URL.Query().Get("done")] }

// loginPage asks for a name and a password.
type loginPage struct {
	form
	Next string
	OIDC string // what the provider is called, "" for none
	LDAP bool
}

func (p *Pages) showLogin(w http.ResponseWriter, r *http.Request, status int, page *loginPage) {
	page.LDAP = p.Access.HasLDAP()
	if o := p.Access.Provider(); o != nil {
		page.OIDC = o.Name()
	}
	p.Render(w, r, status, "login", &Page{Title: "Log in", Data: page})
}

func (p *Pages) login(w http.ResponseWriter, r *http.Request) {
	next := auth.Local(r.URL.Query().Get("next"))
	if personOf(r) != nil {
		http.Redirect(w, r, next, http.StatusSeeOther)
		return
	}
	p.showLogin(w, r, http.StatusOK, &loginPage{Next: next})
}

func (p *Pages) loggingIn(w http.ResponseWriter, r *http.Request) {
	next, name := auth.Local(r.PostForm.Get("next")), r.PostForm.Get("name")
	who, err := p.Access.Login(r.Context(), name, r.PostForm.Get("password"))
	if err == nil && who.Role == "" {
		err = auth.ErrNoRole
	}
	if err != nil {
		if p.mistaken(w, r, err) {
			p.showLogin(w, r, http.StatusUnprocessableEntity, &loginPage{Next: next, form: wrong("login", err, map[string]string{"name": clipped(name)})})
		}
		return
	}
	p.Access.Begin(w, r, who, auth.ByPassword)
	http.Redirect(w, r, next, http.StatusSeeOther)
}

// clipped is what is shown again of a text that somebody typed.
func clipped(s string) string { return s[:min(len(s), 200)] }

func (p *Pages) logout(w http.ResponseWriter, r *http.Request) {
	p.Access.Log(r.Context(), "logout", "", "")
	p.Access.End(w, r)
	http.Redirect(w, r, "/login", http.StatusSeeOther)
}

func (p *Pages) oidcLogin(w http.ResponseWriter, r *http.Request) {
	o := p.Access.Provider()
	if o == nil {
		p.Error(w, r, http.StatusNotFound, nil)
		return
	}
	next := auth.Local(r.URL.Query().Get("next"))
	to, err := o.Start(w, r, next, false)
	if err != nil {
		if p.mistaken(w, r, err) {
			p.showLogin(w, r, http.StatusBadGateway, &loginPage{Next: next, form: wrong("oidc", err, nil)})
		}
		return
	}
	http.Redirect(w, r, to, http.StatusSeeOther)
}

func (p *Pages) oidcCallback(w http.ResponseWriter, r *http.Request) {
	o := p.Access.Provider()
	if o == nil {
		p.Error(w, r, http.StatusNotFound, nil)
		return
	}
	who, next, err := o.Finish(w, r)
	if err != nil {
		if p.mistaken(w, r, err) {
			p.showLogin(w, r, http.StatusForbidden, &loginPage{Next: auth.Local(next), form: wrong("oidc", err, nil)})
		}
		return
	}
	p.Access.Begin(w, r, who, auth.ByOIDC)
	http.Redirect(w, r, next, http.StatusSeeOther)
}

// invitedPage lets somebody choose a password.
type invitedPage struct {
	form
	*model.Invitation // nil for a link that does not count
}

// withoutSecret is a request whose path does not have the secret of a link, which does
// not belong into the log.
func withoutSecret(r *http.Request) *http.Request {
	r = r.Clone(r.Context())
	r.URL.Path, r.URL.RawPath = "/invite/...", ""
	return r
}

func (p *Pages) invited(w http.ResponseWriter, r *http.Request) {
	i, err := p.Access.Invited(r.Context(), r.PathValue("secret"))
	if err != nil {
		if r = withoutSecret(r); p.mistaken(w, r, err) {
			p.Error(w, r, http.StatusNotFound, err)
		}
		return
	}
	p.Render(w, r, http.StatusOK, "invited", &Page{Title: "Choose a password", Data: &invitedPage{Invitation: i}})
}

func (p *Pages) accept(w http.ResponseWriter, r *http.Request) {
	secret := r.PathValue("secret")
	name, password := r.PostForm.Get("name"), r.PostForm.Get("password")
	err := error(auth.InputError("The passwords do not match."))
	var who *model.User
	if password == r.PostForm.Get("again") {
		who, err = p.Access.Accept(r.Context(), secret, name, password)
	}
	if err == nil && who.Role == "" {
		p.showLogin(w, r, http.StatusOK, &loginPage{Next: "/", form: wrong("login", auth.ErrNoRole, nil)})
		return
	}
	if err == nil {
		p.Access.Begin(w, r, who, auth.ByLink)
		http.Redirect(w, r, "/", http.StatusSeeOther)
		return
	}
	if r = withoutSecret(r); !p.mistaken(w, r, err) {
		return
	}
	i, gone := p.Access.Invited(r.Context(), secret)
	if gone != nil {
		if p.mistaken(w, r, gone) {
			p.Error(w, r, http.StatusNotFound, gone)
		}
		return
	}
	p.Render(w, r, http.StatusUnprocessableEntity, "invited", &Page{Title: "Choose a password", Data: &invitedPage{Invitation: i, form: wrong("password", err, map[string]string{"name": clipped(name)})}})
}

// scopes are what a person may make tokens for, with what they mean.
func scopes(r model.Role, may *model.Permissions) []choice {
	all := []choice{
		{string(model.ScopeReport), "report: upload runs"},
		{string(model.ScopeRead), "read: view only"},
		{string(model.ScopeAdmin), "admin: full access"},
		{string(model.ScopeAlert), "alert: send alerts"},
	}
	return slices.DeleteFunc(all, func(c choice) bool {
		granted := c.Value == string(model.ScopeAdmin) && may.MayAnywhere(model.AllRights&^model.RightView) ||
			c.Value == string(model.ScopeAlert) && may.MayAnywhere(model.RightRun)
		return !r.May(model.Operator) && c.Value != string(model.ScopeRead) && !granted
	})
}

type choice struct{ Value, Text string }

// lasting are the times that a token can last.
func lasting(r model.Role) []choice {
	var out []choice
	for _, days := range []int{7, 30, auth.TokenDays, 365} {
		out = append(out, choice{strconv.Itoa(days), fmt.Sprintf("%d days", days)})
	}
	if r.May(model.Administrator) {
		out = append(out, choice{"0", "No expiry"})
	}
	return out
}
