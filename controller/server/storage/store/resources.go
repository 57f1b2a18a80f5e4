package store

import (
	"context"
	"database/sql"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// maxJobResources bounds the resources of a job, which may write to a new directory in each run.
const maxJobResources = 20_000

// AddJobResources stores that a run has found resources of its job. Beyond maxJobResources, the
// older ones are forgotten, except those of the first run, which has configured the hosts.
func (tx *Tx) AddJobResources(ctx context.Context, run *IndexedRun, resources []string) error {
	for batch := range slices.Chunk(resources[:min(len(resources), maxJobResources)], 500) {
		args := []any{run.JobID, run.Started.UnixMilli()}
		var rows []string
		for _, resource := range batch {
			args = append(args, CleanText(resource))
			rows = append(rows, "($1, $2, $"+strconv.Itoa(len(args))+")")
		}
		if err := tx.execute(ctx, "INSERT INTO job_resources (job, at, resource) VALUES "+strings.Join(rows, ", ")+" ON CONFLICT DO NOTHING", args...); err != nil {
			return err
		}
	}
	return tx.execute(ctx, `DELETE FROM job_resources WHERE job = $1 AND at <
		(SELECT at FROM job_resources WHERE job = $1 ORDER BY at DESC LIMIT 1 OFFSET $2) AND at > (SELECT min(at) FROM job_resources WHERE job = $1)`,
		run.JobID, maxJobResources)
}

// OtherJobsWithResources returns those of some resources that other jobs have, by job.
func (r Reader) OtherJobsWithResources(ctx context.Context, job int64, resources []string) (map[int64][]string, error) {
	byJob := map[int64][]string{}
	for batch := range slices.Chunk(resources, 1000) {
		var f filter
		f.add("job <> ?", job)
		addIn(&f, "resource", batch)
		err := r.each(ctx, func(rows *sql.Rows) error {
			var other int64
			var resource string
			err := rows.Scan(&other, &resource)
			byJob[other] = append(byJob[other], resource)
			return err
		}, "SELECT job, resource FROM job_resources"+f.where(), f.args...)
		if err != nil {
			return nil, err
		}
	}
	return byJob, nil
}

// SharedHosts returns the names of the hosts of another job, by id, that are the same machines in a
// job of a project. Another project may have the same name for another machine.
func (r Reader) SharedHosts(ctx context.Context, project string, job, other int64, among Among) (map[int64]string, error) {
	prefix := project + "/"
	return selectMap[int64, string](ctx, r, `SELECT o.id, o.name FROM host_jobs h JOIN hosts o ON o.id = h.host JOIN jobs j ON j.id = h.job
		WHERE h.job = $1 AND (substr(j.name, 1, $2) = $3
		OR EXISTS (SELECT 1 FROM host_jobs own WHERE own.job = $4 AND own.host = h.host AND own.machine = h.machine AND own.machine <> ''))
		AND `+among.has("h.host"),
		other, utf8.RuneCountInString(prefix), prefix, job)
}
