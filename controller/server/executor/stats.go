package executor

import (
	"context"

	"volant/controller/server/model"
)

// maxAuditStats is about how many bytes of set_stats results the audit log keeps of a run.
const maxAuditStats = 16 << 10

// auditStats adds the set_stats results of a finished run to the audit log.
func (e *Executor) auditStats(ctx context.Context, q *model.Request) {
	if _, s, err := e.History.Summary(ctx, q.Run); err == nil && s.End != nil && s.End.Stats != nil {
		e.Access.LogWhole(ctx, "run set stats", q.FullName(), "run "+q.Run+": "+s.End.Stats.Line(maxAuditStats))
	}
}
