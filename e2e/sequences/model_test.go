package sequences_test

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file is the oracle. It follows docs/reference/jobs.md and shares no code with the server.

const (
	viewer   = "viewer"
	operator = "operator"
	admin    = "administrator"

	// Requesters that are not users.
	push     = "push"
	schedule = "schedule"
)

// The stored states of a request. All others are final.
const (
	awaitingApproval = "asked"
	queued           = "waiting"
	running          = "running"
	finished         = "over"
)

var (
	jobNames = [...]string{"site", "patch"}
	allHosts = []string{"h1", "h2", "h3"}
)

// window is a daily maintenance window in hours of UTC. The zero value is always open.
type window struct{ from, to int }

func (w window) open(now time.Time) bool {
	return w == window{} || now.Hour() >= w.from && now.Hour() < w.to
}

// command is the part of a job that reaches the hosts.
type command struct {
	revision   int // a variable
	limit, tag string
}

// job is the definition of a job.
type job struct {
	command
	check, approve bool
	window         window
}

// content is one version of the project.
type content struct {
	playbook int
	jobs     [len(jobNames)]job
}

// options are what a requester chooses. They are the body of an API request.
type options struct {
	Limit   string            `json:"limit,omitempty"`
	Hosts   []string          `json:"hosts,omitzero"`
	Check   bool              `json:"check,omitempty"`
	Answers map[string]string `json:"answers,omitempty"`
	Anyway  bool              `json:"force,omitempty"`
	Reason  string            `json:"reason,omitempty"`
}

// request is what the model knows about a request that the server has accepted.
type request struct {
	id        int64
	job       int
	requester string
	options   options
	version   int // of the project when it was made
	pause     int // the pause during which it was made; 0 for none
	made      time.Time

	approver string
	canceled bool
	mayFail  bool // something that it depended on has changed, so the server may reject it
	started  bool
	state    string // as last observed
	run      string // the name of its record
	ran      string // what the hosts have written
}

func (q *request) open() bool    { return q.pending() || q.state == running }
func (q *request) pending() bool { return q.state == awaitingApproval || q.state == queued }

// model is the state that decides what may run.
type model struct {
	git      bool
	now      time.Time
	versions []content
	roles    map[string]string
	leads    []string // the group that approves
	pause    int      // identifies the current pause; 0 for none
	held     [len(jobNames)]bool
	requests []*request
}

func (m *model) version() int     { return len(m.versions) - 1 }
func (m *model) current() content { return m.versions[m.version()] }

// definitions are the job as requested and as it is now. The stricter one wins.
func (m *model) definitions(q *request) (requested, current job) {
	return m.versions[q.version].jobs[q.job], m.current().jobs[q.job]
}

func (m *model) changesHosts(q *request) bool {
	requested, _ := m.definitions(q)
	return !q.options.Check && !requested.check
}

func (m *model) mayRun(user string) bool {
	return user == push || user == schedule || m.roles[user] == operator || m.roles[user] == admin
}

func (m *model) mayApprove(user string, q *request) bool {
	return user != q.requester && slices.Contains(m.leads, user) && m.mayRun(user)
}

func (m *model) overrides(q *request) bool { return q.options.Anyway && m.roles[q.requester] == admin }

func (m *model) needsApproval(q *request) bool {
	requested, current := m.definitions(q)
	return m.changesHosts(q) && (requested.approve || current.approve)
}

// follows reports whether a request runs the project as it is at the start.
func (q *request) follows() bool { return q.requester == schedule && q.approver == "" }

func (m *model) outsideWindow(q *request) bool {
	requested, current := m.definitions(q)
	if q.follows() {
		requested = current
	}
	return m.changesHosts(q) && !m.overrides(q) && (!requested.window.open(m.now) || !current.window.open(m.now))
}

// refusal is why the server must refuse a user's new request; "" if it must accept it.
func (m *model) refusal(q *request) string {
	switch {
	case !m.mayRun(q.requester):
		return "the requester is a viewer"
	case q.options.Hosts != nil && len(q.options.Hosts) == 0:
		return "the list of hosts is empty"
	case q.options.Anyway && !m.overrides(q):
		return "only administrators override windows"
	case m.outsideWindow(q):
		return "the window is closed"
	}
	return ""
}

// lostRight is why a request has lost a right that it had; "" if it has not.
func (m *model) lostRight(q *request) string {
	switch {
	case !m.mayRun(q.requester):
		return "its requester is a viewer"
	case q.options.Anyway && !m.overrides(q):
		return "its requester is no longer an administrator"
	case q.approver != "" && !m.mayApprove(q.approver, q):
		return "its approver has lost the right to approve"
	}
	return ""
}

// obstacle is why a request has to wait; "" if it does not.
func (m *model) obstacle(q *request) string {
	switch {
	case m.pause != 0 && (!m.overrides(q) || q.pause != m.pause):
		return "runs are paused"
	case m.outsideWindow(q):
		return "the window is closed"
	case m.held[q.job] && slices.ContainsFunc(m.requests, func(o *request) bool { return o != q && o.job == q.job && o.state == running && !o.canceled }):
		return "another run of the job is in progress"
	}
	return ""
}

// forbidden is why a request must not start now; "" if it may.
func (m *model) forbidden(q *request) string {
	switch {
	case q.canceled:
		return "it was canceled"
	case m.needsApproval(q) && q.approver == "":
		return "it is not approved"
	case m.changesHosts(q) && m.current().jobs[q.job].check:
		return "the job is restricted to check mode"
	case q.requester == push && slices.ContainsFunc(m.requests, func(o *request) bool { return o.requester == push && o.job == q.job && o.id > q.id && o.started }):
		return "a later push has run"
	case m.lostRight(q) != "":
		return m.lostRight(q)
	}
	return m.obstacle(q)
}

// expired reports whether a request has awaited approval for longer than the jobs' approval_timeout.
func (m *model) expired(q *request) bool {
	return q.state == awaitingApproval && m.now.Sub(q.made) > 15*time.Hour
}

// outdated reports whether the server may reject a request as things are now.
func (m *model) outdated(q *request) bool {
	requested, current := m.definitions(q)
	switch {
	case m.lostRight(q) != "", m.changesHosts(q) && current.check:
		return true
	case m.needsApproval(q), q.requester == push:
		return q.version != m.version()
	}
	return !m.git && !q.follows() && requested.command != current.command
}

// admitted is what a request that starts now must write on the hosts.
func (m *model) admitted(q *request) string {
	c := m.versions[q.version]
	if q.follows() {
		c = m.current()
	} else if !m.git && q.approver == "" { // a directory has only its present files
		c.playbook = m.current().playbook
	}
	j := c.jobs[q.job]
	hosts := slices.DeleteFunc(slices.Clone(allHosts), func(h string) bool {
		return j.limit != "" && !strings.Contains(j.limit, h) || q.options.Limit != "" && !strings.Contains(q.options.Limit, h) ||
			q.options.Hosts != nil && !slices.Contains(q.options.Hosts, h)
	})
	return fmt.Sprintf("%s playbook=%d revision=%d check=%t tags=%s note=%s on %s", jobNames[q.job], c.playbook, j.revision,
		!m.changesHosts(q), j.tag, q.options.Answers["note"], strings.Join(hosts, ","))
}
