package reconcile

import (
	"context"
	"crypto/sha256"
	"maps"
	"slices"
	"sync"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/internal/panics"
	"volant/internal/wait"
)

// secretInterval is the least time between two readings of the secrets of a job, unless one is
// known to have changed. A command that prints one runs at most once a minute.
const secretInterval = 3 * time.Second

// sealedInterval is how often the sealed secrets are examined, which other processes change.
const sealedInterval = 500 * time.Millisecond

// secretReading has the digests of the secrets that the runs of a job have read.
type secretReading struct {
	started time.Time
	changes int               // secretReadings.changes at its start
	names   []string          // that were wanted
	digests map[string]string // without those that cannot be read; it is never modified
	failed  []string          // those that cannot be read
}

// secretReadings has the latest reading of each job. A secret may take long to read, so that
// happens in the background.
type secretReadings struct {
	mu      sync.Mutex
	latest  map[string]secretReading
	running map[string]bool
	changes int // counts the changes of the sealed secrets
}

// WatchSecrets has the secrets of all jobs read when the sealed ones change, until ctx ends.
func (rc *Service) WatchSecrets(ctx context.Context) {
	s := &rc.secrets
	var last [sha256.Size]byte
	for wait.Sleep(ctx, sealedInterval) {
		s.mu.Lock()
		hasReaders := len(s.latest) > 0
		s.mu.Unlock()
		if !hasReaders {
			continue
		}

		if version := rc.Projects.SealedVersion(); version != last {
			last = version
			s.mu.Lock()
			s.changes++
			s.mu.Unlock()
			rc.Wake()
		}
	}
}

// secretsOf returns the latest reading of some secrets for a job, and starts another one when that
// is due.
func (rc *Service) secretsOf(ctx context.Context, project string, j *jobs.Job, names []string) secretReading {
	names = model.Without(names, commandSecrets(rc.Settings, j, names)) // both are sorted
	if len(names) == 0 {
		return secretReading{}
	}

	job := project + "/" + j.Name
	s := &rc.secrets
	s.mu.Lock()
	defer s.mu.Unlock()

	last := s.latest[job]
	outdated := !slices.Equal(last.names, names) || last.changes != s.changes
	due := outdated || rc.Now().Sub(last.started).Abs() >= secretInterval
	if due && !s.running[job] {
		s.running[job] = true
		next := secretReading{started: rc.Now(), changes: s.changes, names: names, digests: map[string]string{}}
		rc.Work.Go(func() { readSecrets(ctx, rc, project, job, last, next) }) // ends with ctx
	}

	current := last // a copy, because the goroutine reads last
	current.names = names
	return current
}

func readSecrets(ctx context.Context, rc *Service, project, job string, last, next secretReading) {
	for _, name := range next.names {
		err := panics.Catch(func() error { // the secret stays unknown, and the next run reports why
			digest, err := rc.Projects.SecretDigest(ctx, project, name)
			if err == nil {
				next.digests[name] = digest
			}
			return err
		})
		if err != nil && ctx.Err() == nil {
			next.failed = append(next.failed, name)
		}
	}

	s := &rc.secrets
	s.mu.Lock()
	s.latest[job] = next
	delete(s.running, job)
	outdated := next.changes != s.changes
	s.mu.Unlock()

	if outdated || !maps.Equal(last.digests, next.digests) || !slices.Equal(last.failed, next.failed) {
		rc.Wake()
	}
}

// complete reports whether all wanted secrets were read.
func (r secretReading) complete() bool {
	return !slices.ContainsFunc(r.names, func(name string) bool { return r.digests[name] == "" })
}
