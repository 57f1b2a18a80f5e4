package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/pressly/goose/v3"

	"volant/controller/server/model"
	"volant/controller/server/status"
)

// factsMigration turns the statuses and sentences in host_jobs into typed facts. It keeps each
// status, and the server derives them again when it starts.
func factsMigration(words *strings.Replacer) *goose.Migration {
	migrate := func(ctx context.Context, tx *sql.Tx) error {
		if err := executeScript(ctx, tx, words.Replace(factsSchema)); err != nil {
			return fmt.Errorf("adding the facts of hosts: %w", err)
		}
		if err := convertResults(ctx, tx); err != nil {
			return fmt.Errorf("converting the statuses of hosts: %w", err)
		}
		if err := convertConvergenceCauses(ctx, tx); err != nil {
			return fmt.Errorf("converting the states of convergence: %w", err)
		}
		for _, column := range []string{"cause", "cause_run", "cause_state"} {
			if _, err := tx.ExecContext(ctx, "ALTER TABLE host_jobs DROP COLUMN "+column); err != nil {
				return fmt.Errorf("dropping the column %s of host_jobs: %w", column, err)
			}
		}
		return nil
	}
	return goose.NewGoMigration(57, &goose.GoFunc{RunTx: migrate}, nil)
}

const factsSchema = `ALTER TABLE host_jobs ADD COLUMN found TEXT NOT NULL DEFAULT 'ok';
ALTER TABLE host_jobs ADD COLUMN last TEXT NOT NULL DEFAULT '{"kind":"apply"}';
ALTER TABLE host_jobs ADD COLUMN applied BIGINT NOT NULL DEFAULT 0;
ALTER TABLE host_jobs ADD COLUMN events TEXT NOT NULL DEFAULT '';
ALTER TABLE host_jobs ADD COLUMN reasons TEXT NOT NULL DEFAULT '';
ALTER TABLE host_jobs ADD COLUMN departed BOOLEAN NOT NULL DEFAULT FALSE;
UPDATE host_jobs SET last = '{"kind":"check","skipped":true}' WHERE run IN (SELECT id FROM runs WHERE checked);
DROP INDEX host_jobs_silent;
CREATE INDEX host_jobs_silent ON host_jobs (host, job) WHERE found = 'silent';
CREATE TABLE job_resources (job BIGINT NOT NULL, resource TEXT NOT NULL, at BIGINT NOT NULL, PRIMARY KEY (job, resource)) $BY_KEY;
CREATE INDEX job_resources_resource ON job_resources (resource);
DROP TABLE leftovers;
UPDATE runs SET state = 'cancelled' WHERE state = 'interrupted' AND id IN (SELECT run FROM requests WHERE cause = 'canceled')`

// oldResult is a row of host_jobs up to schema 56.
type oldResult struct {
	job, host, finding  int64
	run, cause, task    string
	state               model.HostStatus
	at, since, restored time.Time
	check, undo, caused bool
	answered            bool
}

func convertResults(ctx context.Context, tx *sql.Tx) error {
	var results []oldResult
	err := eachRow(ctx, tx, func(rows *sql.Rows) error {
		var r oldResult
		err := rows.Scan(&r.job, &r.host, &r.finding, &r.run, &r.cause, &r.task, &r.state,
			unixMillis{&r.at}, unixMillis{&r.since}, unixMillis{&r.restored}, &r.check, &r.undo, &r.caused, &r.answered)
		results = append(results, r)
		return err
	}, `SELECT h.job, h.host, coalesce(f.id, 0), h.run, CASE WHEN h.cause_run = h.run THEN h.cause ELSE '' END, coalesce(t.body, ''), h.state,
		h.at, h.since, CASE WHEN j.owner = j.name THEN (SELECT max(at) FROM restores) ELSE 0 END,
		coalesce(r.checked, FALSE), coalesce(r.command, '') = 'undo', h.cause_run = h.run AND h.cause_state = h.state,
		h.state = 'silent' AND coalesce(o.last_seen, 0) > coalesce(r.ended, h.at)
		FROM host_jobs h LEFT JOIN jobs j ON j.id = h.job LEFT JOIN hosts o ON o.id = h.host LEFT JOIN runs r ON r.id = h.run
		LEFT JOIN findings f ON f.id = h.finding AND f.run = h.run LEFT JOIN texts t ON t.id = f.task WHERE h.state <> 'ok'`)
	if err != nil {
		return err
	}

	for _, r := range results {
		row := factsRow{Facts: r.facts()}
		if err := row.decide(status.Desired{}); err != nil {
			return err
		}
		s := row.stored
		_, err := tx.ExecContext(ctx, "UPDATE host_jobs SET found = $1, last = $2, events = $3, finding = $4 WHERE job = $5 AND host = $6",
			string(s.found), s.last, s.events, nullID(s.finding), r.job, r.host)
		if err != nil {
			return err
		}
	}
	return nil
}

// oldSentences has the starts of the causes and findings that earlier releases stored. A sentence
// without a kind becomes no event. Those about a rejected revision's leftovers and about another
// job's release did not show that the host differs from its own revision.
var oldSentences = sync.OnceValue(func() map[string]model.ReasonKind {
	return map[string]model.ReasonKind{
		"The host was rebuilt":                          "", // the column rebuilt has it
		"The host may keep changes of a rejected":       "",
		"Another job has released a change of":          "",
		"Another job has found that the host may be":    model.ReasonOtherMachine,
		"The host runs a rejected revision":             model.ReasonRejected,
		"An undo is in progress":                        model.ReasonUndoing,
		"The groups or variables of the host have":      model.ReasonConfigured,
		"The server was restored":                       model.ReasonRestored,
		"The check has skipped commands":                model.ReasonUnevaluated,
		"An ad hoc command may have changed":            model.ReasonAdhoc,
		"The host has left the groups":                  model.ReasonUnselected,
		"The host was out of the groups":                model.ReasonRejoined,
		"The host was out of the inventory":             model.ReasonReturned,
		"The resident agent is missing":                 model.ReasonAgentLost,
		"The agent is unreachable":                      model.ReasonAgentUnreachable,
		"The host may have a part of another revision":  model.ReasonPartOfOther,
		"The host has an unreleased change":             model.ReasonUnreleased,
		"The host has an unreleased revision":           model.ReasonOutdated,
		"A watched resource has changed":                model.ReasonUncheckedChange,
		"A group has another order, and no check":       model.ReasonOrderChanged,
		"A secret cannot be read":                       model.ReasonInputUnreadable,
		"The inventory cannot be listed":                model.ReasonInputUnreadable,
		"A secret from a command may have changed":      model.ReasonSecretExpired,
		"The run ended before the host's last task":     model.ReasonStopped,
		"A run with launch options, or one that was":    model.ReasonPartialRun,
		"An undo was killed":                            model.ReasonUndoKilled,
		"An undo was reversed":                          model.ReasonUndoReversed,
		"An undo did not finish":                        model.ReasonUndoFailed,
		"The host is still drained":                     model.ReasonDrained,
		"These handlers are due until a user runs the ": model.ReasonHandlersDue,
	}
})

// oldUndoSentences has the states of reversals by what followed "Run ID ".
var oldUndoSentences = sync.OnceValue(func() map[string]string {
	return map[string]string{
		"was undone": "undone", "was partly undone": "partly_undone", "was undone with conflicts": "conflict", "could not be undone": "failed",
		"did not disarm its lockout timer": "armed", "was not confirmed by a new login": "unconfirmed",
		"was reverted after a lockout": "reverted", "was reverted only as far as access after a lockout": "access_restored",
	}
})

// oldEvent returns the event of a stored sentence. It has no kind if the sentence stands for none.
func oldEvent(text string) (e model.Event, known bool) {
	for start, kind := range oldSentences() {
		if !strings.HasPrefix(text, start) {
			continue
		}
		e.Kind = kind
		if _, names, found := strings.Cut(text, ": "); found && (kind == model.ReasonHandlersDue || kind == model.ReasonInputUnreadable) {
			e.Names = strings.Split(names, ", ")
		}
		return e, true
	}

	words := strings.SplitN(text, " ", 3)
	if len(words) < 3 {
		return e, false
	}
	what, details, _ := strings.Cut(words[2], ": ")
	rollout, err := strconv.ParseInt(words[1], 10, 64)
	switch isOfRollout := words[0] == "Rollout" && err == nil; {
	case isOfRollout && what == "failed a gate":
		return model.Event{Kind: model.ReasonGateFailed, Request: rollout}, true
	case isOfRollout && strings.HasPrefix(what, "failed, and its undo left the host alone"):
		return model.Event{Kind: model.ReasonUndoFailed, Request: rollout, Undo: model.UndoOutcome{State: "left_alone"}}, true
	case words[0] != "Run" || oldUndoSentences()[what] == "":
		return e, false
	}

	e.Kind = model.ReasonUndoFailed
	if what == "was undone" {
		e.Kind = model.ReasonUndone
	}
	e.Undo = model.UndoOutcome{
		Target: words[1], State: oldUndoSentences()[what],
		ChangesRemain: strings.Contains(details, "changes remain"), UnknownEffects: strings.Contains(details, "commands"),
	}
	return e, true
}

// facts returns what a row says.
func (r oldResult) facts() status.Facts {
	f := status.Facts{Last: status.Visit{Run: r.run, At: r.at, Found: r.state, Finding: r.finding, Kind: status.ApplyVisit}}
	if r.check {
		f.Last.Kind, f.Last.Skipped = status.CheckVisit, true
	} else if r.undo {
		f.Last.Kind = status.UndoVisit
	}
	f.Last.Partial = !r.caused && (r.state == model.HostFailed || r.state == model.HostUnknown)

	switch e, known := oldEvent(r.task); {
	case r.caused:
		f.Last.Found = model.HostInSync
	case known && e.Kind != "":
		e.At, e.Run, f.Last.Finding = r.at, r.run, 0
		f.Set(e)
		if e.Kind == model.ReasonGateFailed { // it may pass after all
			f.Last.Found, f.Last.Partial = model.HostInSync, r.check
		}
	case r.state == model.HostFailed:
		e = model.Event{Kind: model.ReasonTaskFailed, At: r.at, Run: r.run, Finding: r.finding}
		if r.finding != 0 {
			e.Names = []string{r.task}
		}
		f.Set(e)
	}

	if r.cause != "" {
		r.addCause(&f)
	}
	if r.answered {
		f.Set(model.Event{Kind: model.ReasonReconnected, At: r.since})
	}
	if r.at.Before(r.restored) {
		f.Set(model.Event{Kind: model.ReasonRestored, At: r.restored})
	}
	return f
}

// addCause adds the events of a cause. One of an ad hoc command or of groups may precede another.
func (r oldResult) addCause(f *status.Facts) {
	e, known := oldEvent(r.cause)
	if !known {
		e.Kind = model.ReasonInputChanged
		if strings.Contains(r.cause, ", and a handler or task that reads it") {
			e.Inputs = []model.InputChange{{Unread: true}}
		}
	}
	if e.Kind != "" {
		e.At = r.since
		if e.At.Before(r.at) {
			e.At = r.at
		}
		e.Run = r.run
		f.Set(e)
	}

	mayPrecede := e.Kind == model.ReasonAdhoc || e.Kind == model.ReasonUnselected || e.Kind == model.ReasonRejoined
	if _, rest, found := strings.Cut(r.cause, ". "); found && mayPrecede {
		r.cause = rest
		r.addCause(f)
	}
}

// convertConvergenceCauses replaces the sentence in the key cause by its kind.
func convertConvergenceCauses(ctx context.Context, tx *sql.Tx) error {
	bodies := map[[3]string]map[string]json.RawMessage{}
	err := eachRow(ctx, tx, func(rows *sql.Rows) error {
		var key [3]string
		var body map[string]json.RawMessage
		err := rows.Scan(&key[0], &key[1], &key[2], jsonColumn{&body})
		bodies[key] = body
		return err
	}, `SELECT project, job, host, body FROM convergences WHERE body LIKE '%"cause":%'`)
	if err != nil {
		return err
	}

	for key, body := range bodies {
		var cause string
		if json.Unmarshal(body["cause"], &cause) != nil || cause == "" {
			continue
		}
		e, _ := oldEvent(cause)
		if e.Kind == "" {
			e.Kind = model.ReasonInputChanged
		}
		body["cause"] = json.RawMessage(strconv.Quote(string(e.Kind)))
		text, err := json.Marshal(body)
		if err == nil {
			_, err = tx.ExecContext(ctx, "UPDATE convergences SET body = $1 WHERE project = $2 AND job = $3 AND host = $4", string(text), key[0], key[1], key[2])
		}
		if err != nil {
			return err
		}
	}
	return nil
}
