package reconcile

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/internal/panics"
)

// secretInterval is the least time between two readings of the secrets of a job. A command that
// prints one runs at most once a minute.
const secretInterval = 3 * time.Second

// secretReading has the digests of the secrets that the runs of a job have read.
type secretReading struct {
	started time.Time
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
	due := !slices.Equal(last.names, names) || rc.Now().Sub(last.started).Abs() >= secretInterval
	if due && !s.running[job] {
		s.running[job] = true
		rc.Work.Go(func() { rc.readSecrets(ctx, project, job, names, last) }) // ends with ctx
	}

	last.names = names
	return last
}

func (rc *Service) readSecrets(ctx context.Context, project, job string, names []string, last secretReading) {
	next := secretReading{started: rc.Now(), names: names, digests: map[string]string{}}
	for _, name := range names {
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
	s.mu.Unlock()

	if !maps.Equal(last.digests, next.digests) {
		rc.Wake()
	}
}

// complete reports whether all wanted secrets were read.
func (r secretReading) complete() bool {
	return !slices.ContainsFunc(r.names, func(name string) bool { return r.digests[name] == "" })
}
