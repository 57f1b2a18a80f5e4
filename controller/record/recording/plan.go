package recording

import "volant/controller/record"

// Secrets returns the secrets that the record hides.
func (c *Recording) Secrets() *record.Secrets { return c.secrets }

// Identity returns the run's ID and the project's commit. Each is "" if it is not recorded.
func (c *Recording) Identity() (id, commit string) {
	if c.off {
		return "", ""
	}
	return c.r.ID(), c.commit()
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
