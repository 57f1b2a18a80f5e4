package store

import (
	"context"
	"database/sql"
	"encoding/base64"
	"errors"
	"strconv"

	"volant/controller/server/model"
)

// EnrolledHostsAfter returns the first enrolled hosts whose names sort after a name, by name.
func (r Reader) EnrolledHostsAfter(ctx context.Context, name string, limit int) ([]model.EnrolledHost, error) {
	return selectAll(ctx, r, scanEnrolledHost, selectEnrolledHosts+" WHERE name > $1 ORDER BY name LIMIT "+strconv.Itoa(limit), name)
}

// EnrolledSummaries returns all enrolled hosts by name, with only the fields by which a list
// filters and sorts. Hosts share their Groups and Jobs, which must not be modified.
func (r Reader) EnrolledSummaries(ctx context.Context) ([]*model.EnrolledHost, error) {
	var lists decoded[[]string]
	return selectAll(ctx, r, func(rows *sql.Rows, into **model.EnrolledHost) error {
		h := &model.EnrolledHost{}
		var key, groups, jobs string
		if err := rows.Scan(&h.Name, &key, &groups, &jobs, &h.Project, &h.Address, &h.Release, &h.System); err != nil {
			return err
		}

		var keyErr, groupsErr, jobsErr error
		h.Agent, keyErr = base64.StdEncoding.DecodeString(key)
		h.Groups, groupsErr = lists.of(groups)
		h.Jobs, jobsErr = lists.of(jobs)
		*into = h
		return errors.Join(keyErr, groupsErr, jobsErr)
	}, "SELECT name, agent, host_groups, job_names, project, address, release, system FROM callers ORDER BY name")
}
