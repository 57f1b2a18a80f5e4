package model

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"maps"
	"slices"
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

	Variables HostVariables // that its hosts get

	Jobs  []string // that may converge on its hosts, as PROJECT/JOB, in that order
	Names []string // patterns of the names that it allows, with * and ?; none allows any
	// Replaces is the one name that it gives, even if that has variables, a history or a host.
	Replaces  string
	Ephemeral time.Duration // after which its hosts are removed if they stay away; 0 for never
	Proof     bool          // the admit command decides about each host
}

// ByRuns reports whether this is the server's own link; see EnrolledByRuns.
func (e *Enrollment) ByRuns() bool { return e.Who == EnrolledByRuns }

// Restricted reports whether the link has an option that limits what it gives to its hosts.
func (e *Enrollment) Restricted() bool {
	return len(e.Jobs) > 0 || len(e.Names) > 0 || e.Replaces != "" || e.Ephemeral > 0 || e.Proof
}

// Options describes how the link names, admits and removes its hosts, and names their variables.
func (e *Enrollment) Options() (out []string) {
	for _, pattern := range e.Names {
		out = append(out, "name "+pattern)
	}
	if e.Replaces != "" {
		out = append(out, "replaces "+e.Replaces)
	}
	if e.Ephemeral > 0 {
		out = append(out, "ephemeral "+e.Ephemeral.String())
	}
	if e.Proof {
		out = append(out, "requires a proof")
	}
	for _, name := range e.Variables.Names() {
		out = append(out, "variable "+name)
	}
	return out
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

	Variables HostVariables // of its link, until an administrator sets them

	Jobs     []string  // that may converge on it, as PROJECT/JOB, in that order
	Enrolled time.Time // when its agent got the name

	Link      int64         // the ID of its Enrollment
	Ephemeral time.Duration // see Enrollment
	Remaining time.Duration // until an ephemeral host expires, unless it is seen
}

// HostVariables are the inventory variables of an enrolled host, with the types of JSON.
type HostVariables map[string]any

// UnmarshalJSON keeps numbers as they are written. An empty object leaves v as it is.
func (v *HostVariables) UnmarshalJSON(text []byte) error {
	if string(text) == "{}" {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode((*map[string]any)(v))
}

// Names returns the sorted names.
func (v HostVariables) Names() []string { return slices.Sorted(maps.Keys(v)) }
