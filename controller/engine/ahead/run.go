// Package ahead lets agents answer requests before they are made. With each request it sends those
// that followed it in the last run, and the agent answers the ones that change nothing on its host. An
// answer is used only if the later request is identical, and if nothing has changed a host, waited or
// prompted the user since. So a wrong guess only costs time. docs/adr/0010-reading-ahead.md has the
// reasons.
//
//	Run         one run; it knows whether anything acted
//	Host        the requests of one inventory host: of the last run, and of this one
//	file.go     keeps them from run to run
//
// The methods of a nil Run and of a nil Host read nothing ahead.
package ahead

import (
	"crypto/ed25519"
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"volant/metrics"
)

// Options locate the requests of the last run.
type Options struct {
	File    string             // where the requests of the last run are
	Key     ed25519.PrivateKey // seals the file
	Metrics *metrics.Controller
	// OnlyChecks reports whether no task of the run, now or later, can change a host. nil means no.
	OnlyChecks func() bool
}

// Run is one run.
type Run struct {
	opt    Options
	acted  atomic.Uint64 // grows whenever something may have changed what a host would answer
	jobs   atomic.Int64  // in the background, which may change hosts at any time
	used   atomic.Int64
	spare  atomic.Int64 // answers that were not used
	active atomic.Int64 // hosts that have made a request
	seed   maphash.Seed

	mu        sync.Mutex // guards what follows
	hosts     map[string]*Host
	requests  map[uint64]*request // of both runs, each once, by hash
	bases     map[int]*request    // the latest whole request at each place of a host's requests
	lastHosts int                 // in the file
}

// New reads the requests of the last run. A missing or unreadable file is ignored.
func New(opt Options) *Run {
	r := &Run{opt: opt, seed: maphash.MakeSeed(), hosts: map[string]*Host{}, requests: map[uint64]*request{}, bases: map[int]*request{}}
	r.fill(load(opt.File, opt.Key))
	return r
}

// Acted invalidates the answers that were read ahead, because a host or the controller changed, time
// passed, or the user was prompted.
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

// Counts returns the numbers of used and unused answers that were read ahead.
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

// maxAge is how old an answer may be: modules read the clock, and other users may change hosts. A
// run that only checks acts on no answer, so it accepts older ones if its hosts take long for each task.
func (r *Run) maxAge() time.Duration {
	if r.opt.OnlyChecks == nil || !r.opt.OnlyChecks() {
		return usualAge
	}
	return min(usualAge+time.Duration(r.active.Load())*agePerHost, longestAge)
}
