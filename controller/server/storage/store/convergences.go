package store

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/model"
)

// ConvergingJobs returns the jobs that have a stored state or failure of convergence, as PROJECT/JOB.
func (r Reader) ConvergingJobs(ctx context.Context) ([]string, error) {
	stored, storedErr := r.jobsIn(ctx, "convergences")
	failed, err := selectAll(ctx, r, scanValue[string], "SELECT project || '/' || job FROM failures WHERE kind IN ($1, $2)",
		string(model.FailureConvergence), string(model.FailureFollow))
	names := append(stored, failed...)
	slices.Sort(names)
	return slices.Compact(names), cmp.Or(storedErr, err)
}

const selectConvergences = "SELECT body, version FROM convergences"

func scanConvergence(rows *sql.Rows, c *model.Convergence) error {
	return rows.Scan(jsonColumn{c}, &c.Version)
}

// Convergences returns stored states by project, job and host. Empty arguments do not filter.
func (r Reader) Convergences(ctx context.Context, project, job, host string) ([]model.Convergence, error) {
	conditions := []string{"TRUE"}
	var args []any
	for _, filter := range [][2]string{{"project", project}, {"job", job}, {"host", host}} {
		if filter[1] != "" {
			args = append(args, filter[1])
			conditions = append(conditions, fmt.Sprintf("%s = $%d", filter[0], len(args)))
		}
	}
	return selectAll(ctx, r, scanConvergence, selectConvergences+" WHERE "+strings.Join(conditions, " AND ")+" ORDER BY project, job, host", args...)
}

// StoppedConvergences returns the jobs whose convergence has stopped, as PROJECT/JOB.
func (r Reader) StoppedConvergences(ctx context.Context) ([]string, error) {
	return selectAll(ctx, r, scanValue[string], "SELECT project || '/' || job FROM convergences WHERE host = ''")
}

// SaveConvergence stores a state, or deletes it if its State is empty. It returns ErrRequestChanged
// unless the stored row still has c.Version. The host's status follows at the commit.
func (tx *Tx) SaveConvergence(ctx context.Context, c model.Convergence) error {
	body, err := json.Marshal(c)
	if err != nil {
		return err
	}
	const row = " WHERE project = $1 AND job = $2 AND host = $3 AND version = $4"
	args := []any{c.Project, c.Job, c.Host, c.Version, string(body)}
	query := "UPDATE convergences SET version = version + 1, body = $5" + row
	switch {
	case c.State == "":
		query, args = "DELETE FROM convergences"+row, args[:4]
	case c.Version == 0:
		query, args[3] = "INSERT INTO convergences (project, job, host, version, body) VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING", 1
	}
	if saved, err := tx.modifies(ctx, query, args...); !saved {
		return cmp.Or(err, ErrRequestChanged)
	}

	if tx.redesired == nil {
		tx.redesired = map[string][]string{}
	}
	tx.redesired[c.FullName()] = append(tx.redesired[c.FullName()], c.Host)
	return nil
}
