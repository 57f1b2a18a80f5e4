package api

import (
	"context"
	"strings"
	"time"

	"volant/controller/server/model"
)

// maxAlerts is how many alerts of a notification are read. One with more counts as truncated.
const maxAlerts = 1000

// foreignBody in the Metadata of an operation says that another program defines its fields.
const foreignBody = "foreignBody"

// AlertmanagerNotification is the input of send-alerts: the webhook payload of Alertmanager.
type AlertmanagerNotification struct {
	_         struct{}            `additionalProperties:"true"`
	Version   string              `json:"version" enum:"4"`
	Truncated int                 `json:"truncatedAlerts,omitempty" minimum:"0"`
	Alerts    []AlertmanagerAlert `json:"alerts"`
}

// AlertmanagerAlert is an alert in a notification.
type AlertmanagerAlert struct {
	_           struct{}          `additionalProperties:"true"`
	Status      string            `json:"status" enum:"firing,resolved"`
	Fingerprint string            `json:"fingerprint" pattern:"^[0-9A-Za-z_.-]{1,64}$"`
	StartsAt    time.Time         `json:"startsAt"`
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

// AlertResults has an entry for each alert and each job that it matches.
type AlertResults struct {
	Results List[model.AlertStatus] `json:"results"`
}

func (v *v2) alerts() {
	o := op("POST /projects/{id}/alerts", "send-alerts", "Start the jobs that match a notification of Alertmanager")
	o.Metadata = map[string]any{foreignBody: true}
	respond(v, o, func(ctx context.Context, in *IDBody[string, AlertmanagerNotification]) (AlertResults, error) {
		group, err := in.Body.group()
		if err != nil {
			return AlertResults{}, err
		}
		statuses, err := v.Services.Alerts.SubmitAlerts(ctx, in.ID, group)
		for _, s := range statuses {
			v.CountAlerts(string(s.Result), 1)
		}
		return AlertResults{statuses}, err
	})
}

func (n AlertmanagerNotification) group() (model.AlertGroup, error) {
	g := model.AlertGroup{Truncated: n.Truncated > 0 || len(n.Alerts) > maxAlerts}
	for _, in := range n.Alerts[:min(len(n.Alerts), maxAlerts)] {
		a := model.Alert{Fingerprint: in.Fingerprint, StartsAt: in.StartsAt.UTC(), Labels: withoutReserved(in.Labels), Annotations: withoutReserved(in.Annotations)}
		if _, err := a.StartsAt.MarshalText(); err != nil {
			return g, model.UserError("The start of an alert is out of range.")
		}
		if in.Status == "resolved" {
			g.Resolved = append(g.Resolved, a)
		} else {
			g.Firing = append(g.Firing, a)
		}
	}
	return g, nil
}

// withoutReserved drops the names that Prometheus reserves. Ansible reads some as types, such as __ansible_vault.
func withoutReserved(texts map[string]string) map[string]string {
	out := map[string]string{}
	for name, text := range texts {
		if !strings.HasPrefix(name, "__") {
			out[name] = text
		}
	}
	return out
}
