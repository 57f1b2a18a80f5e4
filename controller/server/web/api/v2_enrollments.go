package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/relay"
)

// Enrollment is a link that lets hosts enroll.
type Enrollment struct {
	ID        int64        `json:"id"`
	Remaining int          `json:"remaining_hosts"`
	Groups    List[string] `json:"groups"`
	Project   string       `json:"project,omitempty" doc:"The project that its hosts belong to"`
	CreatedBy string       `json:"created_by"`
	Token     string       `json:"token,omitempty" doc:"The token that created the link; the link expires with it"`
	CreatedAt time.Time    `json:"created_at"`
	ExpiresAt time.Time    `json:"expires_at"`
	Command   string       `json:"command,omitempty" doc:"Installs the agent; only in the response that creates the link"`
	EnrollmentOptions
}

// EnrollmentOptions say which names and jobs the hosts of a link get.
type EnrollmentOptions struct {
	Jobs      List[string] `json:"jobs,omitempty" maxItems:"50" doc:"Jobs that may converge on the hosts, as PROJECT/JOB, in that order"`
	Names     List[string] `json:"names,omitempty" maxItems:"50" doc:"Patterns of the allowed host names, such as web-*"`
	Replace   string       `json:"replace,omitempty" maxLength:"200" doc:"The name that the link's one host gets, in place of any host that has it"`
	Ephemeral int          `json:"ephemeral_seconds,omitempty" minimum:"0" maximum:"34560000" doc:"Remove hosts that stay away for this long; at least 10"`
	Proof     bool         `json:"require_proof,omitempty" doc:"The admit command of the server decides about each host"`

	Variables model.HostVariables `json:"variables,omitempty" doc:"Inventory variables that the hosts get; they are never templated"`
}

// NewEnrollment is the input of create-enrollment.
type NewEnrollment struct {
	Hosts   int          `json:"max_hosts" minimum:"1" maximum:"100000"`
	Days    int          `json:"days" minimum:"1" maximum:"399" doc:"How long the link is valid"`
	Groups  List[string] `json:"groups,omitempty" maxItems:"50" doc:"Inventory groups that the hosts join"`
	Project string       `json:"project,omitempty" doc:"The project that the hosts belong to"`
	EnrollmentOptions
}

// EnrolledHost is a host whose agent connects to the server.
type EnrolledHost struct {
	Name        string       `json:"name"`
	Groups      List[string] `json:"groups"`
	Project     string       `json:"project,omitempty"`
	Connected   bool         `json:"connected"`
	ConnectedAt time.Time    `json:"connected_at,omitzero"`
	LastSeenAt  time.Time    `json:"last_seen_at,omitzero"`
	Address     string       `json:"address"`
	System      string       `json:"system,omitempty"`
	Version     string       `json:"agent_version"`
	Key         []byte       `json:"agent_key"`
	Jobs        List[string] `json:"jobs" doc:"Jobs that may converge on the host"`
	EnrolledAt  time.Time    `json:"enrolled_at"`
	Ephemeral   int          `json:"ephemeral_seconds,omitempty" doc:"The host is removed when it stays away for this long"`

	Variables model.HostVariables `json:"variables,omitempty"`
}

// HostGroups is the input of set-enrolled-host-groups.
type HostGroups struct {
	Groups List[string] `json:"groups" maxItems:"50" doc:"All groups of the host; empty for none"`
}

// HostVariables is the input of set-enrolled-host-variables.
type HostVariables struct {
	Variables model.HostVariables `json:"variables" doc:"All variables of the host; they are never templated"`
}

// HostAssignment is the input of assign-enrolled-host.
type HostAssignment struct {
	Project string `json:"project" doc:"Empty for none"`
}

// HostAdmission is the input of admit-enrolled-host.
type HostAdmission struct {
	Jobs List[string] `json:"jobs" maxItems:"50" doc:"All jobs that may converge on the host, as PROJECT/JOB; empty for none"`
}

func enrollmentOf(e model.Enrollment) Enrollment {
	options := EnrollmentOptions{e.Jobs, e.Names, e.Replaces, int(e.Ephemeral.Seconds()), e.Proof, e.Variables}
	return Enrollment{ID: e.ID, Remaining: e.Hosts, Groups: e.Groups, Project: e.Project, CreatedBy: e.Who, Token: e.Token, CreatedAt: e.Created, ExpiresAt: e.Expires, EnrollmentOptions: options}
}

func (v *v2) enrollments() {
	links := collection[Enrollment, int64]{"enrollment link", func(e Enrollment) int64 { return e.ID }, func(ctx context.Context) ([]Enrollment, error) {
		if v.Relay == nil {
			return nil, nil
		}
		list, err := v.Access.DB.Enrollments(ctx, time.Now())
		return each(list, enrollmentOf), err
	}}
	links.register(v, "/enrollments", "enrollment")
	create(v, http.StatusCreated, op("POST /enrollments", "create-enrollment", "Create an enrollment link"), func(ctx context.Context, in *struct{ Body NewEnrollment }) (out Enrollment, path string, err error) {
		if v.Relay == nil {
			return out, "", model.Conflict("Enrollment is disabled: configure relay in server.yml.")
		}
		e := &model.Enrollment{Hosts: in.Body.Hosts, Groups: in.Body.Groups, Project: in.Body.Project, Expires: time.Now().AddDate(0, 0, in.Body.Days)}
		e.Jobs, e.Names, e.Replaces, e.Proof = in.Body.Jobs, in.Body.Names, in.Body.Replace, in.Body.Proof
		e.Ephemeral = time.Duration(in.Body.Ephemeral) * time.Second
		e.Variables = in.Body.Variables
		command, err := v.Relay.Enroll(ctx, e)
		out = enrollmentOf(*e)
		out.Command = command
		return out, fmt.Sprint("/enrollments/", e.ID), err
	})
	act(v, op("DELETE /enrollments/{id}", "delete-enrollment", "Revoke an enrollment link; its hosts stay enrolled"), func(ctx context.Context, in *ByID[int64]) error {
		if _, err := links.find(ctx, in.ID); err != nil {
			return err
		}
		return v.Relay.Hosts.Revoke(ctx, in.ID)
	})
	respond(v, op("GET /enrolled-hosts", "list-enrolled-hosts", "List enrolled hosts"), v.enrolledHosts)
	respond(v, op("GET /enrolled-hosts/{id}", "get-enrolled-host", "Get one enrolled host"), func(ctx context.Context, in *ByID[string]) (EnrolledHost, error) {
		return v.enrolledHost(ctx, in.ID)
	})
	act(v, op("PUT /enrolled-hosts/{id}/project", "assign-enrolled-host", "Assign an enrolled host to a project"), func(ctx context.Context, in *IDBody[string, HostAssignment]) error {
		if _, err := v.enrolledHost(ctx, in.ID); err != nil {
			return err
		}
		return v.Relay.Hosts.Assign(ctx, in.ID, in.Body.Project)
	})
	act(v, op("PUT /enrolled-hosts/{id}/jobs", "admit-enrolled-host", "Set the jobs that may converge on an enrolled host"), func(ctx context.Context, in *IDBody[string, HostAdmission]) error {
		if _, err := v.enrolledHost(ctx, in.ID); err != nil {
			return err
		}
		return v.Relay.Hosts.Admit(ctx, []string{in.ID}, relay.SetJobs(in.Body.Jobs))
	})
	configure := func(ctx context.Context, name string, change relay.HostChange) error {
		if _, err := v.enrolledHost(ctx, name); err != nil {
			return err
		}
		return v.Relay.Hosts.Configure(ctx, []string{name}, change)
	}
	act(v, op("PUT /enrolled-hosts/{id}/groups", "set-enrolled-host-groups", "Set the groups of an enrolled host"), func(ctx context.Context, in *IDBody[string, HostGroups]) error {
		return configure(ctx, in.ID, func(h *model.EnrolledHost) error {
			h.Groups = in.Body.Groups
			return nil
		})
	})
	act(v, op("PUT /enrolled-hosts/{id}/variables", "set-enrolled-host-variables", "Set the variables of an enrolled host"), func(ctx context.Context, in *IDBody[string, HostVariables]) error {
		return configure(ctx, in.ID, func(h *model.EnrolledHost) error {
			h.Variables = in.Body.Variables
			return nil
		})
	})
	act(v, op("DELETE /enrolled-hosts/{id}", "delete-enrolled-host", "Remove an enrolled host, or one that has left, and end its connection"), func(ctx context.Context, in *ByID[string]) error {
		mayHaveLeft := v.Relay != nil && model.PermissionsFrom(ctx).SeesAll()
		if _, err := v.enrolledHost(ctx, in.ID); err != nil && !mayHaveLeft {
			return err
		}
		return v.Relay.Remove(ctx, v.Access, in.ID)
	})
}

func (v *v2) enrolledHosts(ctx context.Context, in *Paging) (Page[EnrolledHost], error) {
	return pageFrom(*in, func(h EnrolledHost) string { return h.Name }, func(after string, n int) ([]EnrolledHost, error) {
		if v.Relay == nil {
			return nil, nil
		}
		list, err := v.Relay.Hosts.After(ctx, after, n)
		return each(list, v.enrolledHostOf), err
	})
}

func (v *v2) enrolledHost(ctx context.Context, name string) (EnrolledHost, error) {
	const errMissing = model.NotFoundError("There is no such enrolled host.")
	if v.Relay == nil {
		return EnrolledHost{}, errMissing
	}
	h, err := v.Relay.Hosts.Named(ctx, name)
	if h == nil {
		return EnrolledHost{}, cmp.Or[error](err, errMissing)
	}
	return v.enrolledHostOf(*h), nil
}

func (v *v2) enrolledHostOf(h model.EnrolledHost) EnrolledHost {
	since := v.Relay.Connected(h.Agent)
	return EnrolledHost{h.Name, h.Groups, h.Project, !since.IsZero(), since, h.Seen, h.Address, h.System, h.Release, h.Agent, h.Jobs, h.Enrolled, int(h.Ephemeral.Seconds()), h.Variables}
}
