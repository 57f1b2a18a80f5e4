package model

import (
	"crypto/ed25519"
	"time"
)

// Enrollment is a link that lets new hosts enroll.
type Enrollment struct {
	ID      int64
	Hosts   int      // how many may still use it
	Groups  []string // that they join
	Project string   // that they belong to, or ""
	Who     string   // who created it
	Token   string   // the name of the API token that created it, or ""
	Created time.Time
	Expires time.Time
}

// EnrolledByRuns is the Who of the server's own enrollment, for agents that runs install over
// SSH. Such hosts stay in the inventory of their run.
const EnrolledByRuns = "volant playbook"

// EnrolledHost is a host whose agent connects to the relay.
type EnrolledHost struct {
	Name    string
	Agent   ed25519.PublicKey
	Groups  []string
	Project string // "" for none
	Seen    time.Time
	Address string
	Release string
	System  string
	User    string // that the agent runs as
	ByRun   bool   // see EnrolledByRuns

	Jobs     []string  // that may converge on it, as PROJECT/JOB
	Enrolled time.Time // when its agent got the name
}
