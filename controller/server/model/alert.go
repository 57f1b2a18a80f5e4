package model

import "time"

// Alert is an alert of Alertmanager that a run was requested for. All its text is untrusted.
type Alert struct {
	Host        string            `json:"host" doc:"The inventory name"`
	Fingerprint string            `json:"fingerprint"`
	StartsAt    time.Time         `json:"starts_at"`
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
}

// AlertGroup is one notification of Alertmanager. Its alerts have no Host yet.
type AlertGroup struct {
	Firing, Resolved []Alert
	Truncated        bool // more alerts fire than it lists
}

// AlertResult is what happened to an alert for one job. The values are stored, and appear in the API and in metrics.
type AlertResult string

// The results. After any but the first three, the next notification of the alert is considered again.
const (
	AlertRequested    AlertResult = "requested"
	AlertDuplicate    AlertResult = "duplicate" // it already has a request
	AlertResolved     AlertResult = "resolved"
	AlertUnknownHost  AlertResult = "unknown_host"
	AlertCooldown     AlertResult = "cooldown"
	AlertTooManyHosts AlertResult = "too_many_hosts"
	AlertTruncated    AlertResult = "truncated"
	AlertTooLarge     AlertResult = "too_large"
	AlertNotAdmitted  AlertResult = "not_admitted"
)

// AlertResults lists all results.
var AlertResults = []AlertResult{
	AlertRequested, AlertDuplicate, AlertResolved, AlertUnknownHost, AlertCooldown, AlertTooManyHosts, AlertTruncated, AlertTooLarge, AlertNotAdmitted,
}

// AlertStatus is what a job knows of an alert.
type AlertStatus struct {
	Project     string      `json:"-"`
	Job         string      `json:"job"`
	Fingerprint string      `json:"fingerprint"`
	StartsAt    time.Time   `json:"starts_at"`
	Host        string      `json:"host,omitempty"`
	Result      AlertResult `json:"result" enum:"requested,duplicate,resolved,unknown_host,cooldown,too_many_hosts,truncated,too_large,not_admitted"`
	Request     int64       `json:"request_id,omitempty"`
}
