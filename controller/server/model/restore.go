package model

import "time"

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
