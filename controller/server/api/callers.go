package api

import (
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/relay"
)

// caller is an enrolled host, whose agent connects to the server.
type caller struct {
	Name      string    `json:"name"`
	Groups    []string  `json:"groups"`
	Project   string    `json:"project,omitempty"`
	Connected time.Time `json:"connected,omitzero" doc:"When the agent connected; absent if it is disconnected"`
	Seen      time.Time `json:"last_seen"`
	Address   string    `json:"address"`
	System    string    `json:"system,omitempty"`
	Release   string    `json:"release" doc:"The agent version"`
	Agent     string    `json:"agent" doc:"The agent's public key, in base64"`
}

// enrolled is the command that enrolls hosts.
type enrolled struct {
	ID      int64     `json:"id" doc:"The ID of the enrollment link"`
	Command string    `json:"command" doc:"The command that installs the agent on a host"`
	Expires time.Time `json:"expires" doc:"No later than the expiry of the token that created the link"`
}

func (a *API) callers() {
	if a.Relay == nil {
		return
	}
	respond(a, operation("list-callers", "/access/callers", "List enrolled hosts, whose outbound agents connect to the server"),
		func(ctx context.Context, _ *struct{}) ([]caller, error) {
			list, err := a.Relay.Hosts.List(ctx)
			return each(list, func(h model.EnrolledHost) caller {
				return caller{h.Name, h.Groups, h.Project, a.Relay.Connected(h.Agent), h.Seen, h.Address, h.System, h.Release, base64.StdEncoding.EncodeToString(h.Agent)}
			}), err
		})
	respond(a, change(http.MethodPost, "enrol-hosts", "/access/callers", "Create an enrollment link and its installation command", http.StatusCreated), func(ctx context.Context, in *struct {
		Body struct {
			Hosts   int      `json:"hosts" minimum:"1" maximum:"100000" doc:"The maximum number of hosts that can use the link"`
			Days    int      `json:"days" minimum:"1" maximum:"399" doc:"How long the link is valid"`
			Groups  []string `json:"groups,omitempty" maxItems:"50" doc:"Inventory groups that the hosts join"`
			Project string   `json:"project,omitempty" doc:"The project that the hosts belong to"`
		}
	},
	) (enrolled, error) {
		e := &model.Enrollment{Hosts: in.Body.Hosts, Groups: in.Body.Groups, Project: in.Body.Project, Expires: time.Now().AddDate(0, 0, in.Body.Days)}
		command, err := a.Relay.Enroll(ctx, e)
		return enrolled{e.ID, command, e.Expires}, enrollmentError(err)
	})
	act(a, change(http.MethodPut, "assign-host", "/access/callers/{host}/project", "Assign an enrolled host to a project", http.StatusNoContent), func(ctx context.Context, in *struct {
		Host string `path:"host"`
		Body struct {
			Project string `json:"project" doc:"Empty for none"`
		}
	},
	) error {
		return enrollmentError(a.Relay.Hosts.Assign(ctx, in.Host, in.Body.Project))
	})
	a.enrollments()
}

// enrollment is an enrollment link, without its secret.
type enrollment struct {
	ID      int64     `json:"id"`
	Hosts   int       `json:"hosts" doc:"How many hosts may still use it"`
	Groups  []string  `json:"groups"`
	Project string    `json:"project,omitempty"`
	Who     string    `json:"created_by"`
	Token   string    `json:"token,omitempty" doc:"The name of the token that created it"`
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires"`
}

func (a *API) enrollments() {
	respond(a, operation("list-enrollments", "/access/enrollments", "List valid enrollment links"),
		func(ctx context.Context, _ *struct{}) ([]enrollment, error) {
			list, err := a.Access.DB.Enrollments(ctx, time.Now())
			return each(list, func(e model.Enrollment) enrollment {
				return enrollment{e.ID, e.Hosts, e.Groups, e.Project, e.Who, e.Token, e.Created, e.Expires}
			}), err
		})
	act(a, change(http.MethodDelete, "revoke-enrollment", "/access/enrollments/{id}", "Revoke an enrollment link; hosts that have used it stay enrolled", http.StatusNoContent), func(ctx context.Context, in *struct {
		ID int64 `path:"id"`
	},
	) error {
		return enrollmentError(a.Relay.Hosts.Revoke(ctx, in.ID))
	})
}

// enrollmentError is the response for an error of the relay, which may be nil.
func enrollmentError(err error) error {
	switch {
	case errors.Is(err, relay.ErrNoHost), errors.Is(err, relay.ErrNoEnrollment):
		return huma.Error404NotFound(err.Error())
	case errors.As(err, new(auth.InputError)):
		return huma.Error422UnprocessableEntity(err.Error())
	}
	return err
}
