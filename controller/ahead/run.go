// Package ahead has agents answer requests before they are made. With each request that is
// due it sends those that the last run made next; an agent answers them as far as that
// changes nothing on its host. An answer counts only if the request that is made later is
// the same, and if nothing has changed a host, waited or asked a person since. So a wrong
// guess costs time and changes nothing. docs/adr/0010-reading-ahead.md has the reasons.
//
//	Run         one run; it knows whether anything acted
//	Host        the requests of one inventory host: of the last run, and of this one
//	file.go     keeps them from run to run
//
// The methods of a nil Run and of a nil Host read nothing ahead.
package ahead

import (
	"bytes"
	"crypto/ed25519"
	"hash/maphash"
	"sync"
	"sync/atomic"

	"volant/metrics"
)

// Options say where the requests of the last run are.
type Options struct {
	File    string             // where the requests of the last run are
	Key     ed25519.PrivateKey // seals the file
	Metrics *metrics.Controller
}

// Run is one run.
type Run struct {
	opt   Options
	acted atomic.Uint64 // grows whenever something may have changed what a host would answer
	jobs  atomic.Int64  // in the background, which may change hosts at any time
	used  atomic.Int64
	spare atomic.Int64 // answers that were not used
	seed  maphash.Seed

	mu       sync.Mutex // guards what follows
	hosts    map[string]*Host
	requests map[uint64][]*request // of both runs, each once
	last     *contents             // of the file
}

// request is what was asked of a host.
type request struct {
	body []byte // the encoded Task, without its ID and without a password
	// password: the task became another user with a password.
	password bool
	// acts: it is no use to send it ahead, as no agent answers it without acting, or in time.
	acts atomic.Bool
	// actedBefore is what acts was at first.
	actedBefore bool
}

// New reads the requests of the last run. A file that is missing or cannot be read is none.
func New(opt Options) *Run {
	r := &Run{opt: opt, seed: maphash.MakeSeed(), hosts: map[string]*Host{}, requests: map[uint64][]*request{}}
	r.last = load(opt.File, opt.Key)
	r.fill()
	return r
}

// Acted voids what was read ahead: something changed a host or the controller, or time went
// by, or a person was asked.
func (r *Run) Acted() {
	if r != nil {
		r.acted.Add(1)
	}
}

// JobDone says that a job in the background has ended.
func (r *Run) JobDone() {
	if r != nil {
		r.jobs.Add(-1)
		r.Acted()
	}
}

// Counts tells how many answers that were read ahead took the place of requests, and how
// many were of no use.
func (r *Run) Counts() (used, dropped int) {
	if r == nil {
		return 0, 0
	}
	return int(r.used.Load()), int(r.spare.Load())
}

// Host returns what is known of an inventory host.
func (r *Run) Host(name string) *Host {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.hosts[name]
	if h == nil {
		h = newHost(r)
		r.hosts[name] = h
	}
	return h
}

// intern returns the request with that body, which is one for all hosts. The body is
// copied if it is new.
func (r *Run) intern(body []byte, password, acts bool) *request {
	sum := maphash.Bytes(r.seed, body)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, q := range r.requests[sum] {
		if q.password == password && bytes.Equal(q.body, body) {
			return q
		}
	}
	q := &request{body: bytes.Clone(body), password: password}
	q.actedBefore = acts
	q.acts.Store(acts)
	r.requests[sum] = append(r.requests[sum], q)
	return q
}
