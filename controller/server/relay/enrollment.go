package relay

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/lazyregexp"
)

// Limits of an enrollment.
const (
	MostHosts   = 100_000
	LongestTime = 400 * 24 * time.Hour
	mostGroups  = 50
	mostNames   = 50
)

var (
	groupForm   = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]{0,99}$`)
	patternForm = lazyregexp.New(`^[A-Za-z0-9._*?-]{1,200}$`)
)

// allows reports whether a name matches the patterns of a link.
func allows(link *model.Enrollment, name string) bool {
	return len(link.Names) == 0 || slices.ContainsFunc(link.Names, func(pattern string) bool {
		matches, _ := path.Match(pattern, name) // a malformed pattern matches nothing
		return matches
	})
}

func checkEnrollment(e *model.Enrollment) error {
	switch {
	case e.Hosts < 1 || e.Hosts > MostHosts:
		return model.AtField("hosts", invalid("the number of hosts must be between 1 and %d, not %d", MostHosts, e.Hosts))
	case !e.Expires.After(e.Created) || e.Expires.After(e.Created.Add(LongestTime)):
		return model.AtField("days", invalid("an enrollment link must expire within 400 days"))
	case e.Ephemeral != 0 && (e.Ephemeral < shortestEphemeral || e.Ephemeral > longestEphemeral):
		return model.AtField("ephemeral", invalid("ephemeral hosts must expire after 10 seconds to 400 days, not %s", e.Ephemeral))
	case e.Replaces != "" && (e.Hosts != 1 || len(e.Names) > 0 || e.Proof):
		return model.AtField("replace", invalid("a link that replaces a host is for one host, and has neither name patterns nor a proof"))
	case e.Replaces != "" && hostName(e.Replaces) != e.Replaces:
		return model.AtField("replace", invalid("invalid host name %.220q: use letters, digits and . _ -", e.Replaces))
	case len(e.Names) > mostNames:
		return model.AtField("names", invalid("a link can have at most %d name patterns", mostNames))
	}
	for _, pattern := range e.Names {
		if !patternForm.MatchString(pattern) {
			return model.AtField("names", invalid("invalid name pattern %.220q: use letters, digits and . _ - with the wildcards * and ?", pattern))
		}
	}
	return cmp.Or(checkGroups(e.Groups), checkVariables(e.Variables), refuseSecrets(e.Variables, nil))
}

func checkGroups(groups []string) error {
	if len(groups) > mostGroups {
		return model.AtField("groups", invalid("a host can join at most %d groups", mostGroups))
	}
	for _, g := range groups {
		if g == "all" || g == "ungrouped" {
			return model.AtField("groups", invalid("invalid group name %q: the inventory decides which hosts are in all and ungrouped", g))
		}
		if !groupForm.MatchString(g) {
			return model.AtField("groups", invalid("invalid group name %.120q: use letters, digits and _, and do not start with a digit", g))
		}
	}
	return nil
}

// Enroll stores an enrollment link, completes e, and returns the link's secret. If ctx has a
// user, the link is that user's. A link that an API token creates does not outlast the token.
func (h *Hosts) Enroll(ctx context.Context, e *model.Enrollment) (secret string, err error) {
	e.Created, secret = h.Now(), rand.Text()
	if err := cmp.Or(checkEnrollment(e), h.checkProject(e.Project)); err != nil {
		return "", err
	}
	if err := h.completeLink(ctx, e); err != nil {
		return "", err
	}
	return secret, h.DB.Update(ctx, func(tx *store.Tx) error {
		u := auth.From(ctx)
		if u == nil && e.Restricted() { // with ActionEnroll, the link would count as that of an account with this name
			local := auth.With(ctx, &model.User{Name: e.Who})
			return errors.Join(tx.AddEnrollment(ctx, digest(secret), e), auth.Audit(local, tx, "enrollment link created on the server", strings.Join(e.Groups, ", "), describe(e)))
		}
		if u == nil {
			return tx.AddEnrollment(ctx, digest(secret), e)
		}
		e.Who, e.Token = u.Name, u.Token
		tokens, err := tx.UserTokens(ctx, u.ID)
		for _, t := range tokens {
			if t.Name == u.Token && !t.Expires.IsZero() && t.Expires.Before(e.Expires) {
				e.Expires = t.Expires
			}
		}
		return errors.Join(err, tx.AddEnrollment(ctx, digest(secret), e), auth.Audit(ctx, tx, model.ActionEnroll, strings.Join(e.Groups, ", "), describe(e)))
	})
}

// completeLink checks what depends on the server's state, and gives e the full names of its jobs
// and the project of the host that it replaces.
func (h *Hosts) completeLink(ctx context.Context, e *model.Enrollment) (err error) {
	if e.Proof && len(h.Projects.Settings.Current().Relay.Admit) == 0 {
		return model.AtField("proof", invalid("A link can require a proof only if server.yml has relay.admit."))
	}
	var old *model.EnrolledHost
	if e.Replaces != "" {
		if old, err = h.DB.LastHostNamed(ctx, e.Replaces); err != nil {
			return err
		}
	}
	if old != nil {
		e.Project = cmp.Or(e.Project, old.Project)
		for _, name := range old.Jobs {
			if project, job, _ := strings.Cut(name, "/"); len(e.Jobs) == 0 && !model.PermissionsFrom(ctx).May(model.RightRun, project, job) {
				return model.AtField("replace", invalid("You may not run all jobs of the host %s.", old.Name))
			}
		}
	}
	e.Jobs, err = h.checkJobs(ctx, e.Jobs, e.Project)
	return model.AtField("jobs", err)
}

// describe returns the details of a link for the audit log.
func describe(e *model.Enrollment) string {
	parts := []string{fmt.Sprintf("%d until %s", e.Hosts, e.Expires.Format(time.DateOnly))}
	if e.Project != "" {
		parts = append(parts, "project "+e.Project)
	}
	for _, job := range e.Jobs {
		parts = append(parts, "job "+job)
	}
	return strings.Join(append(parts, e.Options()...), ", ")
}

func (h *Hosts) checkProject(project string) error {
	if project == "" {
		return nil
	}
	if _, ok := h.Projects.Settings.Current().Projects[project]; !ok {
		return model.AtField("project", auth.InputError(fmt.Sprintf("There is no project %.120q.", project)))
	}
	return nil
}

// ErrNoHost is returned for a host that is not enrolled.
const ErrNoHost = auth.InputError("There is no such enrolled host.")

// departedError is ErrNoHost for a host that has left or expired.
type departedError struct{}

func (departedError) Error() string {
	return "The host has departed. Change it after it returns, or replace it with volant agent enroll --replace."
}

func (departedError) Unwrap() error { return ErrNoHost }

// missingHost returns the error for a name that no enrolled host has.
func missingHost(ctx context.Context, db store.Reader, name string) error {
	departed, err := db.LastHostNamed(ctx, store.CleanText(name))
	if departed == nil {
		return cmp.Or[error](err, ErrNoHost)
	}
	return departedError{}
}

// Assign moves a host to a project, or to none.
func (h *Hosts) Assign(ctx context.Context, name, project string) error {
	if err := h.checkProject(project); err != nil {
		return err
	}
	defer h.Changed()
	return h.DB.UpdateEnrolled(ctx, func(tx *store.Tx) error {
		if found, err := tx.AssignEnrolledHost(ctx, name, project); !found {
			return cmp.Or[error](err, ErrNoHost)
		}
		return auth.Audit(ctx, tx, "host assigned", name, cmp.Or(project, "no project"))
	})
}

// ErrNoEnrollment is returned for a link that does not exist, is used up or was revoked.
const ErrNoEnrollment = auth.InputError("There is no such enrollment link.")

// Revoke ends an enrollment link. Hosts that have used it stay enrolled.
func (h *Hosts) Revoke(ctx context.Context, id int64) error {
	return h.DB.UpdateEnrolled(ctx, func(tx *store.Tx) error {
		e, err := tx.RevokeEnrollment(ctx, id)
		if e == nil {
			return cmp.Or[error](err, ErrNoEnrollment)
		}
		return auth.Audit(ctx, tx, "enrollment link revoked", strings.Join(e.Groups, ", "), "created by "+e.Who)
	})
}

// ValidLink reports whether the secret of a link still admits hosts.
func (h *Hosts) ValidLink(ctx context.Context, secret string) (bool, error) {
	link, err := h.DB.ValidEnrollment(ctx, digest(secret), nil, h.Now())
	return link != nil, err
}

// digest returns the stored form of a token, which is long and random.
func digest(token string) string {
	sum := sha256.Sum256([]byte("volant enrolment\x00" + token))
	return hex.EncodeToString(sum[:])
}

// Remove removes an enrolled host, or one that has left, for the user of ctx, and ends its
// connection.
func (r *Relay) Remove(ctx context.Context, audit *auth.Access, name string) error {
	key, err := r.Hosts.Remove(ctx, name)
	if err != nil || key == nil {
		return cmp.Or[error](err, model.NotFoundError(ErrNoHost))
	}
	r.Withdraw(key)
	audit.Log(ctx, "host removed", name, "the host is no longer enrolled")
	return nil
}
