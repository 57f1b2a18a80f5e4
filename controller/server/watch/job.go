package watch

import (
	"context"
	"maps"
	"strings"
	"time"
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
)

// job is a watched job whose listener this server runs.
type job struct {
	Name
	hosts map[string]*host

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
	j := &job{Name: name, hosts: map[string]*host{}, added: map[string]bool{}}
	for i, status := range stored {
		j.hosts[status.Host] = &host{stored: &stored[i], registered: status.Registered, agentLost: status.AgentLost}
	}
	return j, err
}

// refresh reads the version and the hosts of a job.
func (s *Service) refresh(ctx context.Context, j *job, now time.Time) error {
	known, err := s.DB.LastRequests(ctx, j.String())
	if err != nil {
		return err
	}
	content, err := s.Jobs.WatchedContent(ctx, j.Project, j.Job)
	if err != nil {
		return err
	}
	j.version.Content, j.refreshed = content, now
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
		h.known = is
	}
	return nil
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
			if h := j.hosts[name]; h != nil {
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
	maps.DeleteFunc(j.hosts, func(_ string, h *host) bool { return !h.known && !h.heard && h.stored == nil })
	for _, h := range j.hosts {
		h.heard = false
	}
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
