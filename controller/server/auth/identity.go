package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

// claims are those of the ID token, followed by those of the userinfo endpoint if it was asked.
type claims []map[string]any

// get returns the first value of a claim, or nil. Dots in the name lead into objects.
func (c claims) get(name string) any {
	for _, set := range c {
		if v := set[name]; v != nil {
			return v
		}
		first, rest, nested := strings.Cut(name, ".")
		if inner, ok := set[first].(map[string]any); ok && nested {
			if v := (claims{inner}).get(rest); v != nil {
				return v
			}
		}
	}
	return nil
}

func (c claims) text(name string) string {
	s, _ := c.get(name).(string)
	return s
}

// identity is what the claims of a login mean on this server.
type identity struct {
	subject string
	// name is for a new account, which keeps it when the provider renames the user.
	name    string
	nameErr error
	trusted bool // the user cannot have chosen the name
	role    model.Role
	groups  []string
	// overage is set if the provider left the groups out because there are too many.
	overage bool
	// refreshToken is encrypted. It is "" if the provider sent none.
	refreshToken string
}

// Limits of the groups that are stored, and that a message lists.
const (
	maxStoredGroups = 500
	maxListedGroups = 50
)

// namedGroups returns the groups and domains that give a role or a team.
func (p *Provider) namedGroups() []string {
	named := slices.Collect(maps.Keys(p.o.Groups))
	for _, team := range p.a.Policy().Teams {
		named = append(named, team.OIDC...)
	}
	return named
}

func (p *Provider) identity(c claims) identity {
	id := identity{subject: p.o.Issuer + " " + c.text("sub"), role: p.o.Groups[everyone]}
	sent := c.get(p.o.GroupsClaim)
	ofTeams := map[string]bool{} // these are stored beyond the limit
	for _, team := range p.a.Policy().Teams {
		for _, group := range team.OIDC {
			ofTeams[group] = true
		}
	}
	groupsMatter := slices.ContainsFunc(p.namedGroups(), func(entry string) bool { return entry != everyone && !isDomain(entry) })
	tooMany := c.get("_claim_names."+p.o.GroupsClaim) != nil || (p.o.GroupsClaim == "groups" && c.get("hasgroups") == true)
	id.overage = groupsMatter && sent == nil && tooMany

	groups := []string{p.domainOf(c)}
	many, _ := sent.([]any)
	for _, v := range slices.Concat(many, []any{sent}) {
		if group, _ := v.(string); !isDomain(record.Cell(clip(group))) { // users may be able to name a group
			groups = append(groups, group)
		}
	}
	for _, group := range groups {
		if role := p.o.Groups[group]; group != "" && role.May(id.role) {
			id.role = role
		}
		if group != "" && (len(id.groups) < maxStoredGroups || ofTeams[group]) {
			delete(ofTeams, group)
			id.groups = append(id.groups, record.Cell(clip(group)))
		}
	}
	text := c.text(p.o.NameClaim)
	if name, _ := NameOf(text); text == "" || checkNewName(name) != nil {
		text = cmp.Or(c.text("email"), text)
	}
	id.name, id.nameErr = NameOf(strings.Map(func(r rune) rune {
		if inName(r) {
			return r
		}
		return '_' // as in DOMAIN\ana
	}, clip(text)))
	id.nameErr = cmp.Or(id.nameErr, checkNewName(id.name))
	// Other spellings become the same name, so a value vouches for it only if it is the name itself.
	is := func(value string) bool { return len(value) == len(id.name) && strings.ToLower(value) == id.name }
	declared := p.o.TrustNames && text == c.text(p.o.NameClaim)
	typedAddress := text == c.text("email") && c.get("email_verified") == false
	id.trusted = (declared && !typedAddress) || c.text("sub") == id.name || is(c.verifiedEmail())
	return id
}

// connect links the account of the user who is logged in to an identity.
func (p *Provider) connect(ctx context.Context, user int64, id identity) (*model.User, error) {
	u := From(ctx)
	if u == nil || u.Token != "" || u.ID != user {
		return nil, InputError("Your session has expired. Log in with your password and try again.")
	}
	if u.Provider == model.ProviderLDAP { // which would escape the directory's control
		return nil, errLDAPUser
	}
	return u, p.a.DB.Update(ctx, func(tx *store.Tx) error {
		other, err := tx.AccountBySubject(ctx, id.subject)
		if err != nil {
			return err
		}
		if other != nil && other.ID != u.ID {
			return inputErrorf("This %s login is already linked to the account %s.", p.o.Name, other.Name)
		}
		return errors.Join(tx.SetUserSubject(ctx, u.ID, id.subject), tx.SetUserOIDCGroups(ctx, u.ID, id.groups),
			Audit(ctx, tx, "account connected", u.Name, "linked to OIDC"))
	})
}

// login finds or creates the account of an identity, and gives it the role of its groups.
func (p *Provider) login(ctx context.Context, id identity) (*model.User, error) {
	u := &model.User{Name: id.name, Unconfirmed: !id.trusted, Provider: model.ProviderOIDC, Groups: id.groups, OIDCOnly: true}
	u.Role = p.a.roleOrMember(id.role, u)
	err := p.a.DB.Update(ctx, func(tx *store.Tx) error {
		old, err := tx.AccountBySubject(ctx, id.subject)
		switch {
		case err != nil:
			return err
		case old == nil:
			return p.create(With(ctx, u), tx, u, id)
		}
		if old.Restored {
			return errRestored
		}
		*u = old.User
		u.Groups = id.groups
		return p.update(With(ctx, u), tx, u, old, id)
	})
	p.a.revoked(func(_ string, l *login) bool {
		return l.User.ID == u.ID && (l.User.Role != u.Role || !slices.Equal(l.User.Groups, u.Groups))
	})
	if err == nil && u.Role == "" { // the loss of the role is committed
		err = p.noRole(u.Name, id)
	}
	if isInputError(err) {
		p.a.log.Warn("An OIDC login was refused", "user", u.Name, "reason", err)
		p.a.Log(ctx, "login failed", u.Name, "by OIDC: "+err.Error())
	}
	if err != nil {
		return nil, err
	}
	if id.overage {
		p.a.log.Warn("The OIDC provider omitted the groups of a user who has too many", "user", u.Name, "role", u.Role)
		p.a.Log(With(ctx, u), "groups omitted", u.Name, "by OIDC: the user is in too many (groups overage), and gets no role or team through them")
	}
	if groups := p.a.PendingGroups(*u); len(groups) > 0 {
		p.a.log.Warn("A user joins these groups only after an administrator confirms the name on the Users page", "user", u.Name, "groups", groups)
	}
	return u, nil
}

func (p *Provider) create(ctx context.Context, tx *store.Tx, u *model.User, id identity) error {
	if id.nameErr != nil {
		return inputErrorf("%s sent no usable name in the claim %s or email: %s", capital(p.o.Name), p.o.NameClaim, id.nameErr)
	}
	if u.Role == "" {
		return p.noRole(u.Name, id)
	}
	switch taken, err := tx.Account(ctx, u.Name); {
	case err != nil:
		return err
	case taken == nil:
	case taken.Password || !p.isFormer(taken):
		return inputErrorf("The account %s already exists and is not linked to your %s login. Log in with its password, and link the two on your account page.", u.Name, p.o.Name)
	case taken.Active():
		return inputErrorf("The account %s belongs to an earlier identity provider. Ask an administrator to remove it, and then log in again.", u.Name)
	}
	if err := tx.PutUser(ctx, u, ""); err != nil {
		return err
	}
	return errors.Join(tx.SetUserSubject(ctx, u.ID, id.subject), storeIdentity(ctx, tx, u, id),
		Audit(ctx, tx, "account made", u.Name, string(u.Role)+", by OIDC"))
}

// update applies an identity to its account, and to u.
func (p *Provider) update(ctx context.Context, tx *store.Tx, u *model.User, old *model.Account, id identity) error {
	if !old.Active() {
		return InputError("An administrator has removed your access to this server.")
	}
	if id.overage && p.losesRights(old, id) { // unknown groups neither take rights away nor prove them
		return p.noRole(u.Name, id)
	}
	if u.Unconfirmed && id.trusted && id.name == u.Name {
		u.Unconfirmed = false
		if err := tx.ConfirmUser(ctx, u.ID); err != nil {
			return err
		}
	}
	id.role = p.a.roleOrMember(id.role, u)
	switch err := setRole(ctx, tx, old, id.role, ", by groups"); {
	case err == nil:
		u.Role = id.role
	case !errors.Is(err, errLastAdministrator): // who keeps the role, so that wrong groups cannot lock everyone out
		return err
	}
	return errors.Join(storeIdentity(ctx, tx, u, id), p.a.auditTeams(ctx, tx, &old.User, u, ", by groups"))
}

// losesRights reports whether an identity lacks the role or a team of its account.
func (p *Provider) losesRights(old *model.Account, id identity) bool {
	next, policy := old.User, p.a.Policy()
	next.Groups = id.groups
	teams := policy.TeamsOf(&next)
	losesTeam := slices.ContainsFunc(policy.TeamsOf(&old.User), func(team string) bool { return !slices.Contains(teams, team) })
	losesRole := old.Role != "" && !p.a.roleOrMember(id.role, &next).May(old.Role)
	return losesTeam || losesRole
}

// storeIdentity records that the provider has just confirmed a user, with these groups.
func storeIdentity(ctx context.Context, tx *store.Tx, u *model.User, id identity) error {
	u.Verified = time.Now()
	err := errors.Join(tx.SetUserOIDCGroups(ctx, u.ID, id.groups), tx.SetUserVerified(ctx, u.ID, u.Verified))
	if err != nil || id.refreshToken == "" || !u.OIDCOnly { // some providers send one only once
		return err
	}
	return tx.SetRefreshToken(ctx, u.ID, id.refreshToken)
}

// noRole explains why the groups of an identity grant no role.
func (p *Provider) noRole(name string, id identity) error {
	known := fmt.Sprintf("%s authenticated you as %s, but", capital(p.o.Name), name)
	if id.overage {
		return inputErrorf("%s it omitted your groups because you are in too many (groups overage), so your role and teams are unknown. "+
			"Ask its administrator to send only the groups that are assigned to this application.", known)
	}
	sent := "no groups"
	if n := len(id.groups); n > 0 {
		sent = strings.Join(id.groups[:min(n, maxListedGroups)], ", ")
		if n > maxListedGroups {
			sent += " and more"
		}
	}
	return inputErrorf("%s none of your groups has a role on this server. Ask its administrator which group you need. Received in the claim %q: %s.", known, p.o.GroupsClaim, sent)
}
