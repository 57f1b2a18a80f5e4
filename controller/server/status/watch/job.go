package watch

import (
	"context"
	"maps"
	"strings"
	"time"

	"volant/controller/server/storage/memo"
)

const (
	// refreshAfter is how often the hosts and the version of a job are read, besides after its runs.
	refreshAfter = 30 * time.Second
	// A listener reads its inventory once. It is replaced at once if the job reaches its hosts in
	// another way, and otherwise at these ages.
	ageForNewHosts   = 3 * time.Second
	ageForNewContent = time.Minute
	maxAge           = time.Hour // the inventory may be dynamic
	// A listener that has failed starts again after a pause, which doubles up to longestRestart.
	firstRestart   = time.Second
	longestRestart = time.Minute
	// reportTimeout is how long a listener may take to report a host.
	reportTimeout = 2 * time.Minute
	// restPerHost is the least time between two readings of a job's hosts, for each of them.
	restPerHost = 100 * time.Microsecond
)

// job is a watched job whose listener this server runs.
type job struct {
	Name
	hosts map[string]*host
	known memo.Value[map[string]int64] // as from store.Reader.LastRequests

	// active has the hosts that a pass looks at: those that have changed, or wait for a check or
	// for a time. Whatever changes a host adds it, and storeStatuses removes it once it is idle.
	active map[string]*host
	// shared is what the statuses of the other hosts were derived from, besides the hosts.
	shared sharedStatus
	counts [hostKinds]int // of the hosts, by host.kind

	version   Version
	refreshed time.Time
	listener  *listener       // nil between attempts
	added     map[string]bool // hosts that the job has gained since the listener started
	failure   string          // of the last listener, until the next one reports
	restart   time.Time
	pause     time.Duration // before restart

	open      map[int64]bool // the job's other open requests at the last pass
	settled   time.Time      // until then, the hints that the last run has cleared may not show it yet
	checks    []int64        // the open requests of this service
	lastCheck time.Time
}

// newJob returns a job with its stored statuses.
func (s *Service) newJob(ctx context.Context, name Name) (*job, error) {
	stored, err := s.DB.WatchStatuses(ctx, name.Project, name.Job, "")
	j := &job{Name: name, hosts: map[string]*host{}, active: map[string]*host{}, added: map[string]bool{}}
	for i, status := range stored {
		j.hosts[status.Host] = &host{stored: &stored[i], registered: status.Registered, agentLost: status.AgentLost}
	}
	j.activateAll()
	return j, err
}

// activate returns a host that is about to change, or nil if the job lacks it.
func (j *job) activate(name string) *host {
	h := j.hosts[name]
	if h != nil {
		j.active[name] = h
	}
	return h
}

func (j *job) activateAll() { maps.Copy(j.active, j.hosts) }

// refresh reads the version and the hosts of a job.
func (s *Service) refresh(ctx context.Context, j *job, now time.Time) error {
	source := memo.Source{DB: s.DB, Now: time.Now, RestPerRow: restPerHost}
	known, err := j.known.Get(ctx, source, func(ctx context.Context) (map[string]int64, error) { return s.DB.LastRequests(ctx, j.String()) })
	if err != nil {
		return err
	}
	if known.Rest > 0 {
		j.refreshed = time.Time{} // the next pass tries again
		return nil
	}
	if !known.Reused {
		j.setKnown(known.Value)
	}

	content, err := s.Jobs.WatchedContent(ctx, j.Project, j.Job)
	if err != nil {
		return err
	}
	j.version.Content, j.refreshed = content, now
	return nil
}

// setKnown takes the hosts on which the job has run.
func (j *job) setKnown(known map[string]int64) {
	for name := range known {
		if j.hosts[name] == nil {
			j.hosts[name] = &host{}
		}
	}
	for name, h := range j.hosts {
		_, is := known[name]
		if is && !h.known {
			j.added[name] = true
		}
		if is != h.known {
			j.activate(name).known = is
		}
	}
}

// retryHosts tells the listener that a run may have reached the hosts that it could not.
func (j *job) retryHosts() {
	var hosts []string
	for name, h := range j.hosts {
		if h.known && h.heard && h.line.Hint == nil {
			hosts = append(hosts, name)
		}
	}
	if j.listener != nil {
		select {
		case j.listener.retry <- hosts:
		default: // it has yet to read the last ones
		}
	}
}

// supervise takes the lines of a job's listener, and starts or replaces it.
func (s *Service) supervise(ctx context.Context, j *job, now time.Time) {
	if l := j.listener; l != nil {
		ended := l.ended() // first, so that its last lines are taken
		for name, line := range l.take() {
			if j.hosts[name] == nil && len(j.hosts) < maxHosts {
				j.hosts[name] = &host{}
			}
			if h := j.activate(name); h != nil {
				if h.receive(line) {
					s.Metrics.Hints.Inc()
				}
				h.noteAgent(now)
			}
			j.failure = ""
		}
		switch age := now.Sub(l.started); {
		case ended:
			j.pause = min(longestRestart, max(firstRestart, 2*j.pause))
			if age > longestRestart {
				j.pause = firstRestart
			}
			j.restart = now.Add(j.pause)
			if j.failure == "" {
				s.Log.Warn("The listener of a watched job failed", "project", j.Project, "job", j.Job, "error", l.err)
			}
			j.failure = "The server cannot listen to the hosts of the job: " + strings.TrimSuffix(l.err.Error(), ".") + "."
		case j.outdated(age):
			l.stop()
		default:
			return
		}
		j.listener = nil
	}
	if now.Before(j.restart) && len(j.added) == 0 { // it may have failed for lack of hosts
		return
	}
	for name, h := range j.hosts {
		if !h.known && !h.heard && h.stored == nil {
			j.count(h, uncounted)
			delete(j.hosts, name)
			delete(j.active, name)
		}
		h.heard = false
	}
	j.activateAll()
	clear(j.added)
	j.listener = s.startListener(ctx, j, now)
}

// outdated reports whether the listener, which has the given age, is to be replaced.
func (j *job) outdated(age time.Duration) bool {
	maps.DeleteFunc(j.added, func(name string, _ bool) bool { return j.hosts[name].heard })
	v := j.listener.version
	return v.Access != j.version.Access || age >= maxAge ||
		v.Content != j.version.Content && age >= ageForNewContent || len(j.added) > 0 && age >= ageForNewHosts
}
