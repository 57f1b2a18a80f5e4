package store

import (
	"context"
	"fmt"

	"volant/controller/server/model"
)

// requestOrders has what the values of RequestQuery.Order sort by, before the ID.
var requestOrders = map[string]string{"job": "project || '/' || job", "user": "who", "status": "state || ' ' || cause"}

// Requests lists requests, by default the newest first.
func (r Reader) Requests(ctx context.Context, q model.RequestQuery) ([]*model.Request, error) {
	f, direction, follows := r.requestFilter(q), " DESC", " < "
	if q.Ascending {
		direction, follows = "", " > "
	}
	order, after := "id"+direction, "id"+follows+"?"
	if key := requestOrders[q.Order]; key != "" {
		order, after = key+direction+", "+order, "("+key+", id)"+follows+"(SELECT "+key+", id FROM requests WHERE id = ?)"
	}
	if q.After != 0 {
		f.add(after, q.After)
	}
	return selectAll(ctx, r, scanRequest, fmt.Sprintf("%s%s ORDER BY %s LIMIT %d OFFSET %d", selectRequests, f.and(), order, q.Limit, max(0, q.Offset)), f.args...)
}

// CountRequests returns the number of requests that match the filters of q.
func (r Reader) CountRequests(ctx context.Context, q model.RequestQuery) (int, error) {
	f := r.requestFilter(q)
	return selectValue[int](ctx, r, "SELECT count(*) FROM requests"+f.where(), f.args...)
}

func (r Reader) requestFilter(q model.RequestQuery) (f filter) {
	f.add("id > 0") // the clause is never empty
	f.addIf("project = ?", q.Project)
	f.addIf("? IN (job, project || '/' || job)", q.Job)
	f.addIf("who = ?", q.Requester)
	if q.State == model.RequestRunning {
		f.add("state IN ('running', 'pipeline')")
	} else {
		f.addIf("state = ?", string(q.State))
	}
	f.addIf(r.matches("project || '/' || job || ' ' || who || ' ' || reason", "?"), containing(q.Text))
	return f
}
