package ui

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/relay"
)

// callersPage lists the enrolled hosts.
type callersPage struct {
	form
	Hosts          []callerLine
	Left           []model.EnrolledHost // those that have left and may return
	LeftList       *List
	Links          []model.Enrollment
	Projects       []string
	HasAdmit       bool
	Connected      int
	Enrolled       int
	List, LinkList *List
	Until          time.Time // how long the command is valid
}

type callerLine struct {
	*model.EnrolledHost
	Since time.Time // connected since; zero if it is offline
}

func (p *adminPages) callers(w http.ResponseWriter, r *http.Request) error {
	return p.showCallers(w, r, http.StatusOK, &callersPage{form: form{Done: doneIn(r)}})
}

func (p *adminPages) showCallers(w http.ResponseWriter, r *http.Request, status int, page *callersPage) error {
	list, err := p.Relay.Hosts.DB.EnrolledSummaries(r.Context())
	if err == nil {
		page.Links, err = p.Access.DB.Enrollments(r.Context(), time.Now())
	}
	if err == nil && model.PermissionsFrom(r.Context()).SeesAll() {
		page.Left, err = p.Access.DB.ReturnableHosts(r.Context())
	}
	if err != nil {
		return err
	}
	page.Projects = p.Access.ReportProjects(r.Context())
	page.HasAdmit = p.Relay.Hosts.Admitter != nil
	for _, h := range list {
		since := p.Relay.Connected(h.Agent)
		if !since.IsZero() {
			page.Connected++
		}
		page.Hosts = append(page.Hosts, callerLine{h, since})
	}
	page.paginate(r)
	for i, line := range page.Hosts {
		whole, err := p.Relay.Hosts.Named(r.Context(), line.Name)
		if err != nil {
			return err
		}
		page.Hosts[i].EnrolledHost = cmp.Or(whole, line.EnrolledHost) // it may just have been removed
	}
	return p.show(w, r, status, "callers", adminPage("Enrolled hosts", page), page.List, page.LeftList, page.LinkList)
}

// paginate reduces the lists to their pages.
func (page *callersPage) paginate(r *http.Request) {
	page.Enrolled, page.List = len(page.Hosts), listOn(r, "/access/callers", "", "Filter hosts", "")
	if status := page.List.choose("status", "Status", "", "Any status", "connected", "Connected", "disconnected", "Disconnected"); status != "" {
		page.Hosts = slices.DeleteFunc(page.Hosts, func(h callerLine) bool { return h.Since.IsZero() == (status == "connected") })
	}
	page.Hosts = pageOf(page.List, page.Hosts,
		func(h callerLine) string {
			return strings.Join(slices.Concat([]string{h.Name, h.Project, h.Address, h.System, h.Release}, h.Groups, h.Jobs), " ")
		},
		byText("name", func(h callerLine) string { return h.Name }),
		byNumber("status", func(h callerLine) int64 { return h.Since.Unix() }),
		byText("project", func(h callerLine) string { return h.Project }),
		byText("agent", func(h callerLine) string { return h.Release }))

	page.LeftList = listOn(r, "/access/callers", "left_", "Filter departed hosts", "left")
	page.Left = pageOf(page.LeftList, page.Left,
		func(h model.EnrolledHost) string {
			return strings.Join(append([]string{h.Name, h.Project}, h.Groups...), " ")
		},
		byNumber("-left", func(h model.EnrolledHost) int64 { return h.Seen.UnixMilli() }))

	page.LinkList = listOn(r, "/access/callers", "link_", "Filter links", "links")
	page.Links = pageOf(page.LinkList, page.Links,
		func(e model.Enrollment) string {
			return strings.Join(slices.Concat([]string{e.Who, e.Project}, e.Groups, e.Jobs, e.Options()), " ")
		},
		byNumber("-created", func(e model.Enrollment) int64 { return e.Created.UnixMilli() }),
		byNumber("expires", func(e model.Enrollment) int64 { return e.Expires.Unix() }))
}

const errNotWhole = auth.InputError("The numbers of hosts and days must be whole numbers.")

// enroll creates the command that installs the agent on hosts.
func (p *adminPages) enroll(w http.ResponseWriter, r *http.Request) error {
	field := r.PostForm.Get
	hosts, hostsErr := strconv.Atoi(field("hosts"))
	days, daysErr := strconv.ParseInt(field("days"), 10, 32)
	ephemeral, ephemeralErr := time.ParseDuration(cmp.Or(strings.TrimSpace(field("ephemeral")), "0"))
	variables, err := variablesIn(field("variables"))
	switch {
	case ephemeralErr != nil:
		return model.AtField("ephemeral", auth.InputError("The time after which absent hosts are removed must be a duration, such as 30m."))
	case err != nil:
		return err
	case hostsErr != nil:
		return model.AtField("hosts", errNotWhole)
	case daysErr != nil:
		return model.AtField("days", errNotWhole)
	}
	e := &model.Enrollment{
		Hosts: hosts, Project: field("project"), Expires: time.Now().AddDate(0, 0, int(days)), Ephemeral: ephemeral,
		Groups: groupList(field("groups")), Variables: variables, Jobs: commaList(field("jobs")),
		Names: commaList(field("names")), Replaces: strings.TrimSpace(field("replace")), Proof: field("proof") != "",
	}
	command, err := p.Relay.Enroll(r.Context(), e)
	if err != nil {
		return err
	}
	return p.showCallers(w, r, http.StatusCreated, &callersPage{form: form{Secret: command}, Until: e.Expires})
}

// commaList splits a field at commas only, since the name of a job may have spaces.
func commaList(text string) (list []string) {
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			list = append(list, item)
		}
	}
	return list
}

func (p *adminPages) admitCaller(w http.ResponseWriter, r *http.Request) error {
	if !r.PostForm.Has("jobs") {
		return model.UserError("The form lacks the field jobs. Nothing was changed.")
	}
	switch err := p.Relay.Hosts.Admit(r.Context(), []string{r.PathValue("host")}, relay.SetJobs(commaList(r.PostForm.Get("jobs")))); {
	case errors.Is(err, relay.ErrNoHost):
		return model.NotFoundError(relay.ErrNoHost)
	case err != nil:
		return model.AtField("jobs", err)
	}
	return back(w, r, "/access/callers", "admitted")
}

func (p *adminPages) revokeEnrollment(w http.ResponseWriter, r *http.Request) error {
	if err := p.Relay.Hosts.Revoke(r.Context(), pathID(r, "id")); err != nil {
		return notFoundIfInvalid(err)
	}
	return back(w, r, "/access/callers", "enrollment")
}

func (p *adminPages) assignCaller(w http.ResponseWriter, r *http.Request) error {
	if !r.PostForm.Has("project") {
		return model.UserError("The form lacks the field project. Nothing was changed.")
	}
	err := p.Relay.Hosts.Assign(r.Context(), r.PathValue("host"), r.PostForm.Get("project"))
	if errors.Is(err, relay.ErrNoHost) {
		return model.NotFoundError(err.Error())
	} else if err != nil {
		return model.AtField("project", err)
	}
	return back(w, r, "/access/callers", "assigned")
}

func (p *adminPages) removeCaller(w http.ResponseWriter, r *http.Request) error {
	if err := p.Relay.Remove(r.Context(), p.Access, r.PathValue("host")); err != nil {
		return err
	}
	return back(w, r, "/access/callers", "host")
}
