package ui

import (
	"errors"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
)

// accessPage lists users and their access.
type accessPage struct {
	form
	People      []model.Account
	Invitations []model.Invitation
	Keys        []auth.Key
	Roles       []model.Role
	Pending     map[string][]string // by user: groups that wait for the confirmation of the name
	For         string              // whom the link is for
	Restored    string              // what to do while users or tokens await confirmation

	List, InvitationList, KeyList *List
}

func (p *adminPages) people(w http.ResponseWriter, r *http.Request) error {
	return p.showAccess(w, r, http.StatusOK, &accessPage{form: form{Done: doneIn(r)}})
}

func (p *adminPages) showAccess(w http.ResponseWriter, r *http.Request, status int, page *accessPage) error {
	ctx := r.Context()
	page.Roles = model.Roles
	var err error
	if page.People, err = p.Access.DB.Accounts(ctx); err == nil {
		page.Invitations, err = p.Access.DB.Invitations(ctx)
	}
	if err == nil {
		page.Keys, err = p.Access.Keys(ctx, "")
	}
	if err != nil {
		return err
	}
	users, tokens, err := p.Access.DB.RestoredAccess(ctx)
	if err != nil {
		return err
	}
	if users+tokens > 0 {
		page.Restored = auth.RestoredAdvice
	}
	page.paginate(r)
	page.Pending = map[string][]string{}
	for _, u := range page.People {
		if u.Active() {
			page.Pending[u.Name] = p.Access.PendingGroups(u.User)
		}
	}
	return p.show(w, r, status, "access", adminPage("Users", page), page.List, page.InvitationList, page.KeyList)
}

// paginate reduces the lists to their pages.
func (page *accessPage) paginate(r *http.Request) {
	page.List = listOn(r, "/access", "", "Filter by name or role", "")
	page.People = pageOf(page.List, page.People, func(a model.Account) string { return a.Name + " " + string(a.Role) },
		byText("name", func(a model.Account) string { return a.Name }),
		byNumber("-role", func(a model.Account) int { return slices.Index(model.Roles, a.Role) }),
		byNumber("-login", func(a model.Account) int64 { return a.LastLogin.Unix() }))

	page.InvitationList = listOn(r, "/access", "invitation_", "Filter invitations", "invitations")
	page.Invitations = pageOf(page.InvitationList, page.Invitations, func(i model.Invitation) string { return i.Name + " " + i.By },
		byText("name", func(i model.Invitation) string { return i.Name }),
		byNumber("expires", func(i model.Invitation) int64 { return i.Expires.Unix() }))

	page.KeyList = listOn(r, "/access", "key_", "Filter keys", "keys")
	page.Keys = pageOf(page.KeyList, page.Keys, func(k auth.Key) string {
		words := []string{k.Fingerprint}
		for _, u := range k.Uses {
			words = append(words, u.Who, u.Machine)
		}
		return strings.Join(words, " ")
	})
}

func (p *adminPages) invite(w http.ResponseWriter, r *http.Request) error {
	name, role := r.PostForm.Get("name"), r.PostForm.Get("role")
	link, err := p.Access.Invite(r.Context(), name, model.Role(role))
	if err != nil {
		return model.AtField("name", err)
	}
	return p.showAccess(w, r, http.StatusCreated, &accessPage{form: form{Secret: p.Access.Base(r) + link}, For: name})
}

func (p *adminPages) withdraw(w http.ResponseWriter, r *http.Request) error {
	if err := p.Access.Withdraw(r.Context(), pathID(r, "id")); err != nil {
		return err
	}
	return back(w, r, "/access", "invitation")
}

// personPage shows one user.
type personPage struct {
	form
	*model.Account
	Sessions []model.Session
	Tokens   []model.Token
	List     *List // of the tokens
	Keys     []auth.Key
	Log      []model.AuditEntry
	Roles    []model.Role
	Me       bool
	Rights   userRights
	Pending  []string // groups that wait for the confirmation of the name
}

func (p *adminPages) person(w http.ResponseWriter, r *http.Request) error {
	return p.showPerson(w, r, http.StatusOK, form{Done: doneIn(r)})
}

const shownEntries = 20

func (p *adminPages) showPerson(w http.ResponseWriter, r *http.Request, status int, f form) error {
	ctx, name := r.Context(), r.PathValue("name")
	page := &personPage{form: f, Roles: model.Roles, Me: auth.From(r.Context()).Name == name}
	var err error
	if page.Account, err = p.Access.DB.Account(ctx, name); err != nil {
		return err
	}
	if page.Account == nil {
		return &statusError{http.StatusNotFound, auth.ErrNoUser}
	}
	page.Pending = p.Access.PendingGroups(page.User)
	if page.Active() {
		page.Rights = rightsOf(p.Access.Policy(), &page.User)
	}
	if page.Sessions, err = p.Access.Sessions(ctx, page.ID); err == nil {
		page.Tokens, err = p.Access.DB.UserTokens(ctx, page.ID)
	}
	if err == nil {
		page.Keys, err = p.Access.Keys(ctx, name)
	}
	if err == nil {
		page.Log, err = p.Access.Entries(ctx, model.AuditQuery{Who: name, Most: shownEntries})
	}
	if err != nil {
		return err
	}
	page.List = listOn(r, "/access/people/"+url.PathEscape(name), "", "Filter tokens", "tokens")
	page.Tokens = pageOfTokens(page.List, page.Tokens)
	return p.show(w, r, status, "person", &Page{Title: name, Section: "admin", Tab: "Users", Data: page}, page.List)
}

// changePerson handles the forms on a user's page.
func (p *adminPages) changePerson(w http.ResponseWriter, r *http.Request) error {
	ctx, name, action := r.Context(), r.PathValue("name"), r.PathValue("action")
	reason := r.PostForm.Get("reason")
	page := "/access/people/" + url.PathEscape(name)
	var err error
	switch action {
	case "role":
		err = model.AtField("role", p.Access.SetRole(ctx, name, model.Role(r.PostForm.Get("role")), reason))
	case "remove":
		if err = p.Services.Remote.RemoveUser(ctx, name, reason); err == nil {
			return redirect(w, r, page) // which says what is left to do
		}
	case "restored":
		err = p.Access.Restore(ctx, name)
	case "confirm":
		err = p.Access.Confirm(ctx, name)
	case "password":
		var link string
		if link, err = p.Access.PasswordLink(ctx, name); err == nil {
			return p.showPerson(w, r, http.StatusCreated, form{Secret: p.Access.Base(r) + link})
		}
	default:
		return errNoPage
	}
	if errors.Is(err, auth.ErrNoUser) {
		return notFoundIfInvalid(err)
	} else if err != nil {
		return err
	}
	return back(w, r, page, action)
}

// expiryWarning is how long before its expiry a token is highlighted.
const expiryWarning = 14 * 24 * time.Hour

// tokensPage lists the tokens of all users.
type tokensPage struct {
	Done     string
	Tokens   []model.Token
	List     *List
	Expiring int
}

func (p *adminPages) tokens(w http.ResponseWriter, r *http.Request) error {
	all, err := p.Access.DB.Tokens(r.Context())
	var expiring []model.Token
	if err == nil {
		expiring, err = p.Access.DB.ExpiringTokens(r.Context(), expiryWarning)
	}
	if err != nil {
		return err
	}
	page := &tokensPage{Done: doneIn(r), List: listOn(r, "/access/tokens", "", "Filter tokens", ""), Expiring: len(expiring)}
	if page.List.choose("expires", "Expiry", "", "Any expiry", "soon", "Expiring soon") != "" {
		all = expiring
	}
	page.Tokens = pageOfTokens(page.List, all)
	return p.show(w, r, http.StatusOK, "tokens", adminPage("Tokens", page), page.List)
}

func pageOfTokens(l *List, tokens []model.Token) []model.Token {
	return pageOf(l, tokens,
		func(t model.Token) string {
			return strings.Join([]string{t.User, t.Name, string(t.Scope), t.Project, t.Address}, " ")
		},
		byText("user", func(t model.Token) string { return t.User }),
		byText("name", func(t model.Token) string { return t.Name }),
		byText("scope", func(t model.Token) string { return string(t.Scope) }),
		byNumber("-used", func(t model.Token) int64 { return t.Used.Unix() }),
		byNumber("expires", func(t model.Token) int64 {
			if t.Expires.IsZero() {
				return math.MaxInt64
			}
			return t.Expires.Unix()
		}))
}
