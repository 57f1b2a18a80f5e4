package api

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/work/notify"
)

// Pause says whether all runs, or a schedule, are paused.
type Pause struct {
	Paused   bool      `json:"paused"`
	PausedBy string    `json:"paused_by,omitempty"`
	PausedAt time.Time `json:"paused_at,omitzero"`
	Reason   string    `json:"reason,omitempty"`
}

// Server is one of the servers that share the database.
type Server struct {
	ID         string    `json:"id"`
	Name       string    `json:"name"`
	Status     string    `json:"status" enum:"up,draining,drained,down,evicted"`
	Version    string    `json:"version"`
	SealKeyID  string    `json:"seal_key_id,omitempty" doc:"Equal on servers that have the same encryption key"`
	Runs       int       `json:"run_count"`
	MaxRuns    int       `json:"max_runs"`
	Hosts      int       `json:"host_count" doc:"The estimated number of hosts in its runs"`
	StartedAt  time.Time `json:"started_at"`
	LastSeenAt time.Time `json:"last_seen_at"`
	Current    bool      `json:"current" doc:"Whether this server sent the response"`
}

// Configuration is the state of server.yml on the server that responds.
type Configuration struct {
	Error   string       `json:"reload_error,omitempty" doc:"Why the file was rejected; the last valid settings stay in effect"`
	Restart List[string] `json:"restart_required" doc:"Changed keys that need a restart"`
	Warning string       `json:"isolation_warning,omitempty" doc:"Which projects are not isolated"`
}

// Notification is a message on its way to one target.
type Notification struct {
	ID            int64          `json:"id"`
	Target        string         `json:"target"`
	Channel       string         `json:"channel" doc:"mail or webhook"`
	Status        DeliveryStatus `json:"status"`
	CreatedAt     time.Time      `json:"created_at"`
	NextAttemptAt time.Time      `json:"next_attempt_at,omitzero"`
	Title         string         `json:"title"`
	Text          string         `json:"text,omitempty"`
	Project       string         `json:"project,omitempty"`
	Job           string         `json:"job,omitempty"`
	Run           string         `json:"run_id,omitempty"`
	Attempts      List[Attempt]  `json:"attempts"`
}

// Attempt is an attempt to send a notification.
type Attempt struct {
	At    time.Time `json:"attempted_at"`
	Error string    `json:"error,omitempty"`
}

// Target is a target of notifications in server.yml.
type Target struct {
	Name string `json:"name"`
}

func pauseOf(p *model.Pause) Pause {
	if p == nil {
		return Pause{}
	}
	return Pause{true, p.Who, p.Since, p.Reason}
}

func (v *v2) operations() {
	respond(v, op("GET /pause", "get-pause", "Get the pause status"), func(ctx context.Context, _ *struct{}) (Pause, error) {
		p, err := v.Services.DB.Pause(ctx)
		return pauseOf(p), err
	})
	act(v, op("PUT /pause", "pause", "Pause all runs that have not started; a reason is required"), func(ctx context.Context, in *struct{ Body Reason }) error {
		return v.Services.Requests.SetPause(ctx, true, in.Body.Reason)
	})
	act(v, op("DELETE /pause", "resume", "Resume runs"), func(ctx context.Context, _ *struct{}) error { return v.Services.Requests.SetPause(ctx, false, "") })
	respond(v, op("GET /configuration", "get-configuration", "Get the reload status of server.yml"), func(context.Context, *struct{}) (Configuration, error) {
		s := v.Reload()
		return Configuration{s.Error, strings.Fields(strings.ReplaceAll(s.Restart, ",", " ")), v.Services.Projects.Trust()}, nil
	})
	v.servers()
	v.notifications()
}

func (v *v2) serverOf(s model.Server) Server {
	return Server{s.ID, s.Name, s.State, s.Release, s.KeyID, s.Runs, s.Slots, s.Hosts, s.Started, s.Seen, s.ID == v.Services.Cluster.ID}
}

func (v *v2) servers() {
	collection[Server, string]{"server", func(s Server) string { return s.ID }, func(ctx context.Context) ([]Server, error) {
		list, err := v.Services.DB.Servers(ctx)
		return each(list, v.serverOf), err
	}}.register(v, "/servers", "server")
	for action, summary := range map[string]string{"drain": "Drain a server: it finishes its runs and starts no new ones", "undrain": "Undrain a server, so that it starts runs again"} {
		respond(v, op("POST /servers/{id}/"+action, action+"-server", summary), func(ctx context.Context, in *ByID[string]) (Server, error) {
			s, err := v.Services.Requests.Drain(ctx, in.ID, action == "drain")
			if unknown, ok := errors.AsType[model.UserError](err); ok {
				err = model.NotFoundError(unknown)
			}
			return v.serverOf(s), err
		})
	}
}

func (v *v2) notifications() {
	respond(v, op("GET /notifications", "list-notifications", "List notifications, newest first"), func(ctx context.Context, in *Paging) (Page[Notification], error) {
		return pageFrom(*in, func(n Notification) int64 { return n.ID }, func(after int64, n int) ([]Notification, error) {
			list, err := v.Notifier.List(ctx, after, n)
			return each(list, notificationOf), err
		})
	})
	listByKey(v, op("GET /notification-targets", "list-notification-targets", "List the targets of notifications"), func(t Target) string { return t.Name },
		func(_ context.Context, _ *Paging) ([]Target, error) {
			return each(v.Notifier.Targets(), func(name string) Target { return Target{name} }), nil
		})
	test := op("POST /notification-targets/{id}/test", "test-notification-target", "Queue a test notification")
	create(v, http.StatusAccepted, test, func(ctx context.Context, in *ByID[string]) (Target, string, error) {
		err := v.Notifier.Test(ctx, in.ID, auth.From(ctx).Name)
		if errors.As(err, new(model.UserError)) {
			err = model.NotFoundError(err.Error())
		}
		return Target{in.ID}, "/notifications", err
	})
}

func notificationOf(d *notify.Delivery) Notification {
	n := d.Notification
	attempts := each(d.Attempts, func(a notify.Attempt) Attempt { return Attempt(a) })
	return Notification{d.ID, d.Target, d.Channel, deliveryStatuses[d.State], d.At, d.Next, n.Title, n.Text, n.Project, n.Job, n.Run, attempts}
}
