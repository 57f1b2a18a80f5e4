package model

import "time"

// AuditEntry is an entry of the audit log.
type AuditEntry struct {
	ID      int64
	At      time.Time
	Who     string // "" for an anonymous request
	Token   string // its name, if one was used
	Address string
	Action  string
	Target  string
	Detail  string
}

// Actions of the audit log that are also looked up.
const (
	ActionLogin   = "login"
	ActionEnroll  = "hosts may be enrolled"
	ActionRequest = "run asked for"
)

// AuditQuery filters the audit log. Zero fields do not filter.
type AuditQuery struct {
	Who    string
	Action string
	Text   string // in target, detail or address
	Since  time.Time
	Until  time.Time
	Before int64 // entries older than the one with this ID
	Most   int
}

// KeyUse is the use of a controller's key by one user on one machine.
type KeyUse struct {
	Fingerprint string
	Who         string // the user who ran the playbooks
	Machine     string
	From        string // who sent the records; "" for runs on the server's machine
	Last        time.Time
}
