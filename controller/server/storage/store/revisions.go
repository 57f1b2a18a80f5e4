package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
)

// StoredJournal is a journal with its stored text. It must not be modified.
type StoredJournal struct {
	revision.Journal
	text string
}

// RevisionJournal returns the stored revisions of a job, or a zero journal. It decodes the journal,
// which names every host, only if that differs from the known one.
func (r Reader) RevisionJournal(ctx context.Context, project, job string, known StoredJournal) (StoredJournal, error) {
	text, err := selectValue[string](ctx, r, "SELECT journal FROM revisions WHERE project = $1 AND job = $2", project, job)
	if text == "" || err != nil {
		return StoredJournal{}, err
	}
	if text == known.text {
		return known, nil
	}
	stored := StoredJournal{text: text}
	if err := json.Unmarshal([]byte(text), &stored.Journal); err != nil {
		return StoredJournal{}, fmt.Errorf("decoding the revisions of %s/%s: %w", project, job, err)
	}
	return stored, nil
}

// SaveRevisionJournal stores the revisions of a job.
func (tx *Tx) SaveRevisionJournal(ctx context.Context, project, job string, j revision.Journal) error {
	journal, _ := json.Marshal(j) // texts, numbers and times
	return tx.execute(ctx, `INSERT INTO revisions (project, job, journal) VALUES ($1, $2, $3)
		ON CONFLICT (project, job) DO UPDATE SET journal = excluded.journal`, project, job, string(journal))
}

// ReleasedCommits returns the commits of the releases in the stored journals of a project's jobs.
// They may repeat.
func (r Reader) ReleasedCommits(ctx context.Context, project string) (commits []string, _ error) {
	journals, err := selectAll(ctx, r, scanJSON[revision.Journal], "SELECT journal FROM revisions WHERE project = $1", project)
	for _, j := range journals {
		for _, e := range j.Events {
			if e.Verdict == revision.Released {
				commits = append(commits, e.Content.Commit)
			}
		}
	}
	return commits, err
}

// RequestedJobs returns each PROJECT/JOB that has a request.
func (r Reader) RequestedJobs(ctx context.Context) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], "SELECT project || '/' || job FROM requests GROUP BY project, job")
}

// AppliedRequestIDs returns the latest requests of a job from an ID on that have started and are
// not known to be checks, the newest first.
func (r Reader) AppliedRequestIDs(ctx context.Context, project, job string, from int64, limit int) ([]int64, error) {
	const query = `SELECT id FROM requests WHERE project = $1 AND job = $2 AND id >= $3 AND begun > 0
		AND NOT EXISTS (SELECT 1 FROM runs r WHERE r.id = requests.run AND r.checked AND r.request = requests.id)`
	return selectAll(ctx, r, scanValue[int64], fmt.Sprintf("%s ORDER BY id DESC LIMIT %d", query, limit), project, job, from)
}

// RequestsByID returns those of some requests that exist, in any order.
func (r Reader) RequestsByID(ctx context.Context, ids []int64) ([]*model.Request, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	return r.requests(ctx, selectRequests+"id IN "+idList(ids))
}

// Specs has decoded specs by their stored text. Neither it nor they may be modified.
type Specs map[string]model.RunSpec

// RereadRequests is RequestsByID for a caller who sees everything and reads the same requests again
// and again. It decodes only the specs that are not known, and returns those of this call.
func (r Reader) RereadRequests(ctx context.Context, ids []int64, known Specs) ([]*model.Request, Specs, error) {
	if len(ids) == 0 {
		return nil, nil, nil
	}

	specs := make(Specs, len(ids))
	list, err := selectAll(ctx, r, func(rows *sql.Rows, into **model.Request) error {
		q := &model.Request{}
		*into = q
		text, err := scanWithoutSpec(rows, q)
		if err != nil {
			return err
		}
		if spec, ok := known[text]; ok {
			q.RunSpec = spec
		} else {
			setSpec(q, text)
		}
		if !q.Unsupported {
			specs[text] = q.RunSpec
		}
		return nil
	}, selectRequests+"id IN "+idList(ids))
	return list, specs, err
}

// ChangingRequestsAfter returns the first requests after q in its job whose runs may have changed a
// host, the oldest first. It leaves out repairs and convergence runs.
func (r Reader) ChangingRequestsAfter(ctx context.Context, q *model.Request, limit int) ([]*model.Request, error) {
	const where = `project = $1 AND job = $2 AND id > $3 AND who NOT IN ($4, $5)
		AND EXISTS (SELECT 1 FROM runs r WHERE r.id = requests.run AND NOT r.checked AND r.state <> 'ok')`
	return r.requests(ctx, fmt.Sprintf("%s%s ORDER BY id LIMIT %d", selectRequests, where, limit),
		q.Project, q.Job, q.ID, string(model.ByConverge), string(model.ByRemediation))
}

// RequestOfRun returns the request of an indexed run, or nil.
func (r Reader) RequestOfRun(ctx context.Context, run string) (*model.Request, error) {
	return r.oneRequest(ctx, "id = (SELECT r.request FROM runs r WHERE r.id = $1) AND run IN ('', $1)", run)
}

// HostsDepartedBetween returns the hosts that last left, expired or were replaced between two
// times.
func (r Reader) HostsDepartedBetween(ctx context.Context, from, to time.Time) (map[string]bool, error) {
	return selectMap[string, bool](ctx, r, "SELECT name, TRUE FROM departures WHERE until >= $1 AND until <= $2", from.UnixMilli(), to.UnixMilli())
}

// FormerHosts returns the hosts that have left PROJECT/JOB.
func (r Reader) FormerHosts(ctx context.Context, job string) (map[string]bool, error) {
	return selectMap[string, bool](ctx, r, formerHosts, job)
}

// FormerHost is FormerHosts for only one host.
func (r Reader) FormerHost(ctx context.Context, job, host string) (map[string]bool, error) {
	return selectMap[string, bool](ctx, r, formerHosts+" AND o.name = $2", job, host)
}

// FormerHostsAmong is FormerHosts for some hosts.
func (r Reader) FormerHostsAmong(ctx context.Context, job string, among Among) (map[string]bool, error) {
	return selectMap[string, bool](ctx, r, formerHosts+" AND "+among.has("h.host"), job)
}

// FormerHostsByID returns the names of FormerHostsAmong by their ids.
func (r Reader) FormerHostsByID(ctx context.Context, job string, among Among) (map[int64]string, error) {
	return selectMap[int64, string](ctx, r, "SELECT o.id, o.name"+fromFormerHosts+" AND "+among.has("h.host"), job)
}

const formerHosts = "SELECT o.name, TRUE" + fromFormerHosts

const fromFormerHosts = hostJobsWithInventories + ` JOIN hosts o ON o.id = h.host
	WHERE h.job = (SELECT id FROM jobs WHERE name = $1) AND NOT ` + currentResult

// DifferingChecks returns the requests of the checks that are the last run of a job on a host, and would change it.
func (r Reader) DifferingChecks(ctx context.Context) ([]int64, error) {
	return selectAll(ctx, r, scanValue[int64], `SELECT request FROM runs WHERE checked AND request > 0 AND origin = ''
		AND id IN (SELECT run FROM host_jobs WHERE state <> 'ok' AND found IN ($1, $2))`, string(model.HostDrifted), string(model.HostPending))
}

// SetPendingMembers sets Finding.Pending.
func (tx *Tx) SetPendingMembers(ctx context.Context, finding int64, members string) error {
	if err := tx.LockIndex(ctx); err != nil { // a finding is shared by hosts
		return err
	}
	return tx.execute(ctx, "UPDATE findings SET pending = $1 WHERE id = $2", members, finding)
}

// RunOutcomes returns a run with its start, its state, its host set and their outcomes, or nil.
func (r Reader) RunOutcomes(ctx context.Context, id string) (*IndexedRun, error) {
	return selectOne(ctx, r, func(rows *sql.Rows, run *IndexedRun) error {
		return rows.Scan(&run.ID, &run.State, &run.HostSet, &run.Outcomes, &run.StoppedOutcomes, &run.Offline, unixMillis{&run.Started}, &run.HostSetDigest)
	}, `SELECT id, state, coalesce(host_set, 0), states, stopped_states, offline, begun,
		coalesce((SELECT s.digest FROM host_sets s WHERE s.id = runs.host_set), '') FROM runs WHERE id = $1`, id)
}

// HostSetNames returns the names of the hosts of a set, by their places.
func (r Reader) HostSetNames(ctx context.Context, set int64) (map[int]string, error) {
	return selectMap[int, string](ctx, r, hostSetNames, set)
}

// HostSetName is HostSetNames for only one host.
func (r Reader) HostSetName(ctx context.Context, set int64, host string) (map[int]string, error) {
	return selectMap[int, string](ctx, r, hostSetNames+" AND h.name = $2", set, host)
}

// Without the cast, SQLite prepares the query again at each call.
const hostSetNames = "SELECT s.place, h.name FROM set_hosts s JOIN hosts h ON h.id = s.host WHERE s.host_set = CAST($1 AS BIGINT)"

// JobReversals returns the undos and lockout reverts of a job's runs that have changed hosts.
func (r Reader) JobReversals(ctx context.Context, job string) ([]model.Reversal, error) {
	return r.selectReversals(ctx, "t.job = (SELECT id FROM jobs WHERE name = $1) AND NOT v.checked AND v.state IN ('undone', 'partly_undone', 'conflict', 'reverted')", job)
}

// ChangedHosts returns the ids of a run's hosts by their places, and the Members of its findings
// that are changes. Both are empty if there are none.
func (r Reader) ChangedHosts(ctx context.Context, run string) (hosts map[int]int, members []string, err error) {
	members, err = r.ChangedMembers(ctx, run)
	if len(members) == 0 || err != nil {
		return nil, nil, err
	}
	hosts, err = hostsByPlace(ctx, r, run)
	return hosts, members, err
}

// ChangedMembers returns the Members of a run's findings that are changes.
func (r Reader) ChangedMembers(ctx context.Context, run string) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], "SELECT DISTINCT members FROM findings WHERE run = $1 AND state = 'changed' ORDER BY members", run)
}

// HasFindings reports whether a run has findings. They expire before the run does.
func (r Reader) HasFindings(ctx context.Context, run string) (bool, error) {
	return selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1 FROM findings WHERE run = $1)", run)
}

func hostsByPlace(ctx context.Context, r Reader, run string) (map[int]int, error) {
	return selectMap[int, int](ctx, r, "SELECT s.place, s.host FROM set_hosts s JOIN runs r ON r.host_set = s.host_set WHERE r.id = $1", run)
}
