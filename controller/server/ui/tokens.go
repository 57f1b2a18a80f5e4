package ui

import (
	"math"
	"net/http"
	"strings"
	"time"

	"volant/controller/server/model"
)

// soon is how long before its end a token is pointed out.
const soon = 14 * 24 * time.Hour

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
		expiring, err = p.Access.DB.ExpiringTokens(r.Context(), soon)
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
