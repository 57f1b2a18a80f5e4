package recording

import (
	"context"

	"volant/controller/report/record"
)

// Secrets returns the secrets that the record hides.
func (c *Recording) Secrets() *record.Secrets { return c.secrets }

// Identity returns the run's ID and the project's commit. Each is "" if it is not recorded.
func (c *Recording) Identity() (id, commit string) {
	if c.off {
		return "", ""
	}
	return c.r.ID(), c.commit()
}

// Dirty reports whether tracked files differ from the project's commit. It waits for git.
func (c *Recording) Dirty(ctx context.Context) bool {
	if c.gitDone != nil {
		select {
		case <-c.gitDone:
		case <-ctx.Done():
		}
	}
	return c.dirty.Load()
}

// Plan writes the file of the plan that the run has made.
func (c *Recording) Plan(file []byte) {
	if !c.off {
		c.r.Plan(file)
	}
}

// Line writes a line that has no secrets.
func (c *Recording) Line(l record.Line) {
	if !c.off {
		c.r.Line(l)
	}
}
