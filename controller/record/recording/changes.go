package recording

import (
	"volant/controller/change"
	"volant/controller/run"
)

// Changes returns the tracker for run.Request.Changes. It is nil if the run is not recorded: undo
// needs the record, so such a run leaves no undo data. Call it before Hosts.
func (c *Recording) Changes(j *run.Project) (*change.Tracker, error) {
	if c == nil || c.off {
		return nil, nil
	}
	return change.NewTracker(change.Options{
		Config: j.Config, StateDir: j.StateDir(), Record: c.r, User: c.user, Dir: j.Dir, Commit: c.commit, Metrics: j.Metrics, Warn: j.Display.Note,
	})
}

// commit returns the project's commit, or "" if it is not known.
func (c *Recording) commit() string {
	if hash := c.head.Load(); hash != nil {
		return *hash
	}
	return ""
}
