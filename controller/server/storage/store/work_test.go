package store_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

// workHistory adds requests and runs, each a minute after the one before.
type workHistory struct {
	t   *testing.T
	db  *store.DB
	now time.Time
}

func (h *workHistory) write(do func(context.Context, *store.Tx) error) {
	h.t.Helper()
	h.now = h.now.Add(time.Minute)
	must(h.t, h.db.Update(h.t.Context(), func(tx *store.Tx) error { return do(h.t.Context(), tx) }))
}

// request adds a request whose reason is its name in the lists of the test.
func (h *workHistory) request(name, job string, o model.Options, state model.RequestState, cause model.Cause) *model.Request {
	q := &model.Request{State: state, Cause: cause, RunSpec: model.RunSpec{
		Project: "infra", Job: job, Options: o, Reason: name, Requester: model.Requester{Kind: model.ByUser, Name: "ana"}, Content: model.Content{Commit: "c0ffee"},
	}}
	h.write(func(ctx context.Context, tx *store.Tx) error {
		q.Requested = h.now
		return tx.AddRequest(ctx, q)
	})
	return q
}

func (h *workHistory) update(q *model.Request, change func(*model.Request)) {
	before := *q
	change(q)
	h.write(func(ctx context.Context, tx *store.Tx) error { return tx.UpdateRequest(ctx, &before, q) })
}

// run adds a run with a name as its title. As on a server, its request does not name it yet.
func (h *workHistory) run(name string, q *model.Request, state record.State) string {
	r := &store.IndexedRun{Run: model.Run{Title: name, State: state, User: "ben"}}
	if state == record.StateChanged {
		r.Changed = 1
	}
	if q != nil {
		h.update(q, func(q *model.Request) { q.State, q.Started = model.RequestRunning, h.now.Add(90*time.Second) })
		r.Request, r.Check, r.Owner = q.ID, q.Options.Check, model.Owner(q.FullName())
	}
	h.write(func(ctx context.Context, tx *store.Tx) error {
		r.ID, r.Started, r.Finished = h.now.Format("20060102-150405-abcd"), h.now, h.now.Add(time.Second)
		return tx.SaveRun(ctx, r)
	})
	return r.ID
}

func (h *workHistory) finished(name, job string, o model.Options, state record.State) string {
	q := h.request(name, job, o, model.RequestQueued, "")
	id := h.run(name, q, state)
	h.update(q, func(q *model.Request) { q.State, q.Run = model.RequestFinished, id })
	return id
}

func (h *workHistory) pipeline(name, job string, o model.Options, state model.PipelineState) model.Options {
	q := h.request(name, job, o, model.RequestQueued, "")
	h.update(q, func(q *model.Request) {
		q.State, q.Started = model.RequestFinished, h.now
		if state.Open() {
			q.State, q.Delegated = model.RequestRunning, true
		}
	})
	h.write(func(ctx context.Context, tx *store.Tx) error {
		return tx.UpdatePipeline(ctx, nil, &model.Pipeline{ID: q.ID, Project: "infra", Job: job, State: state, Started: h.now, Finished: h.now.Add(time.Hour)})
	})
	return model.Options{Parent: &model.Parent{Pipeline: q.ID}}
}

// list reads the list of work two rows at a time, and compares that with reading it at once.
func (h *workHistory) list(ctx context.Context, q model.WorkQuery) string {
	h.t.Helper()
	read := func(q model.WorkQuery, limit int) string {
		var names []string
		for q.Limit = limit; ; {
			keys, err := h.db.WorkKeys(ctx, q)
			must(h.t, err)
			rows, err := h.db.Work(ctx, keys, q.Host)
			must(h.t, err)
			if len(rows) == 0 {
				return strings.Join(names, " ")
			}
			for _, row := range rows {
				if row.Run != nil {
					names = append(names, row.Run.Title)
				} else {
					names = append(names, row.Request.Reason)
				}
			}
			q.Cursor.Advance(keys)
		}
	}
	whole := read(q, 100)
	if paged := read(q, 2); paged != whole {
		h.t.Errorf("%+v: got %q in batches, and %q at once", q, paged, whole)
	}
	return whole
}

func onWorkHistories(t *testing.T, test func(*workHistory)) {
	for engine, open := range map[string]func(*testing.T) *store.DB{
		"SQLite": func(t *testing.T) *store.DB {
			db, err := storetest.OpenFile(t, filepath.Join(t.TempDir(), "volant.db"))
			must(t, err)
			t.Cleanup(func() { must(t, db.Close()) })
			return db
		},
		"PostgreSQL": func(t *testing.T) *store.DB { return storetest.Connect(t, storetest.MigratedURL(t)) },
	} {
		t.Run(engine, func(t *testing.T) {
			h := &workHistory{t, open(t), time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)}
			h.fill()
			test(h)
		})
	}
}

func (h *workHistory) fill() {
	var none model.Options
	asked := h.request("asked", "site", none, model.RequestAwaitingApproval, "")
	h.finished("plan", "site", model.Options{Check: true, PlanFor: asked.ID}, record.StateChanged)
	h.run("terminal", nil, record.StateOK)
	steps := h.pipeline("steps", "release", none, model.PipelineSucceeded)
	h.finished("build", "build", steps, record.StateOK)
	h.finished("nestedwave", "ship", h.pipeline("ship", "ship", steps, model.PipelineSucceeded), record.StateChanged)
	h.request("rejected", "site", none, model.RequestCanceled, model.CauseRejected)
	halted := h.pipeline("halted", "site", none, model.PipelineHalted)
	h.finished("wave", "site", halted, record.StateSomeFailed)
	h.request("gated", "site", halted, model.RequestAwaitingApproval, "")
	h.request("broken", "site", model.Options{Check: true}, model.RequestFailed, model.CauseStartFailed)
	empty := h.request("empty", "site", none, model.RequestQueued, "")
	plan := h.finished("emptyplan", "site", model.Options{Check: true, PlanFor: empty.ID}, record.StateOK)
	h.update(empty, func(q *model.Request) {
		q.State, q.Run, q.Options.Plan = model.RequestFinished, plan, &model.PlanRef{Run: plan}
	})
	h.finished("plain", "site", none, record.StateFailed)
	h.run("starting", h.request("starting", "site", none, model.RequestQueued, ""), record.StateRunning)
	h.request("queued", "site", none, model.RequestQueued, "")
}

const allWork = "queued halted asked starting plain empty broken rejected steps terminal"

func TestWorkHasOneRowForEachRequest(t *testing.T) {
	onWorkHistories(t, func(h *workHistory) {
		for _, c := range []struct {
			query model.RunQuery
			kind  model.WorkKind
			want  string
		}{
			{want: allWork},
			{query: model.RunQuery{Ascending: true}, want: "asked terminal steps rejected halted broken empty plain starting queued"},
			{query: model.RunQuery{Order: "duration", State: "ok"}, want: "steps terminal empty"},
			{query: model.RunQuery{Order: "title", State: "ok", Ascending: true}, want: "steps empty terminal"},
			{query: model.RunQuery{Order: "status", State: "open", Ascending: true}, want: "asked halted starting queued"},
			{query: model.RunQuery{Order: "user", State: "failed"}, want: "plain broken"},
			{query: model.RunQuery{State: model.WorkFinished}, want: "plain empty broken rejected steps terminal"},
			{query: model.RunQuery{State: model.WorkAwaitingApproval}, want: "gated asked"},
			{query: model.RunQuery{State: model.WorkQueued}, want: "queued"},
			{query: model.RunQuery{State: "running"}, want: "starting"},
			{query: model.RunQuery{State: "bad"}, want: "halted plain broken rejected"},
			{query: model.RunQuery{State: "cancelled"}, want: "rejected"},
			{query: model.RunQuery{State: "changed"}, want: "steps"},
			{query: model.RunQuery{State: "some failed"}, want: "halted"},
			{query: model.RunQuery{Check: "yes"}, want: "broken"},
			{query: model.RunQuery{Drift: "no"}, want: allWork},
			{query: model.RunQuery{Drift: "yes"}},
			{query: model.RunQuery{Job: "infra/ship"}, want: "ship"},
			{query: model.RunQuery{Search: "REJECT"}, want: "rejected"},
			{query: model.RunQuery{Commit: "c0f", State: "bad"}, want: "halted broken rejected"},
			{query: model.RunQuery{Project: "other"}},
			{query: model.RunQuery{Host: "web1", Group: "web", User: "ana"}},
			{query: model.RunQuery{Since: h.now}, want: "queued"},
			{kind: model.WorkPipelines, want: "halted steps"},
			{kind: model.WorkRuns, want: "starting plain emptyplan wave nestedwave build terminal plan"},
		} {
			if got := h.list(h.t.Context(), model.WorkQuery{RunQuery: c.query, Kind: c.kind}); got != c.want {
				h.t.Errorf("%+v of the kind %q:\ngot  %q\nwant %q", c.query, c.kind, got, c.want)
			}
		}
	})
}

func TestWorkFollowsPermissions(t *testing.T) {
	onWorkHistories(t, func(h *workHistory) {
		for job, want := range map[string]string{"release": "steps", "ship": "ship", "build": "build", "other": ""} {
			rights := &model.Permissions{Projects: map[string]model.ProjectRights{"infra": {Jobs: map[string]model.Rights{job: model.RightView}}}}
			ctx := model.WithPermissions(h.t.Context(), rights)
			if got := h.list(ctx, model.WorkQuery{}); got != want {
				h.t.Errorf("with a right on %s: got %q, want %q", job, got, want)
			}
			if got := h.list(ctx, model.WorkQuery{RunQuery: model.RunQuery{State: "changed"}}); got != "" && job != "ship" {
				h.t.Errorf("with a right on %s: a filter finds %q through a hidden step", job, got)
			}
			users, err := h.db.RunUsers(ctx)
			if hasRuns := job == "ship" || job == "build"; err != nil || hasRuns != (len(users) == 1) {
				h.t.Errorf("with a right on %s: got the users %q, %v", job, users, err)
			}
		}
	})
}

func TestRunThatOutlivesItsPipelineGetsARow(t *testing.T) {
	onWorkHistories(t, func(h *workHistory) {
		h.write(func(ctx context.Context, tx *store.Tx) error { return tx.DeleteRequests(ctx, h.now, nil) })
		if got, want := h.list(h.t.Context(), model.WorkQuery{}), "queued halted asked starting plain emptyplan nestedwave build terminal"; got != want {
			h.t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestMigrationFindsThePartsOfRequests(t *testing.T) {
	onOldDatabases(t, schemaOf050, func(t *testing.T, old oldDatabase) {
		for i, r := range []struct{ name, options, run string }{
			{"rollout", `{}`, ""},
			{"plan", `{"check":true,"plan_for":1}`, "r2"},
			{"wave", `{"parent":{"pipeline":1,"stage":0,"kind":"wave"}}`, "r3"},
			{"empty", `{"plan":{"run":"r5"}}`, "r5"},
			{"emptyplan", `{"check":true,"plan_for":4}`, "r5"},
			{"orphan", `{"parent":{"pipeline":99,"stage":0,"kind":"wave"}}`, "r6"},
			{"check", `{"check":true}`, ""},
		} {
			id := i + 1
			old.exec(`INSERT INTO requests (project, job, state, options, who, reason, asked, run, spec) VALUES ('infra', 'site', 'over', '{}', 'ana', $1, $2, $3, $4)`,
				r.name, id, r.run, `{"project":"infra","job":"site","reason":"`+r.name+`","options":`+r.options+`}`)
			if r.run == fmt.Sprint("r", id) {
				old.exec(`INSERT INTO runs (id, title, command, state, code, begun, ended, who, machine, directory, origin, commit_id,
					branch, dirty, checked, limited, variables, tasks, ok, changed, failed, unreachable, states, size, modified, error, request)
					VALUES ($1, $2, '', 'ok', 0, $3, $3, '', '', '', '', '', '', false, false, '', '', 0, 0, 0, 0, 0, '', 0, 0, '', $3)`, r.run, r.name, id)
			}
		}
		old.exec(`INSERT INTO pipelines (id, project, job, kind, state, version, body) VALUES (1, 'infra', 'site', 'rollout', 'succeeded', 1, $1)`,
			`{"ID":1,"State":"succeeded","Started":"2026-01-01T00:00:00Z","Finished":"2026-01-01T01:00:00Z"}`)

		h := &workHistory{t: t, db: old.migrated()}
		for want, q := range map[string]model.RunQuery{
			"check orphan empty rollout": {},
			"rollout empty orphan":       {Order: "duration", Check: "no"},
		} {
			if got := h.list(t.Context(), model.WorkQuery{RunQuery: q}); got != want {
				t.Errorf("%+v: got %q, want %q", q, got, want)
			}
		}
	})
}
