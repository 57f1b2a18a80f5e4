package store_test

import (
	"strconv"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
)

func TestStoredSentencesBecomeEvents(t *testing.T) {
	const (
		undone   = "Run 7 was partly undone: it ran commands whose effects are unknown, and some changes remain"
		due      = "These handlers are due until a user runs the job: reload, restart"
		restored = "The server was restored from a backup, so the host may have another revision"
	)
	cases := []struct {
		state, want    model.HostStatus
		cause, finding string
		text           string // of the first reason
	}{
		{state: model.HostInSync, text: "The last run applied the job completely"},
		{state: model.HostDrifted, finding: "Configure", text: "A check has found that the host has changed"},
		{state: model.HostFailed, finding: "Migrate", text: `The task "Migrate" failed`},
		{state: model.HostFailed, finding: undone, text: undone},
		{state: model.HostFailed, finding: due, text: due},
		{state: model.HostFailed, cause: "Rollout 12 failed a gate", text: "Rollout 12 failed a gate"},
		{state: model.HostUnreachable, text: "The last run could not reach the host"},
		{state: model.HostUnknown, cause: restored, text: restored},
		{state: model.HostPending, cause: "An ad hoc command may have changed the host. The secret db changed", text: "An input of the job has changed"},
		{state: model.HostPending, want: model.HostInSync, cause: "The host may keep changes of a rejected revision after the rollback in request 3: /x"},
	}

	onOldDatabases(t, schemaOf050, func(t *testing.T, old oldDatabase) {
		old.exec("INSERT INTO jobs (id, name, run, at, owner) VALUES (1, 'infra/site', 'r', 1000, 'infra/site')")
		for i, c := range cases {
			id, causeState := i+1, ""
			if c.cause != "" {
				causeState = string(c.state)
			}
			old.exec("INSERT INTO hosts (id, name, first_seen, last_seen) VALUES ($1, $2, 0, 0)", id, strconv.Itoa(i))
			old.exec("INSERT INTO texts (id, digest, body) VALUES ($1, $2, $3)", id, strconv.Itoa(i), c.finding)
			old.exec(`INSERT INTO findings (id, run, job, number, task, path, message, varied, state, at, hosts, members)
				VALUES ($1, 'r', 1, 1, $1, '', $1, FALSE, 'failed', 1000, 1, '')`, id)
			old.exec(`INSERT INTO host_jobs (job, host, state, since, at, run, finding, cause, cause_run, cause_state)
				VALUES (1, $1, $2, 2000, 1000, 'r', $1, $3, 'r', $4)`, id, string(c.state), c.cause, causeState)
		}
		old.exec("INSERT INTO convergences (project, job, host, version, body) VALUES ('infra', 'site', 'other', 1, $1)",
			`{"project":"infra","job":"site","host":"other","state":"pending","cause":"`+restored+`."}`)

		db, ctx := old.migrated(), t.Context()
		must(t, db.Update(ctx, func(tx *store.Tx) error { return tx.RebuildStatuses(ctx, 1, time.Now()) }))
		results, err := db.HostResults(ctx, 1)
		must(t, err)
		for i, c := range cases {
			r := results[strconv.Itoa(i)]
			keepsStatus := c.want == "" && r.Status == c.state && r.Since.UnixMilli() == 2000 && r.Reasons[0].Text() == c.text
			if !keepsStatus && r.Status != c.want {
				t.Errorf("expected the facts of %+v, got %+v", c, r)
			}
		}

		rows, err := db.Convergences(ctx, "infra", "site", "other")
		if err != nil || len(rows) != 1 || string(rows[0].Cause) != "restored" {
			t.Errorf("expected the kind of the cause in the state of convergence, got %+v, %v", rows, err)
		}
	})
}
