package auth

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base32"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// Tokens look like volant_ABC...: 130 random bits and their checksum, which lets secret scanners recognize
// tokens and detects typing errors.
const (
	tokenPrefix = "volant_"
	tokenLength = len(tokenPrefix) + 26 + 7
)

func newToken() string {
	secret := rand.Text()
	return tokenPrefix + secret + checksum(secret)
}

func checksum(secret string) string {
	sum := binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE([]byte(secret)))
	return base32.StdEncoding.WithPadding(base32.NoPadding).EncodeToString(sum)
}

// isToken reports whether a text can be a token.
func isToken(text string) bool {
	secret, ok := strings.CutPrefix(text, tokenPrefix)
	return ok && len(text) == tokenLength && checksum(secret[:26]) == secret[26:]
}

// HasToken reports whether a request has what looks like a token, valid or not. A proxy may
// pass on credentials of its own.
func HasToken(r *http.Request) bool {
	return strings.Contains(r.Header.Get("Authorization"), tokenPrefix)
}

const (
	// TokenDays is the default lifetime of a token.
	TokenDays     = 90
	maxTokenDays  = 400
	maxTokenName  = 100
	mostTokens    = 200 // of a user
	tokenNotFound = InputError("There is no such token.")
)

// ReportProjects returns the projects for which the caller may create a report token, sorted.
func (a *Access) ReportProjects(ctx context.Context) []string {
	policy := a.Policy()
	all := slices.AppendSeq(slices.Clone(policy.Open), maps.Keys(policy.Restricted))
	slices.Sort(all)
	return slices.DeleteFunc(all, func(project string) bool { return !model.PermissionsFrom(ctx).May(model.RightRun, project, "") })
}

// NewToken creates a token of the caller for a number of days; 0 is forever. project is the one that
// a report or alert token is for, or "". The secret is not shown again.
func (a *Access) NewToken(ctx context.Context, name string, scope model.Scope, project string, days int) (secret string, err error) {
	p := From(ctx)
	name = strings.TrimSpace(name)
	switch {
	case p == nil || p.Token != "":
		return "", errToken
	case name == "" || utf8.RuneCountInString(name) > maxTokenName || record.Cell(name) != name || !utf8.ValidString(name):
		return "", model.AtField("name", inputErrorf("Enter a token name of at most %d characters, such as the name of the program that will use it.", maxTokenName))
	case scope.Role() == "":
		return "", model.AtField("scope", inputErrorf("Choose a scope for the token."))
	case project != "" && scope != model.ScopeReport && scope != model.ScopeAlert:
		return "", model.AtField("project", inputErrorf("Only a token with the scope report or alert can have a project."))
	case project != "" && !slices.Contains(a.ReportProjects(ctx), project):
		return "", model.AtField("project", inputErrorf("Choose a project whose jobs you can run."))
	case project == "" && scope == model.ScopeReport && !p.Role.May(model.Operator):
		return "", model.AtField("scope", inputErrorf("Your role does not allow reporting runs."))
	case scope == model.ScopeMetrics && !p.Role.May(model.Administrator):
		return "", model.AtField("scope", inputErrorf("Only administrators can create a token for the metrics of all projects."))
	case days == 0 && !p.Role.May(model.Administrator):
		return "", model.AtField("days", inputErrorf("Only administrators can create a token that never expires."))
	case days < 0 || days > maxTokenDays:
		return "", model.AtField("days", inputErrorf("The token lifetime must be between 1 and %d days.", maxTokenDays))
	}
	t, until := model.Token{Name: name, Scope: scope, Project: project, Created: time.Now()}, "no expiry"
	if days > 0 {
		t.Expires = t.Created.AddDate(0, 0, days)
		until = "until " + t.Expires.Format(time.DateOnly)
	}
	if project != "" {
		until += ", project " + project
	}
	secret = newToken()
	return secret, a.DB.Update(ctx, func(tx *store.Tx) error {
		switch others, err := tx.UserTokens(ctx, p.ID); {
		case err != nil:
			return err
		case len(others) >= mostTokens:
			return inputErrorf("You already have %d tokens. Delete unused ones first.", len(others))
		case slices.ContainsFunc(others, func(o model.Token) bool { return o.Name == name }):
			return model.AtField("name", inputErrorf("You already have a token with this name."))
		}
		return errors.Join(tx.AddToken(ctx, p.ID, digest(secret), t), Audit(ctx, tx, "token made", name, string(scope)+", "+until))
	})
}

// RemoveToken ends a token and the enrollment links that it created. Administrators may remove
// any user's.
func (a *Access) RemoveToken(ctx context.Context, id int64) error {
	defer a.revoked(func(string, *login) bool { return false })
	return a.DB.Update(ctx, func(tx *store.Tx) error {
		t, err := tx.Token(ctx, id)
		if u := From(ctx); t == nil || u == nil || t.User != u.Name && !u.Role.May(model.Administrator) {
			return cmp.Or[error](err, tokenNotFound)
		}
		return errors.Join(tx.DeleteToken(ctx, id), tx.RevokeOrphanedEnrollments(ctx), Audit(ctx, tx, "token removed", t.Name, "of "+t.User))
	})
}

// RemoveCurrentToken is RemoveToken for the token of the request.
func (a *Access) RemoveCurrentToken(ctx context.Context) error {
	u := From(ctx)
	if u == nil || u.Scope != model.ScopeAdmin {
		return inputErrorf("This requires a token with the scope admin.")
	}
	tokens, err := a.DB.UserTokens(ctx, u.ID)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(tokens, func(t model.Token) bool { return t.Name == u.Token })
	if i < 0 {
		return tokenNotFound
	}
	return a.RemoveToken(ctx, tokens[i].ID)
}
