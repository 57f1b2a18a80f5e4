package store

import "context"

// HasEnrolledHosts reports whether any host is enrolled.
func (r Reader) HasEnrolledHosts(ctx context.Context) (bool, error) {
	return selectValue[bool](ctx, r, "SELECT EXISTS (SELECT 1 FROM callers)")
}
