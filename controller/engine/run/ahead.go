package run

import (
	"context"
	"fmt"
	"path/filepath"
	"sync/atomic"

	"volant/actions"
	"volant/controller/engine/ahead"
	"volant/controller/engine/strategy"
)

// readAhead makes the run read ahead the requests of its last run. save is called when it ends.
// Nothing is read ahead if no state is kept between runs, or for a single task.
func (r *Prepared) readAhead(opt *strategy.Options) (save func()) {
	p, q := r.project, &r.request
	dir := p.CacheDir()
	if !p.fastPath("VOLANT_READ_AHEAD") || dir == "" || r.task != nil {
		return func() {}
	}
	key, err := p.Identity()
	if err != nil { // which connecting says
		return func() {}
	}
	words := []string{fmt.Sprint(opt.Check, opt.Diff, opt.Verbosity)}
	for _, name := range q.Playbooks {
		words = append(words, p.Absolute(name))
	}
	a := ahead.New(ahead.Options{File: ahead.File(filepath.Join(dir, "ahead"), words...), Key: key, Metrics: p.Metrics, OnlyChecks: r.onlyChecks()})
	p.ahead, opt.Ahead = a, a
	invalidateOnPrompt(opt, a)
	return func() {
		if err := a.Save(); err != nil {
			p.tell().Verbose(1, "Read-ahead is disabled for the next run: "+err.Error())
		}
	}
}

// onlyChecks returns a function that reports whether no task of the run can change a host, or nil if
// that cannot be known. Its result is final before the first task, when the playbook has been loaded.
func (r *Prepared) onlyChecks() func() bool {
	q := &r.request
	switch {
	case !q.Check || q.Hold != nil: // an apply acts on the results of its check
		return nil
	case r.project.Config.Bool("VOLANT_STRICT_CHECK"):
		return func() bool { return true }
	case len(q.Playbooks) > 1: // each is loaded when the one before it has run
		return nil
	}
	var mayAct atomic.Bool
	r.Loader.MayLeaveCheckMode = func() { mayAct.Store(true) }
	return func() bool { return !mayAct.Load() }
}

// invalidateOnPrompt invalidates what was read ahead at every prompt, since the user may work on a host
// before answering.
func invalidateOnPrompt(opt *strategy.Options, a *ahead.Run) {
	if ask := opt.Keys; ask != nil {
		opt.Keys = func(ctx context.Context, text string, keys actions.Keys) (string, bool, error) {
			defer a.Acted()
			return ask(ctx, text, keys)
		}
	}
	if ask := opt.Prompt; ask != nil {
		opt.Prompt = func(ctx context.Context, text string, echo bool, seconds int) (string, error) {
			defer a.Acted()
			return ask(ctx, text, echo, seconds)
		}
	}
	if ask := opt.Line; ask != nil {
		opt.Line = func(ctx context.Context, text string) (string, error) {
			defer a.Acted()
			return ask(ctx, text)
		}
	}
}
