package server

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/storage/memo"
	"volant/controller/server/storage/store"
	"volant/internal/panics"
	"volant/internal/wait"
)

// chore is periodic maintenance.
type chore struct {
	name     string
	interval time.Duration
	do       choreFunc
}

type choreFunc func(ctx context.Context, now time.Time) error

// choreRetry is the longest wait before a failed chore is retried.
const choreRetry = time.Hour

func (s *Server) chores() []chore {
	const day = 24 * time.Hour

	// Chores that read many hosts run one at a time. All chores start with the server, and together
	// these would leave no core for the first pages.
	var hostsTurn sync.Mutex
	inTurn := func(do choreFunc) choreFunc {
		return func(ctx context.Context, now time.Time) error {
			hostsTurn.Lock()
			defer hostsTurn.Unlock()
			return do(ctx, now)
		}
	}
	storeRevisions := inTurn(s.afterChanges(s.history.StoreRevisions))

	chores := []chore{
		{"recording daily host status", time.Hour, s.history.NoteDay},
		{"preloading the fleet", 3 * time.Second, s.history.PreloadFleets},
		{"assigning runs to projects", time.Hour, s.history.AssignOwners},
		{"deriving the history of hosts", time.Hour, s.history.BackfillStatusChanges},
		{"deriving the statuses of hosts", day, inTurn(s.history.RebuildStatuses)},
		{"storing revisions", 10 * time.Minute, s.onFirstServer(storeRevisions)},
		{"deleting old records", day, func(ctx context.Context, now time.Time) error {
			// After an upgrade, the revisions may not be stored yet. Their own chore
			// logs the errors.
			_ = storeRevisions(ctx, now)
			return s.deleteOldRecords(ctx, s.Settings.Current().Keep.Records(), now)
		}},
		{"deleting the inputs of old runs", day, s.history.ForgetInputs},
		{"deleting old requests", day, inTurn(s.services.Requests.Forget)},
		{"deleting unused environments", day, inTurn(s.services.Reconciler.PruneEnvironments)},
		{"deleting the statuses of unwatched jobs", time.Hour, s.services.Watch.ForgetWatches},
		{"deleting unused updates", day, s.services.Updates.Forget},
		{"deleting old submissions of forms", time.Hour, func(ctx context.Context, now time.Time) error {
			return s.db.Update(ctx, func(tx *store.Tx) error { return tx.DeleteSubmissionsBefore(ctx, now.Add(-day)) })
		}},
		{"deleting old alerts", day, s.services.Alerts.ForgetAlerts},
		{"deleting old firings", day, s.scheduler.Prune},
		{"deleting old servers", day, s.cluster.Forget},
		{"deleting old notifications", day, s.notifier.Forget},
		{"refreshing OIDC users", auth.OIDCRefresh, s.access.RefreshOIDC},
		{"marking the record directory as managed", time.Hour, func(_ context.Context, now time.Time) error {
			return s.history.Records().Tended(now)
		}},
	}
	refresh := day // without a directory, it revokes the users of an earlier one
	if ldap := s.Settings.LDAP; ldap != nil {
		refresh = ldap.Interval()
	}
	return append(chores, chore{"refreshing LDAP users", refresh, s.access.RefreshLDAP})
}

// afterChanges skips a chore that depends only on the database, until a table that it has read
// changes.
func (s *Server) afterChanges(do choreFunc) choreFunc {
	var done memo.Value[struct{}]
	return func(ctx context.Context, now time.Time) error {
		_, err := done.Get(ctx, memo.Source{DB: s.db, Now: time.Now}, func(ctx context.Context) (struct{}, error) {
			return struct{}{}, do(ctx, now)
		})
		return err
	}
}

// onFirstServer leaves a chore to one of the servers that share the database.
func (s *Server) onFirstServer(do choreFunc) choreFunc {
	return func(ctx context.Context, now time.Time) error {
		if isFirst, err := s.services.Reconciler.IsFirst(ctx); !isFirst {
			return err
		}
		return do(ctx, now)
	}
}

// run repeats the chore until ctx is canceled. It starts immediately, so that a server that is
// restarted every night still does its daily chores.
func (c chore) run(ctx context.Context, log *slog.Logger) error {
	for {
		pause := c.interval
		err := panics.Catch(func() error { return c.do(ctx, time.Now()) })
		if err != nil && ctx.Err() == nil {
			log.Error("Maintenance failed", "task", c.name, "error", err)
			pause = min(pause, choreRetry)
		}
		if !wait.Sleep(ctx, pause) {
			return nil
		}
	}
}
