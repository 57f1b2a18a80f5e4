package reconcile

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/storage/memo"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
)

// A server may have hundreds of jobs without converge. Each is assessed only when something has
// changed that could affect the result, and keeps little in memory in between.

// reassessAfter is the longest time for which a result is used again.
const reassessAfter = 10 * time.Minute

// assessedState is what the assessment of a job depends on.
type assessedState struct {
	lastRun         string
	commit          string // of the project
	open            string // its open requests
	restored        time.Time
	lastEnrolled    int64 // another machine that enrolls under a known name changes no listing
	watched         problemCounts
	hostsWithEvents int // other code stores events too, such as after agent configure
	inventory       *record.Listing
	unlisted        bool
	secrets         string
	// These say whether the inventory and the secrets were read after the last run.
	inventoryIsNewer, secretsAreNewer bool
}

// assessOtherJobs assesses the jobs without converge that have run.
func (rc *Service) assessOtherJobs(ctx context.Context) error {
	// The requests come first, so that the index has the runs of those that have ended.
	open, openErr := rc.DB.OpenRequests(ctx)
	indexed, indexErr := rc.DB.IndexedJobs(ctx, 0)
	restore, restoreErr := rc.DB.RestoreOf(ctx, "", "")
	lastEnrolled, enrolledErr := rc.DB.LastEnrollment(ctx)
	if err := errors.Join(openErr, indexErr, restoreErr, enrolledErr); err != nil {
		return fmt.Errorf("reading the jobs to assess: %w", err)
	}

	byName := map[string]store.IndexedJob{}
	for _, job := range indexed {
		byName[job.Name] = job
	}
	requests := map[string]string{}
	for _, q := range open {
		requests[q.FullName()] += fmt.Sprint(q.ID, q.State, q.Pipeline, " ")
	}

	var failures error
	countWithEvents := sync.OnceValues(func() (memo.Result[map[int64]int], error) {
		return reuse(ctx, rc, &rc.hostsWithEvents, 0, rc.DB.CountHostsWithEvents)
	})
	decides := map[string]bool{}
	for project, j := range rc.AllJobs {
		name := project + "/" + j.Name
		job, hasRun := byName[name]
		if j.Converge.On || j.Adhoc != nil || !hasRun {
			continue
		}

		err := attempt("assessing the hosts of "+name, func() (err error) {
			if _, known := decides[project]; !known {
				decides[project], err = rc.assesses(ctx, project)
			}
			if !decides[project] {
				return err
			}
			withEvents, err := countWithEvents()
			if err != nil {
				return err
			}
			state := assessedState{
				lastRun: job.Run, open: requests[name], restored: restore.At, hostsWithEvents: withEvents.Value[job.ID],
			}
			if listsEnrolled(j) {
				state.lastEnrolled = lastEnrolled
			}
			return rc.assessJob(ctx, project, j, job, state)
		})
		failures = errors.Join(failures, core.Ignore(err, store.ErrRequestChanged))
	}
	return failures
}

// assessJob assesses a job without converge unless nothing has changed. It completes the
// fields of state that the caller has left zero.
func (rc *Service) assessJob(ctx context.Context, project string, j *jobs.Job, indexed store.IndexedJob, state assessedState) error {
	m := rc.memoryOf(indexed.Name)
	var s survey
	if m.hasInputs {
		order := rc.newOrder(project, j, m.variables)
		order.lastRun = indexed.Run
		order.lastRunStarted = indexed.Started
		s = rc.surveyOf(ctx, order)
	}
	secrets := rc.secretsOf(ctx, project, j, m.secrets)
	if j.Watch.On {
		watched, err := reuse(ctx, rc, &m.parts.watchProblems, restPerRow, func(ctx context.Context) (map[string]model.WatchStatus, error) {
			return watchProblems(ctx, rc.DB.Reader, project, j)
		})
		if watched.Rest > 0 || err != nil {
			return err
		}
		state.watched = countProblems(watched.Value, rc.Now())
	}

	state.commit = rc.Projects.Commit(project)
	state.inventory = s.inventory
	state.unlisted = s.unlisted
	state.inventoryIsNewer = s.valid.After(indexed.Started)
	state.secrets = fmt.Sprint(secrets.digests, secrets.failed)
	for _, name := range commandSecrets(rc.Settings, j, m.secrets) {
		state.secrets += rc.Projects.SecretOutputChanged(name).String()
	}
	state.secretsAreNewer = secrets.started.After(indexed.Started)
	if state == m.assessed && rc.Now().Before(m.next) {
		return nil
	}

	// A run of any job changes the tables that an assessment reads, so reuse would repeat it after
	// each. The state above decides instead, and reuse only enforces the rest between assessments.
	_, err := reuse(ctx, rc, &m.parts.assessment, restPerRow, func(ctx context.Context) (struct{}, error) {
		memo.Repeat(ctx)
		return struct{}{}, rc.assess(ctx, project, j, s, state)
	})
	return err
}

// assess stores the events of the hosts of a job without converge, and remembers the state in
// which it has done so.
func (rc *Service) assess(ctx context.Context, project string, j *jobs.Job, s survey, state assessedState) error {
	m := rc.memoryOf(project + "/" + j.Name)
	history, err := rc.History.Revisions(ctx, project, j.Name)
	if err != nil {
		return err
	}
	e, err := rc.readEvidence(ctx, project, j, history, nil)
	if err != nil {
		return err
	}
	defer m.forgetSnapshots()

	enrolled, err := rc.enrolledHosts(ctx, project, j, nil)
	if err != nil {
		return err
	}
	m.hasInputs = len(e.sets) > 0

	e.recordSecrets(commandSecrets(rc.Settings, j, m.secrets), rc.Now(), rc.Projects.SecretOutputChanged)
	e.setPresent(s, rc.secretsOf(ctx, project, j, m.secrets), nil, enrolled) // the evidence may name further secrets
	if _, err := rc.storeEvents(ctx, e); err != nil {
		return err
	}

	m.assessed = state
	m.next = rc.Now().Add(reassessAfter)
	if expires := e.recorded.expires; !expires.IsZero() && expires.Before(m.next) {
		m.next = expires
	}
	return nil
}

// forgetSnapshots frees the memory that only speeds up the next assessment.
func (m *jobMemory) forgetSnapshots() {
	m.snapshots = nil
	m.comparisons = nil
	m.compared.Inventory = nil
}
