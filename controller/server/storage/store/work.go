package store

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"volant/controller/server/model"
)

// The list of work is merged from three sequences, each of which an index sorts by time. So a page
// without filters reads only its own rows, however long the history is.

// WorkKeys returns the first q.Limit keys of the list of work. In the default order, open requests
// come first, and then the latest rows.
func (r Reader) WorkKeys(ctx context.Context, q model.WorkQuery) ([]model.WorkKey, error) {
	var keys [len(q.Cursor)][]model.WorkKey
	for i := range keys {
		source := model.WorkSource(i)
		query, args := r.workQuery(ctx, q, source)
		if query == "" {
			continue
		}
		var err error
		keys[i], err = selectAll(ctx, r, func(rows *sql.Rows, k *model.WorkKey) error {
			k.Source = source
			id, value := any(&k.Request), any(&k.Number)
			if source == model.WorkOfRuns {
				id = &k.Run
			}
			if sortsByText(q.Order) {
				value = &k.Text
			}
			return rows.Scan(id, value, &k.Unsuccessful)
		}, query, args...)
		if err != nil {
			return nil, err
		}
	}

	open, others := keys[model.WorkOfOpenRequests], mergeWork(keys[model.WorkOfClosedRequests], keys[model.WorkOfRuns], q.Ascending)
	all := slices.Concat(open, others)
	if runOrders[q.Order] != "" || q.Ascending {
		all = mergeWork(open, others, q.Ascending)
	}
	return all[:min(len(all), q.Limit)], nil
}

func sortsByText(order string) bool { return runOrders[order] != "" && order != "duration" }

// mergeWork merges two sequences and keeps the order of each. Sorting would not do: runs come in
// the order of their IDs, which differs from that of their times within a second, so a row could
// be on two pages.
func mergeWork(a, b []model.WorkKey, ascending bool) (merged []model.WorkKey) {
	for len(a) > 0 && len(b) > 0 {
		order := cmp.Or(strings.Compare(a[0].Text, b[0].Text), cmp.Compare(a[0].Number, b[0].Number))
		if order == 0 || order < 0 == ascending {
			merged, a = append(merged, a[0]), a[1:]
		} else {
			merged, b = append(merged, b[0]), b[1:]
		}
	}
	return slices.Concat(merged, a, b)
}

// workQuery returns the query for the keys of a source, or "" if the filters exclude it.
func (r Reader) workQuery(ctx context.Context, q model.WorkQuery, source model.WorkSource) (query string, args []any) {
	var f filter
	var from, id, value, state string
	if source == model.WorkOfRuns {
		if q.Kind == model.WorkPipelines || q.Kind == model.WorkRequests {
			return "", nil
		}
		f, from = r.runWorkFilter(ctx, q), "runs r"
		if q.Host != "" {
			from += runsWithHosts
		}
		id, value, state = "r.id", cmp.Or(runOrders[q.Order], "r.begun"), "r.state"
	} else {
		if q.Kind == model.WorkRuns {
			return "", nil
		}
		f, from = r.requestWorkFilter(ctx, q, source == model.WorkOfOpenRequests), "requests q"
		id, value, state = "q.id", cmp.Or(requestWorkOrder(q.Order), requestTime), requestWorkState
	}

	direction, follows := " DESC", " < "
	if q.Ascending {
		direction, follows = "", " > "
	}
	order, last := value+direction+", "+id+direction, q.Cursor[source]
	byID := source == model.WorkOfRuns && runOrders[q.Order] == ""
	if byID {
		order = id + direction
	}
	switch {
	case last == nil:
	case byID:
		f.add(id+follows+"?", last.Run)
	default:
		f.add("("+value+", "+id+")"+follows+"(?, ?)", cursorValues(*last, q.Order)...)
	}
	return fmt.Sprintf("SELECT %s, %s, %s IN %s FROM %s%s ORDER BY %s LIMIT %d", id, value, state, unsuccessfulStates, from, f.where(), order, q.Limit), f.args
}

// cursorValues returns the sort value and the ID of a key.
func cursorValues(k model.WorkKey, order string) []any {
	values := []any{k.Number, k.Request}
	if sortsByText(order) {
		values[0] = k.Text
	}
	if k.Source == model.WorkOfRuns {
		values[1] = k.Run
	}
	return values
}

// Work returns the rows that have some keys, except those that were deleted meanwhile. Unless host
// is "", the keys are those of a query for it, and the runs have its outcome.
func (r Reader) Work(ctx context.Context, keys []model.WorkKey, host string) ([]model.Work, error) {
	var runIDs []string
	var requestIDs []int64
	for _, k := range keys {
		if k.Source == model.WorkOfRuns {
			runIDs = append(runIDs, k.Run)
		} else {
			requestIDs = append(requestIDs, k.Request)
		}
	}
	runs, err := r.runWork(ctx, runIDs, host)
	if err != nil {
		return nil, err
	}
	requests, err := r.requestWork(ctx, requestIDs)
	if err != nil {
		return nil, err
	}

	var rows []model.Work
	for _, k := range keys {
		if row := cmp.Or(runs[k.Run], requests[k.Request]); row != (model.Work{}) {
			rows = append(rows, row)
		}
	}
	return rows, nil
}

func (r Reader) runWork(ctx context.Context, ids []string, host string) (map[string]model.Work, error) {
	rows := map[string]model.Work{}
	for batch := range slices.Chunk(ids, maxRuns) {
		runs, err := r.Runs(ctx, model.RunQuery{IDs: batch, Host: host})
		if err == nil {
			err = r.SetParents(ctx, runs)
		}
		if err != nil {
			return nil, err
		}
		for _, run := range runs {
			rows[run.ID] = model.Work{Run: run}
		}
	}
	return rows, nil
}

func (r Reader) requestWork(ctx context.Context, ids []int64) (map[int64]model.Work, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	requests, err := r.requests(ctx, selectRequests+"id IN "+idList(ids))
	if err != nil {
		return nil, err
	}
	pipelines, err := r.pipelineHeads(ctx, " WHERE id IN "+idList(ids))
	if err != nil {
		return nil, err
	}

	rows := map[int64]model.Work{}
	for _, q := range requests {
		rows[q.ID] = model.Work{Request: q}
	}
	for _, p := range pipelines {
		if q := rows[p.ID].Request; q != nil && q.Pipeline != "" {
			rows[p.ID] = model.Work{Request: q, Pipeline: p}
		}
	}
	return rows, nil
}
