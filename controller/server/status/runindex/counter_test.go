package runindex

// Adds reports whether do calls Add. Value would also count the timer that reminds the readers of a
// stale fleet.
func (c *Counter) Adds(do func()) (added bool) {
	publish := c.publish
	defer func() { c.publish = publish }()
	c.publish = func() { added = true }
	do()
	return added
}
