package model

import (
	"slices"
	"time"
)

// Restore is the latest restore of the database, as it affects one job. The hosts may have
// received releases and secrets that the restored database does not know.
type Restore struct {
	At        time.Time // zero if the database was never restored
	Confirmed bool      // a person has confirmed the job's release since, or the job had no request before
}

// AwaitsConfirmation reports whether the database was restored and the job's release has not been
// confirmed since.
func (r Restore) AwaitsConfirmation() bool {
	return !r.At.IsZero() && !r.Confirmed
}

// RestoreAdvice says what a job whose release awaits confirmation does, and what a person must do.
const RestoreAdvice = "The database was restored, so hosts may have a later release or later secrets than this server knows. " +
	"Until the release is confirmed, only users can change hosts with this job. " +
	"First set the secrets that were rotated, and remove the hosts that were removed, since the backup."

// DatabaseMark identifies a transaction. A database that has lost it, but still has older ones, has
// gone back to an earlier state.
type DatabaseMark struct {
	ID int64 // 0 if there is none
	At time.Time
}

// WaitsFor reports whether a link must wait for the job of a restore failure. A link that names
// no jobs waits for all that can reach its hosts.
func (e *Enrollment) WaitsFor(f Failure) bool {
	switch {
	case e.Created.After(f.Since):
		return false
	case len(e.Jobs) > 0:
		return slices.Contains(e.Jobs, f.Project+"/"+f.Job)
	}
	return e.Project == "" || e.Project == f.Project
}
