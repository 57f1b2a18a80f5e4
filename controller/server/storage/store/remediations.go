package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"strings"

	"volant/controller/server/status/remediation"
)

// RemediatedJobs returns each PROJECT/JOB that has a state of remediation, sorted.
func (r Reader) RemediatedJobs(ctx context.Context) ([]string, error) {
	return r.jobsIn(ctx, "remediations")
}

// Remediation returns the state of PROJECT/JOB. It is never nil.
func (r Reader) Remediation(ctx context.Context, name string) (remediation.State, error) {
	project, job, _ := strings.Cut(name, "/")
	return selectKeyed(ctx, r, func(rows *sql.Rows, host *string, h *remediation.Host) error { return rows.Scan(host, jsonColumn{h}) },
		"SELECT host, body FROM remediations WHERE project = $1 AND job = $2", project, job)
}

// RemediationChanges returns the JSON of the hosts whose entries differ between two states.
func RemediationChanges(before, after remediation.State) map[string]string {
	changes := map[string]string{}
	for _, state := range []remediation.State{before, after} {
		for host := range state {
			was, _ := json.Marshal(before[host]) // texts, numbers and times
			if is, _ := json.Marshal(after[host]); string(is) != string(was) {
				changes[host] = string(is)
			}
		}
	}
	return changes
}

// UpdateRemediation stores the state of PROJECT/JOB. It returns ErrRequestChanged unless before is what is stored.
func (tx *Tx) UpdateRemediation(ctx context.Context, name string, before, after remediation.State) error {
	stored, err := tx.Remediation(ctx, name)
	if err != nil {
		return err
	}
	if len(RemediationChanges(before, stored)) > 0 {
		return ErrRequestChanged
	}
	project, job, _ := strings.Cut(name, "/")
	for host, body := range RemediationChanges(before, after) {
		if body == "{}" {
			err = tx.execute(ctx, "DELETE FROM remediations WHERE project = $1 AND job = $2 AND host = $3", project, job, host)
		} else {
			err = tx.execute(ctx, `INSERT INTO remediations (project, job, host, body) VALUES ($1, $2, $3, $4)
				ON CONFLICT (project, job, host) DO UPDATE SET body = excluded.body`, project, job, host, body)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// JobID returns the id of PROJECT/JOB in the index, or 0.
func (r Reader) JobID(ctx context.Context, name string) (int64, error) {
	return selectValue[int64](ctx, r, "SELECT id FROM jobs WHERE name = $1", name)
}

// HostRun is a run with its outcome on one host. It has what a comparison of content needs.
type HostRun struct {
	IndexedRun
	Outcome byte
}

// LatestHostRun returns the latest run of a job on a host that match accepts, or nil. It looks either
// at checks in which some host was in sync, or at runs outside check mode.
func (r Reader) LatestHostRun(ctx context.Context, job int64, host string, check bool, match func(*HostRun) bool) (*HostRun, error) {
	mode := "NOT r.checked"
	if check {
		mode = "r.checked AND r.ok > 0"
	}
	for before := "~"; ; {
		runs, err := selectAll(ctx, r, func(rows *sql.Rows, h *HostRun) error {
			var place int
			err := rows.Scan(&h.ID, unixMillis{&h.Started}, &h.State, &h.Request, &h.Sender, &h.Commit, &h.Inventory, &h.Inputs, &h.Outcomes, &place)
			h.Check, h.Outcome = check, h.Outcomes.at(place)
			return err
		}, `SELECT r.id, r.begun, r.state, r.request, r.origin, r.commit_id, r.inventory, r.inputs, r.states, s.place FROM runs r CROSS JOIN set_hosts s
			WHERE r.job = $1 AND r.id < $2 AND `+mode+` AND s.host_set = r.host_set AND s.host = (SELECT id FROM hosts WHERE name = $3)
			ORDER BY r.id DESC LIMIT 50`, job, before, host)
		if len(runs) == 0 {
			return nil, err
		}
		for i := range runs {
			if match(&runs[i]) {
				return &runs[i], err
			}
		}
		before = runs[len(runs)-1].ID
	}
}

// RunInputs returns the digests of a run's inputs, or nil.
func (r Reader) RunInputs(ctx context.Context, run string) (map[string]string, error) {
	key, err := selectValue[string](ctx, r, "SELECT inputs FROM runs WHERE id = $1", run)
	if err != nil {
		return nil, err
	}
	return r.Content(ctx, key)
}
