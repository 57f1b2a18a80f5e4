// Package holds adds and releases holds. A hold keeps every run of a job that is not a check off
// some hosts, whoever requests it. Holds apply when a run starts, so they are not part of its spec.
//
// An undo adds a hold when it is claimed, a lockout when its request is closed, and a rollout when
// a gate fails. Packages dispatch and rollouts store the hold in the transaction of that change. A
// hold ends when a user releases it or when its files change. If they still have the change that an
// undo has removed or a gate has rejected, a user must also request the job. The hold of a gate
// also ends when the gate passes or is skipped. A rollback ends those of the revisions that it
// replaces, and adds one on the hosts that keep them.
package holds

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/controller/server/work/core"
	"volant/controller/server/work/queue"
	"volant/controller/server/work/requests"
	"volant/controller/server/work/runspec"
)

// Service is safe for concurrent use.
type Service struct {
	*core.Env
	Requests *requests.Service
	compared sync.Map  // by the ID of a hold, its last comparison
	lastPass time.Time // of Pass that has read directories
}

// NewHold completes a hold with the job as it is in p, and returns the function that stores it.
func (hs *Service) NewHold(ctx context.Context, p *projects.Project, h *model.Hold) (func(*store.Tx) error, error) {
	j, err := p.Job(h.Job)
	if err != nil {
		return nil, err
	}
	files, err := hs.filesOf(ctx, h.FullName(), h.Run, j)
	if err == nil {
		h.Since = hs.Now()
		h.Digest, err = hs.jobDigest(p, j, files)
	}
	return addHold(ctx, h, files), err
}

// addHold returns the function that stores a hold. One without a digest ends only when a person releases it.
func addHold(ctx context.Context, h *model.Hold, files []string) func(*store.Tx) error {
	return func(tx *store.Tx) error {
		if err := tx.AddHold(ctx, h, files); err != nil {
			return err
		}
		if h.ByGate() {
			return auth.Audit(ctx, tx, "job held", h.FullName(), fmt.Sprintf("failed gate of rollout %d: on %s", h.Request, model.HostList(h.Hosts)))
		}
		if h.User == "" {
			return auth.Audit(ctx, tx, "job held", h.FullName(), "lockout in run "+h.Run+": on "+model.HostList(h.Hosts))
		}
		return auth.Audit(auth.With(ctx, &model.User{Name: h.User}), tx, "job held", h.FullName(), "undo of run "+h.Run+": on "+model.HostList(h.Hosts))
	}
}

// jobDigest identifies what a job would do to a host, as far as its definition and some files tell.
func (hs *Service) jobDigest(p *projects.Project, j *jobs.Job, files []string) (string, error) {
	defaults := map[string]string{}
	for name, prompt := range j.Prompts {
		defaults[name] = prompt.DefaultText()
	}
	definition, err := json.Marshal([]any{runspec.Values(j.Playbook), runspec.Values(j.Inventory), j.Tags, j.SkipTags, j.Vars, j.Secrets, defaults})
	if err != nil {
		return "", err
	}
	content, err := hs.Projects.FilesDigest(p, files)
	return store.Digest(string(definition), content), err
}

// HoldStep returns what the claim of a request does about holds. An undo adds one, and its hosts
// are no longer in sync. Another run makes sure that none has appeared.
func (hs *Service) HoldStep(ctx context.Context, q *model.Request, held []string) (func(*store.Tx) error, error) {
	if o := q.Options; o.Undo != nil && !o.Check && !o.Adhoc() {
		hosts, err := hs.Requests.HostsOfUndo(ctx, o)
		if err != nil {
			return nil, err
		}
		hold := &model.Hold{Project: q.Project, Job: q.Job, Hosts: hosts, Run: o.Undo.Run, Request: q.ID, User: q.Initiator()}
		hold.Provisional = holdsProvisionally(o)
		add, err := hs.NewHold(ctx, hs.Projects.Get(q.Project), hold)
		return func(tx *store.Tx) error {
			if err := add(tx); err != nil {
				return err
			}
			return runindex.MarkUndoing(ctx, tx, q.FullName(), hosts, hs.Now())
		}, err
	}
	return func(tx *store.Tx) error {
		now, err := tx.HostsHeldFor(ctx, q.RunSpec)
		if err == nil && runspec.ObeysHolds(q.Options) && !slices.Equal(now, held) {
			err = store.ErrRequestChanged
		}
		return err
	}, nil
}

// Release ends a hold for the user of ctx, on some of its hosts or, if hosts is nil, on all.
func (hs *Service) Release(ctx context.Context, id int64, hosts []string) error {
	visible, err := hs.DB.Holds(ctx, "", "")
	i := slices.IndexFunc(visible, func(h model.Hold) bool { return h.ID == id })
	switch {
	case err != nil:
		return err
	case i < 0:
		return model.NotFoundError("There is no such hold. It may have been released.")
	}
	h := visible[i]
	if err := hs.Requests.Require(ctx, model.RightRun, h.Project, h.Job); err != nil {
		return err
	}
	if other := model.Without(hosts, h.Hosts); len(other) > 0 {
		return model.Errorf("The hold does not include the host %.100q.", other[0])
	}
	if hosts != nil {
		h.Hosts = slices.Sorted(slices.Values(hosts))
	}
	return hs.release(ctx, h, "")
}

// MayRelease reports whether the user of ctx may release a hold.
func (hs *Service) MayRelease(ctx context.Context, h model.Hold) bool {
	return hs.Requests.Require(ctx, model.RightRun, h.Project, h.Job) == nil
}

// release ends a hold on h.Hosts.
func (hs *Service) release(ctx context.Context, h model.Hold, why string) error {
	defer hs.Changed()
	return hs.DB.Update(ctx, func(tx *store.Tx) error {
		holds, err := tx.Holds(ctx, h.Project, h.Job)
		i := slices.IndexFunc(holds, func(now model.Hold) bool { return now.ID == h.ID })
		if i < 0 {
			return err
		}
		released, err := tx.ReleaseHosts(ctx, holds[i], h.Hosts)
		if len(released) == 0 || err != nil {
			return err
		}
		return auth.Audit(ctx, tx, "hold released", h.FullName(), why+"on "+model.HostList(released))
	})
}

// Pass ends the holds whose files have changed. It is for core.Env.Loop.
func (hs *Service) Pass(ctx context.Context) (time.Duration, error) {
	holds, err := hs.DB.Holds(ctx, "", "")
	if len(holds) == 0 {
		hs.compared.Clear()
		return 0, err
	}
	directories := time.Since(hs.lastPass) >= core.PollInterval/2 // they have to be read
	if directories {
		hs.lastPass = time.Now()
	}
	for _, h := range holds {
		if directories || hs.Projects.Get(h.Project).Commit != "" {
			err = errors.Join(err, hs.releaseIfChanged(ctx, h))
		}
	}
	return core.PollInterval, err // the files of a directory change unannounced
}

// releaseIfChanged ends a hold if the files of its job have changed.
func (hs *Service) releaseIfChanged(ctx context.Context, h model.Hold) error {
	behind, err := hs.Projects.Behind(ctx, h.Project)
	if behind || err != nil { // its older commit would count as a change
		return err
	}
	p := hs.Projects.Get(h.Project)
	j, err := p.Job(h.Job)
	if err != nil || h.Digest == "" || p.Path == "" {
		return nil //nolint:nilerr // in doubt, it stays
	}

	c, err := hs.compare(ctx, h, p, j)
	if !c.changed || err != nil {
		return err
	}
	if c.keepsUndone {
		if requested, err := hs.isRequestedByUser(ctx, h); !requested || err != nil {
			return err
		}
	}
	return hs.release(ctx, h, "the job's files changed: ")
}

// comparison is how a content of a project differs from the one that it had at the start of a hold.
type comparison struct {
	content     model.Content
	changed     bool // in something that the job reads
	keepsUndone bool // but not in what the undo has removed, or the gate has rejected
}

// compare returns the comparison for the present content of a project.
func (hs *Service) compare(ctx context.Context, h model.Hold, p *projects.Project, j *jobs.Job) (c comparison, err error) {
	c.content, _, err = hs.Projects.Content(p)
	stored, _ := hs.compared.Load(h.ID)
	if last, ok := stored.(comparison); ok && err == nil && last.content == c.content {
		return last, nil
	}

	files, err := hs.DB.HoldFiles(ctx, h.ID)
	if err != nil {
		return c, err
	}
	digest, err := hs.jobDigest(p, j, files)
	c.changed = err == nil && digest != h.Digest
	if c.changed && (h.ByUndo() || h.ByGate()) {
		if c.keepsUndone, err = hs.Requests.Rollbacks().KeepsUndoneChange(model.Unrestricted(ctx), p, h.Run, files); err != nil {
			return c, err
		}
	}
	hs.compared.Store(h.ID, c)
	return c, nil
}

// isRequestedByUser reports whether a user has requested the job of a hold since it started, and
// that request is still open.
func (hs *Service) isRequestedByUser(ctx context.Context, h model.Hold) (bool, error) {
	open, err := hs.DB.OpenRequestsOfJob(ctx, h.Project, h.Job)
	return slices.ContainsFunc(open, func(q *model.Request) bool {
		appliesPresentCommit := q.Options.RunsJob() && !q.Options.Repeats() && q.Options.Rollback == nil
		return q.Requester.Kind == model.ByUser && q.ID > h.Request && appliesPresentCommit
	}), err
}

// HeldHosts ends the holds of a request's job whose files have changed, and returns the sorted hosts
// that the request must leave out.
func (hs *Service) HeldHosts(ctx context.Context, q *model.Request) ([]string, error) {
	if !runspec.ObeysHolds(q.Options) {
		return nil, nil
	}
	holds, err := hs.DB.Holds(ctx, q.Project, q.Job)
	for _, h := range holds {
		err = errors.Join(err, hs.releaseIfChanged(ctx, h))
	}
	if len(holds) == 0 || err != nil {
		return nil, err
	}
	return hs.DB.HostsHeldFor(ctx, q.RunSpec)
}

// releaseAdvice says how to run a job on held hosts.
const releaseAdvice = "When the cause is fixed, choose Release on the job's page, and request the job again."

// SkipIfHeld cancels a request that is about to start if all its hosts are held.
func (hs *Service) SkipIfHeld(ctx context.Context, q *model.Request, held []string) (bool, error) {
	hosts := q.Options.Hosts
	if q.Listing != nil && len(q.Listing.Hosts) > 0 && (hosts == nil || q.Listing.Complete) {
		hosts = q.Listing.Hosts
	}
	if len(hosts) == 0 || len(held) == 0 || len(model.Without(hosts, held)) > 0 {
		return false, nil
	}
	message := "Skipped: after an undo, a rollback, a lockout or a failed gate, the job is held on all hosts of this run (" + model.HostList(hosts) + "). " + releaseAdvice
	err := hs.Requests.Apply(ctx, q, queue.Cancel, requests.Because(model.CauseHeld, message))
	if err == nil {
		hs.Requests.Audit(ctx, "run not started", q, q.Error)
	}
	return true, err
}

// filesOf returns the names of the files that a job reads, as far as its runs tell.
func (hs *Service) filesOf(ctx context.Context, job, run string, j *jobs.Job) ([]string, error) {
	last, err := hs.DB.LastFiles(ctx, job)
	if err != nil {
		return nil, err
	}
	r, err := hs.History.Report(ctx, run)
	if err != nil {
		return nil, err
	}
	names := slices.Concat([]string{"ansible.cfg"}, runspec.Values(j.Playbook), slices.Collect(maps.Keys(last)), slices.Collect(maps.Keys(r.Files)))
	if r.Hosts != nil {
		for _, path := range r.Inventory {
			names = append(names, strings.TrimPrefix(path, r.Dir+"/"))
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}
