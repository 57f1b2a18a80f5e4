package runindex

import (
	"context"

	"volant/controller/server/model"
	"volant/controller/server/status/revision"
)

// ReleaseNote says whether a request of a job with converge has released its revision, or why not.
// It returns "" for other requests, and while the answer is unknown.
func (h *History) ReleaseNote(ctx context.Context, q *model.Request) string {
	const not = "This run did not release its revision, because "
	switch o := q.Options; {
	case !q.Converges() || !o.RunsJob() || o.Repeats() || q.State.Open() || q.Started.IsZero() || o.Parent != nil && o.Limited():
		return ""
	case o.Partial():
		return not + "it had a limit or a launch option."
	}
	history, historyErr := h.Revisions(ctx, q.Project, q.Job)
	e, err := newRevisionReader(h.db.Reader, nil, nil, nil).event(model.Unrestricted(ctx), newAppliedRequest(q))
	switch r := history.ByID(e.Revision); {
	case err != nil || historyErr != nil:
		return ""
	case r != nil && r.Status == revision.Rejected:
		return "The revision of this run is rejected, because it failed a gate, was undone or was rolled back. Hosts do not converge to it."
	case history.ReleaseUnfinished && r == history.Released && r.Request == q.ID:
		return "This rollback is incomplete or was undone. New hosts get its revision. The others keep what they have until you roll back again, or correct the commit and run the job."
	case e.Verdict != revision.Released:
		return not + "it was incomplete, reached no host, or failed on more hosts than max_failures allows."
	case r != history.Released:
		return "This run released its revision. Another one has been released since."
	}
	return "This run released its revision. Hosts that arrive or return later get it."
}
