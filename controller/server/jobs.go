package server

import (
	"context"
	"sync"
	"time"
)

// job is something that the server does now and then.
type job struct {
	name  string
	every time.Duration
	do    func(ctx context.Context, now time.Time) error
}

// retryJob is when a job that failed is tried again, if its turn does not come before.
const retryJob = time.Hour

// jobs are those of a server.
func (s *Server) jobs() []job {
	return []job{
		{"noting how the hosts are today", time.Hour, s.history.NoteDay},
		{"removing old records", 24 * time.Hour, func(ctx context.Context, now time.Time) error {
			return s.history.Clean(ctx, s.Settings.Keep.Records(), now)
		}},
		{"forgetting old schedules", 24 * time.Hour, s.runner.Forget},
		{"forgetting old servers", 24 * time.Hour, s.cluster.Forget},
		{"forgetting old notices", 24 * time.Hour, s.notifier.Forget},
		{"telling runs that old records are looked after", time.Hour, func(_ context.Context, now time.Time) error {
			return s.history.Records().Tended(now)
		}},
	}
}

// work does jobs until ctx ends. Each has its first turn at once: a server that is
// restarted every night does them, too.
func (s *Server) work(ctx context.Context, jobs []job) {
	var all sync.WaitGroup
	for _, j := range jobs {
		all.Go(func() { // ends with ctx
			for {
				wait := j.every
				if err := j.do(ctx, time.Now()); err != nil && ctx.Err() == nil {
					s.Log.Error("A job of the server failed", "job", j.name, "error", err)
					wait = min(wait, retryJob)
				}
				select {
				case <-time.After(wait):
				case <-ctx.Done():
					return
				}
			}
		})
	}
	all.Wait()
}
