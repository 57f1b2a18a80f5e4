package executor

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"volant/controller/inventory"
	"volant/controller/server/auth"
	"volant/controller/server/jobs"
	"volant/controller/server/model"
	"volant/controller/server/osuser"
	"volant/controller/server/projects"
	"volant/controller/server/queue"
	"volant/controller/server/store"
)

// A hold keeps every run of a job that is not a check off some hosts, whoever requests it. Holds
// apply when a run starts, so they are not part of its spec.

// newHold completes a hold with the job as it is in p, and returns the function that stores it.
func (e *Executor) newHold(ctx context.Context, p *projects.Project, h *model.Hold) (func(*store.Tx) error, error) {
	j, err := p.Job(h.Job)
	if err != nil {
		return nil, err
	}
	files, err := e.filesOf(ctx, h.FullName(), h.Run, j)
	if err == nil {
		h.Since = e.Now()
		h.Digest, err = e.jobDigest(p, j, files)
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
			return auth.Audit(ctx, tx, "job held", h.FullName(), fmt.Sprintf("failed gate of rollout %d: on %s", h.Request, hostList(h.Hosts)))
		}
		if h.User == "" {
			return auth.Audit(ctx, tx, "job held", h.FullName(), "lockout in run "+h.Run+": on "+hostList(h.Hosts))
		}
		return auth.Audit(auth.With(ctx, &model.User{Name: h.User}), tx, "job held", h.FullName(), "undo of run "+h.Run+": on "+hostList(h.Hosts))
	}
}

// jobDigest identifies what a job would do to a host, as far as its definition and some files tell.
func (e *Executor) jobDigest(p *projects.Project, j *jobs.Job, files []string) (string, error) {
	defaults := map[string]string{}
	for name, prompt := range j.Prompts {
		defaults[name] = prompt.DefaultText()
	}
	definition, err := json.Marshal([]any{values(j.Playbook), values(j.Inventory), j.Tags, j.SkipTags, j.Vars, j.Secrets, defaults})
	if err != nil {
		return "", err
	}
	content, err := e.Projects.FilesDigest(p, files)
	return store.Digest(string(definition), content), err
}

// holdStep returns what the claim of a request does about holds. An undo adds one. Another run
// makes sure that none has appeared.
func (e *Executor) holdStep(ctx context.Context, q *model.Request, held []string) (func(*store.Tx) error, error) {
	if o := q.Options; o.Undo != nil && !o.Check && !o.Adhoc() {
		hosts, err := e.hostsOfUndo(ctx, o)
		if err != nil {
			return nil, err
		}
		return e.newHold(ctx, e.Projects.Get(q.Project), &model.Hold{Project: q.Project, Job: q.Job, Hosts: hosts, Run: o.Undo.Run, Request: q.ID, User: q.Requester.Name})
	}
	return func(tx *store.Tx) error {
		now, err := tx.HeldHosts(ctx, q.Project, q.Job)
		if err == nil && obeysHolds(q.Options) && !slices.Equal(now, held) {
			err = store.ErrRequestChanged
		}
		return err
	}, nil
}

func obeysHolds(o model.Options) bool { return o.RunsJob() || o.PlanFor != 0 }

// Release ends a hold for the user of ctx, on some of its hosts or, if hosts is nil, on all.
func (e *Executor) Release(ctx context.Context, id int64, hosts []string) error {
	visible, err := e.DB.Holds(ctx, "", "")
	i := slices.IndexFunc(visible, func(h model.Hold) bool { return h.ID == id })
	switch {
	case err != nil:
		return err
	case i < 0:
		return model.NotFoundError("There is no such hold. It may have been released.")
	}
	h := visible[i]
	if err := e.require(ctx, model.RightRun, h.Project, h.Job); err != nil {
		return err
	}
	if other := without(hosts, h.Hosts); len(other) > 0 {
		return userError("The hold does not include the host %.100q.", other[0])
	}
	if hosts != nil {
		h.Hosts = slices.Sorted(slices.Values(hosts))
	}
	return e.release(ctx, h, "")
}

// MayRelease reports whether the user of ctx may release a hold.
func (e *Executor) MayRelease(ctx context.Context, h model.Hold) bool {
	return e.require(ctx, model.RightRun, h.Project, h.Job) == nil
}

// release ends a hold on h.Hosts.
func (e *Executor) release(ctx context.Context, h model.Hold, why string) error {
	defer e.changed()
	return e.DB.Update(ctx, func(tx *store.Tx) error {
		holds, err := tx.Holds(ctx, h.Project, h.Job)
		i := slices.IndexFunc(holds, func(now model.Hold) bool { return now.ID == h.ID })
		if i < 0 {
			return err
		}
		released, err := tx.ReleaseHosts(ctx, holds[i], h.Hosts)
		if len(released) == 0 || err != nil {
			return err
		}
		return auth.Audit(ctx, tx, "hold released", h.FullName(), why+"on "+hostList(released))
	})
}

// holdCheck is the last comparison of a hold with its project.
type holdCheck struct {
	content model.Content
	at      time.Time
}

// releaseChanged ends the holds of a job, or of all jobs if project is "", whose files have changed.
// It reports whether there were holds. Only the goroutine of Run calls it.
func (e *Executor) releaseChanged(ctx context.Context, project, job string) (bool, error) {
	holds, err := e.DB.Holds(ctx, project, job)
	if project == "" && len(holds) == 0 {
		clear(e.holdChecks)
	}
	for _, h := range holds {
		if behind, err := e.Projects.Behind(ctx, h.Project); err != nil {
			return true, err
		} else if behind { // its older commit would count as a change
			continue
		}
		p, last := e.Projects.Get(h.Project), e.holdChecks[h.ID]
		j, err := p.Job(h.Job)
		if err != nil || h.Digest == "" || p.Path == "" || project == "" && p.Commit == "" && time.Since(last.at) < pollInterval/2 { // a directory has to be read
			continue
		}
		content, _, err := e.Projects.Content(p)
		if e.holdChecks[h.ID] = (holdCheck{last.content, time.Now()}); err == nil && content == last.content {
			continue
		}
		files, err := e.DB.HoldFiles(ctx, h.ID)
		if err != nil {
			return true, err
		}
		if digest, err := e.jobDigest(p, j, files); err != nil || digest == h.Digest { // in doubt, it stays
			e.holdChecks[h.ID] = holdCheck{content, time.Now()}
		} else if err := e.release(ctx, h, "the job's files changed: "); err != nil {
			return true, err
		}
	}
	return len(holds) > 0, err
}

// heldHosts returns the sorted hosts that a request must leave out.
func (e *Executor) heldHosts(ctx context.Context, q *model.Request) ([]string, error) {
	if !obeysHolds(q.Options) {
		return nil, nil
	}
	if some, err := e.releaseChanged(ctx, q.Project, q.Job); !some || err != nil {
		return nil, err
	}
	return e.DB.HeldHosts(ctx, q.Project, q.Job)
}

// skipIfHeld cancels a request that is about to start if all its hosts are held.
func (e *Executor) skipIfHeld(ctx context.Context, q *model.Request, held []string) (bool, error) {
	hosts := q.Options.Hosts
	if q.Listing != nil && len(q.Listing.Hosts) > 0 && (hosts == nil || q.Listing.Complete) {
		hosts = q.Listing.Hosts
	}
	if len(hosts) == 0 || len(held) == 0 || len(without(hosts, held)) > 0 {
		return false, nil
	}
	err := e.apply(ctx, q, queue.Cancel, because(model.CauseHeld, "Skipped: after an undo, a lockout or a failed gate, the job is held on all hosts of this run ("+hostList(hosts)+")."))
	if err == nil {
		e.Access.Log(ctx, "run not started", q.FullName(), "requested by "+q.Requester.Name+": "+q.Error)
	}
	return true, err
}

// withoutHeld removes hosts from a limit, which may be empty.
func withoutHeld(limit string, held []string, files *osuser.Files) string {
	if len(held) == 0 {
		return limit
	}
	parts := inventory.SplitPatterns(limit)
	if len(parts) == 0 {
		parts = []string{"all", "localhost"} // exclusions alone would also drop the implicit localhost
	}
	plain, lines := true, make([]string, len(held))
	for i, host := range held {
		if lines[i] = "!" + host; !plainHost(host) {
			lines[i], plain = "!~^"+regexp.QuoteMeta(host)+"$", false
		}
	}
	if text := strings.Join(lines, ","); plain && len(text) <= maxLimit {
		return strings.Join(append(parts, text), ",")
	}
	return strings.Join(append(parts, "@"+files.Add(strings.Join(lines, "\n")+"\n")), ",")
}

// Unreachable implements scheduler.Config.Unreachable. It leaves out held hosts, which cannot catch up.
func (e *Executor) Unreachable(ctx context.Context, job string, since time.Time) (map[string]time.Time, error) {
	hosts, err := e.DB.UnreachableHosts(ctx, job, since)
	if len(hosts) == 0 {
		return nil, err
	}
	project, name, _ := strings.Cut(job, "/")
	held, err := e.DB.HeldHosts(ctx, project, name)
	for _, host := range held {
		delete(hosts, host)
	}
	return hosts, err
}

// hostList names the first hosts of a list.
func hostList(hosts []string) string {
	const shown = 10
	if len(hosts) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(hosts[:shown], ", "), len(hosts)-shown)
	}
	return strings.Join(hosts, ", ")
}
