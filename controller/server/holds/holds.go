// Package holds adds and releases holds. A hold keeps every run of a job that is not a check off some
// hosts, whoever requests it. Holds apply when a run starts, so they are not part of its spec.
package holds

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/core"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/projects"
	"volant/controller/server/queue"
	"volant/controller/server/requests"
	"volant/controller/server/runspec"
	"volant/controller/server/store"
)

// Service is safe for concurrent use.
type Service struct {
	*core.Env
	Requests   *requests.Service
	holdChecks map[int64]holdCheck // by hold
}

// New returns a Service.
func New(r *requests.Service) *Service {
	return &Service{Env: r.Env, Requests: r, holdChecks: map[int64]holdCheck{}}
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

// HoldStep returns what the claim of a request does about holds. An undo adds one. Another run
// makes sure that none has appeared.
func (hs *Service) HoldStep(ctx context.Context, q *model.Request, held []string) (func(*store.Tx) error, error) {
	if o := q.Options; o.Undo != nil && !o.Check && !o.Adhoc() {
		hosts, err := hs.Requests.HostsOfUndo(ctx, o)
		if err != nil {
			return nil, err
		}
		return hs.NewHold(ctx, hs.Projects.Get(q.Project), &model.Hold{Project: q.Project, Job: q.Job, Hosts: hosts, Run: o.Undo.Run, Request: q.ID, User: q.Initiator()})
	}
	return func(tx *store.Tx) error {
		now, err := tx.HeldHosts(ctx, q.Project, q.Job)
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

// holdCheck is the last comparison of a hold with its project.
type holdCheck struct {
	content model.Content
	at      time.Time
}

// ReleaseChanged ends the holds of a job, or of all jobs if project is "", whose files have changed.
// It reports whether there were holds. Only the goroutine of Run calls it.
func (hs *Service) ReleaseChanged(ctx context.Context, project, job string) (bool, error) {
	holds, err := hs.DB.Holds(ctx, project, job)
	if project == "" && len(holds) == 0 {
		clear(hs.holdChecks)
	}
	for _, h := range holds {
		if behind, err := hs.Projects.Behind(ctx, h.Project); err != nil {
			return true, err
		} else if behind { // its older commit would count as a change
			continue
		}
		p, last := hs.Projects.Get(h.Project), hs.holdChecks[h.ID]
		j, err := p.Job(h.Job)
		if err != nil || h.Digest == "" || p.Path == "" || project == "" && p.Commit == "" && time.Since(last.at) < core.PollInterval/2 { // a directory has to be read
			continue
		}
		content, _, err := hs.Projects.Content(p)
		if hs.holdChecks[h.ID] = (holdCheck{last.content, time.Now()}); err == nil && content == last.content {
			continue
		}
		files, err := hs.DB.HoldFiles(ctx, h.ID)
		if err != nil {
			return true, err
		}
		if digest, err := hs.jobDigest(p, j, files); err != nil || digest == h.Digest { // in doubt, it stays
			hs.holdChecks[h.ID] = holdCheck{content, time.Now()}
		} else if err := hs.release(ctx, h, "the job's files changed: "); err != nil {
			return true, err
		}
	}
	return len(holds) > 0, err
}

// HeldHosts returns the sorted hosts that a request must leave out.
func (hs *Service) HeldHosts(ctx context.Context, q *model.Request) ([]string, error) {
	if !runspec.ObeysHolds(q.Options) {
		return nil, nil
	}
	if some, err := hs.ReleaseChanged(ctx, q.Project, q.Job); !some || err != nil {
		return nil, err
	}
	return hs.DB.HeldHosts(ctx, q.Project, q.Job)
}

// SkipIfHeld cancels a request that is about to start if all its hosts are held.
func (hs *Service) SkipIfHeld(ctx context.Context, q *model.Request, held []string) (bool, error) {
	hosts := q.Options.Hosts
	if q.Listing != nil && len(q.Listing.Hosts) > 0 && (hosts == nil || q.Listing.Complete) {
		hosts = q.Listing.Hosts
	}
	if len(hosts) == 0 || len(held) == 0 || len(model.Without(hosts, held)) > 0 {
		return false, nil
	}
	err := hs.Requests.Apply(ctx, q, queue.Cancel, requests.Because(model.CauseHeld, "Skipped: after an undo, a lockout or a failed gate, the job is held on all hosts of this run ("+model.HostList(hosts)+")."))
	if err == nil {
		hs.Access.Log(ctx, "run not started", q.FullName(), "requested by "+q.Initiator()+": "+q.Error)
	}
	return true, err
}

// Unreachable implements scheduler.Config.Unreachable. It leaves out held hosts, which cannot catch up.
func (hs *Service) Unreachable(ctx context.Context, job string, since time.Time) (map[string]time.Time, error) {
	hosts, err := hs.DB.UnreachableHosts(ctx, job, since)
	if len(hosts) == 0 {
		return nil, err
	}
	project, name, _ := strings.Cut(job, "/")
	held, err := hs.DB.HeldHosts(ctx, project, name)
	for _, host := range held {
		delete(hosts, host)
	}
	return hosts, err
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
