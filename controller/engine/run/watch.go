package run

import (
	"context"
	"slices"
	"strings"

	"volant/controller/engine/strategy"
	"volant/controller/engine/watch"
	"volant/internal/jobenv"
	"volant/wire"
)

// watch makes the run track what it manages, if it is the run of a job with `watch`. The caller
// calls register after the last task, with the run's error.
func (r *Prepared) watch(opt *strategy.Options) (register func(context.Context, *strategy.Runner, error)) {
	p, q := r.project, &r.request
	scope, _ := p.Getenv(jobenv.Watch)
	if scope == "" || r.task != nil {
		return func(context.Context, *strategy.Runner, error) {}
	}
	tracker := watch.New()
	opt.Managed = tracker
	_, ownTags := p.Getenv(jobenv.WatchOwnTags)
	// A resumed run does not repeat the tasks that had ended.
	whole := r.journal.past == nil && q.StartAt == "" && !q.Step && (ownTags || len(q.Tags)+len(q.SkipTags) == 0)
	list, _ := p.Getenv(jobenv.WatchUndone)
	undone := slices.Sorted(strings.SplitSeq(list, "\n"))
	root := wire.RootNone
	if asked, _ := p.Getenv(jobenv.WatchAsRoot); asked != "" && q.Check {
		root = wire.RootUpdate
	} else if asked != "" {
		root = wire.RootInstall
	}
	tracker.Root = root != wire.RootNone
	return func(ctx context.Context, runner *strategy.Runner, err error) {
		warning := tracker.Register(ctx, watch.Options{
			Scope: scope, Root: root, Masker: p.Masker, Log: p.debugLog(),
			Complete: func(host string) bool {
				_, isUndone := slices.BinarySearch(undone, host)
				return whole && (!q.Check || isUndone) && err == nil && runner.Completed(host)
			},
		})
		if warning != nil && ctx.Err() == nil {
			p.tell().Warning(warning)
		}
	}
}
