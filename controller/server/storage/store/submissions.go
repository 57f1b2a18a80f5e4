package store

import (
	"context"
	"time"
)

// keptSubmissions is how many submissions of each user are kept.
const keptSubmissions = 100

// ClaimSubmission notes that a form is being handled. It returns false if it was claimed before.
func (tx *Tx) ClaimSubmission(ctx context.Context, digest, user string, now time.Time) (bool, error) {
	err := tx.execute(ctx, `DELETE FROM submissions WHERE who = $1 AND digest NOT IN
		(SELECT digest FROM submissions WHERE who = $1 ORDER BY started DESC LIMIT $2)`, user, keptSubmissions)
	if err != nil {
		return false, err
	}
	return tx.modifies(ctx, "INSERT INTO submissions (digest, who, started, answer) VALUES ($1, $2, $3, '') ON CONFLICT (digest) DO NOTHING",
		digest, user, now.UnixMilli())
}

// SetSubmissionAnswer stores the encrypted answer to a form.
func (tx *Tx) SetSubmissionAnswer(ctx context.Context, digest, sealed string) error {
	return tx.execute(ctx, "UPDATE submissions SET answer = $1 WHERE digest = $2", sealed, digest)
}

// DeleteSubmission lets a form be handled again.
func (tx *Tx) DeleteSubmission(ctx context.Context, digest string) error {
	return tx.execute(ctx, "DELETE FROM submissions WHERE digest = $1", digest)
}

// DeleteSubmissionsBefore deletes the submissions that started before a time.
func (tx *Tx) DeleteSubmissionsBefore(ctx context.Context, before time.Time) error {
	return tx.execute(ctx, "DELETE FROM submissions WHERE started < $1", before.UnixMilli())
}

// SubmissionAnswer returns the encrypted answer to a form, or "" if there is none yet.
func (r Reader) SubmissionAnswer(ctx context.Context, digest string) (string, error) {
	return selectValue[string](ctx, r, "SELECT answer FROM submissions WHERE digest = $1", digest)
}
