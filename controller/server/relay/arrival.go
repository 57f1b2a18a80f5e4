package relay

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/wire/outbound"
)

// refusal ends an enrollment with a reason that the host may see.
type refusal outbound.Welcome

func (r refusal) Error() string { return r.Refused }

func refuse(format string, args ...any) error { return refusal{Refused: fmt.Sprintf(format, args...)} }

// postpone is refuse for a cause that may go away.
func postpone(why string) error {
	return refusal{Refused: why + " (the agent will retry)", Temporary: true}
}

// checkWithin bounds the slow checks of an enrollment, so that the agent still gets the answer.
const checkWithin = outbound.AnswerWithin - 3*time.Second

// arrival is an agent that asks to enroll.
type arrival struct {
	host    model.EnrolledHost // what the agent reports, with the name that it claims
	hello   outbound.Hello
	numbers *nameNumbers

	reserved []map[string]bool // see Hosts.Reserved
	admitted *admission
	renamed  string              // see outbound.Welcome
	former   *model.EnrolledHost // set if the host returns
	repeated bool                // another connection of the agent has enrolled it
}

// enroll adds the host of an unknown agent, and returns its name. A refusal writes nothing, so
// that a host which retries does not hold up other writers.
func (h *Hosts) enroll(ctx context.Context, a *arrival) (name string, _ error) {
	link, former, err := a.link(ctx, h.DB.Reader)
	if err == nil && link != nil { // a host that returns after leaving has none
		err = cmp.Or(h.awaitCreator(ctx, link), h.awaitRestore(ctx, link))
	}
	if err == nil && former == nil && !link.ByRuns() {
		err = h.prepare(ctx, a, link)
	}
	if _, refused := errors.AsType[refusal](err); refused {
		// An earlier connection of the agent may just have used up the link, or taken the name.
		if known, lookupErr := h.DB.EnrolledHost(ctx, a.host.Agent); known != nil {
			a.repeated = true
			return known.Name, nil
		} else if lookupErr != nil {
			return "", lookupErr
		}
	}
	if err != nil {
		return "", err
	}
	err = h.writeForAgent(ctx, func(ctx context.Context, tx *store.Tx) (err error) {
		name, err = a.store(ctx, tx)
		return err
	})
	return name, err
}

// link returns the agent's link and, if the agent has used it before and has expired, its host of then.
// A host that has left needs no link, and gets only the second result.
func (a *arrival) link(ctx context.Context, db store.Reader) (*model.Enrollment, *model.EnrolledHost, error) {
	if former, err := db.ReturningHost(ctx, a.host.Agent); former != nil || err != nil {
		return nil, former, err
	}
	link, err := db.ValidEnrollment(ctx, digest(a.hello.Token), a.host.Agent, a.host.Seen)
	if link == nil {
		return nil, nil, cmp.Or(err, a.refuseToken(ctx, db))
	}
	former, err := db.ExpiredHostOf(ctx, a.host.Agent, link.ID)
	return link, former, err
}

// refuseToken returns the refusal of an agent whose token does not admit it.
func (a *arrival) refuseToken(ctx context.Context, db store.Reader) error {
	why := "this host is not enrolled, and its token is used up, expired or revoked"
	forOthers, err := db.ValidEnrollment(ctx, digest(a.hello.Token), nil, a.host.Seen)
	if forOthers != nil {
		why = "this host is not enrolled: it was removed or replaced after its token was created; create another one with volant agent enroll"
	}
	return cmp.Or[error](err, refusal{Gone: true, Refused: why})
}

// prepare finds out what takes too long for a transaction, and whether the host would be refused.
func (h *Hosts) prepare(ctx context.Context, a *arrival, link *model.Enrollment) (err error) {
	ctx, cancel := context.WithTimeout(ctx, checkWithin)
	defer cancel()
	switch {
	case link.Replaces != "":
		_, err = a.newHost(ctx, h.DB.Reader, link)
		return err
	case link.Proof:
		a.admitted, err = h.Admitter.ask(ctx, h.DB.Reader, a, link)
		return err
	case !allows(link, a.host.Name):
		return refuse("the enrollment link does not allow the name %s; it allows %s", a.host.Name, strings.Join(link.Names, ", "))
	}
	groups, err := h.groups.get(ctx, h.DB.Reader, link.ID)
	if err != nil {
		return err
	}
	a.reserved = append(a.reserved, groups)
	for _, project := range h.projectsThatSee(link) {
		names, err := h.Reserved(ctx, project)
		if err != nil {
			h.Log.Warn("A host cannot enroll until the host names of a project are known", "project", project, "error", err)
			return postpone("the server could not check the name of this host against its inventories; see the server log")
		}
		a.reserved = append(a.reserved, names)
	}
	if link.Restricted() { // any other link has a number for each host
		_, err = a.unusedName(ctx, h.DB.Reader, link)
	}
	return err
}

// projectsThatSee returns the projects that have the hosts of a link in volant.enrolled.
func (h *Hosts) projectsThatSee(link *model.Enrollment) (names []string) {
	if h.Projects == nil {
		return nil
	}
	set := h.Projects.Settings.Current()
	for project := range set.Projects {
		if sees(set, project, link.Project) {
			names = append(names, project)
		}
	}
	return names
}

// store decides again, now that nobody else can write, and adds the host.
func (a *arrival) store(ctx context.Context, tx *store.Tx) (string, error) {
	if known, err := tx.EnrolledHost(ctx, a.host.Agent); err != nil {
		return "", err
	} else if known != nil { // by another connection
		a.repeated = true
		return known.Name, nil
	}
	link, former, err := a.link(ctx, tx.Reader)
	if err != nil {
		return "", err
	}
	if former != nil {
		a.former = former
		host := a.host
		host.Name, host.Link, host.Groups, host.Project, host.Jobs, host.Ephemeral = former.Name, former.Link, former.Groups, former.Project, former.Jobs, former.Ephemeral
		return host.Name, tx.AddEnrolledHost(ctx, host)
	}
	host, err := a.newHost(ctx, tx.Reader, link)
	if err == nil && link.Replaces != "" {
		err = tx.RetireHost(ctx, host.Name, host.Seen)
	}
	if err == nil && link.Proof {
		err = tx.BindIdentity(ctx, a.admitted.Identity, host.Agent)
	}
	if err != nil {
		return "", err
	}
	a.renamed = a.whyRenamed(link, host.Name)
	err = errors.Join(tx.UseEnrollment(ctx, link.ID), tx.AddEnrolledHost(ctx, host))
	if err == nil && link.Replaces != "" && len(host.Variables) > 0 {
		err = tx.SetEnrolledHostVariables(ctx, host)
	}
	return host.Name, err
}

// whyRenamed says why a new host has a name other than its own, unless its link has chosen that.
func (a *arrival) whyRenamed(link *model.Enrollment, name string) string {
	switch {
	case name == a.hello.Name || link.Replaces != "" || link.Proof:
		return ""
	case name == a.host.Name:
		return "Its own name cannot be used in an inventory."
	case a.isReserved(a.host.Name):
		return "The name " + a.host.Name + " is a group, has host_vars or group_vars, or is in another inventory. " +
			"To give it to this host, remove the host and use volant agent enroll --replace " + a.host.Name + "."
	}
	return "Another host or a group has or had the name " + a.host.Name + ". A rebuilt host keeps its name with volant agent enroll --replace."
}

func (a *arrival) isReserved(name string) bool {
	return slices.ContainsFunc(a.reserved, func(names map[string]bool) bool { return names[strings.ToLower(name)] })
}

// newHost returns the host that a link makes of the agent.
func (a *arrival) newHost(ctx context.Context, db store.Reader, link *model.Enrollment) (host model.EnrolledHost, err error) {
	host = a.host
	host.Link, host.Groups, host.Project, host.Jobs, host.Ephemeral = link.ID, link.Groups, link.Project, link.Jobs, link.Ephemeral
	host.Variables = link.Variables
	switch {
	case link.ByRuns(): // its hosts are not in volant.enrolled, so their names select no variables
		host.Name, err = a.freeName(ctx, db)
	case link.Replaces != "":
		err = replace(ctx, db, &host, link.Replaces)
	case link.Proof && a.admitted != nil:
		host.Name, host.Groups = a.admitted.Name, sorted(slices.Concat(link.Groups, a.admitted.Groups))
		err = a.admitted.check(ctx, db, host.Agent, link)
	case !link.Proof && a.reserved != nil:
		host.Name, err = a.unusedName(ctx, db, link)
	default: // it was about to get its former name
		err = postpone("the former name of this host has just been given to another")
	}
	return host, err
}

// replace gives a host a name. What its link does not specify comes from the host that has or had the name.
func replace(ctx context.Context, db store.Reader, host *model.EnrolledHost, name string) error {
	if holder, err := db.EnrolledNameLike(ctx, name); err != nil || holder != "" && holder != name {
		return cmp.Or(err, refuse("the name %s differs only in case from that of the host %s", name, holder))
	}
	host.Name = name
	old, err := db.LastHostNamed(ctx, name)
	if old == nil {
		return err
	}
	if len(host.Groups) == 0 {
		host.Groups = old.Groups
	}
	if len(host.Jobs) == 0 {
		host.Jobs = old.Jobs
	}
	if len(host.Variables) == 0 {
		host.Variables = old.Variables
	}
	host.Project, host.Ephemeral = cmp.Or(host.Project, old.Project), cmp.Or(host.Ephemeral, old.Ephemeral)
	return nil
}

// freeName returns the claimed name or a numbered variant that is not reserved, and that no other
// host or group has. The name of a removed host is free.
func (a *arrival) freeName(ctx context.Context, db store.Reader) (string, error) {
	numbered := func(n int) string {
		if n == 1 {
			return a.host.Name
		}
		return fmt.Sprintf("%s-%d", a.host.Name, n)
	}
	n, err := a.numbers.next(a.host.Name, func(n int) (bool, error) {
		if a.isReserved(numbered(n)) {
			return true, nil
		}
		return db.HostNameTaken(ctx, numbered(n))
	})
	return numbered(n), err
}

// unusedName returns the claimed name or a variant of it that is not reserved, because playbooks
// would give the host the secrets of that name. A link with options also must allow the name, and
// nothing else may ever have had it, whatever the case.
func (a *arrival) unusedName(ctx context.Context, db store.Reader, link *model.Enrollment) (string, error) {
	if !link.Restricted() {
		return a.freeName(ctx, db)
	}
	for _, name := range a.variants() {
		if !allows(link, name) || a.isReserved(name) {
			continue
		}
		if used, err := db.HostNameUsed(ctx, strings.ToLower(name)); !used {
			return name, err
		}
	}
	return "", refuse("the name %s has variables, an inventory entry, a group or a history, and the enrollment link allows no free variant of it; to give a host this name, use volant agent enroll --replace", a.host.Name)
}

// variants are the claimed name, and that name with a suffix before its domain or at its end.
// After a few numbers the suffix comes from the agent's key: thousands of hosts may claim one name.
func (a *arrival) variants() []string {
	name, sum := a.host.Name, sha256.Sum256(a.host.Agent)
	list := []string{name}
	for _, suffix := range []string{"-2", "-3", "-4", "-5", fmt.Sprintf("-%x", sum[:4])} {
		if label, domain, ok := strings.Cut(name, "."); ok {
			list = append(list, label+suffix+"."+domain)
		}
		list = append(list, name+suffix)
	}
	return list
}
