package runner

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"volant/controller/server/auth"
)

// Pause says that no run begins, since when and why.
type Pause struct {
	Who, Reason string
	Since       time.Time
}

// holds tells whether a request waits for the end of the pause. What an administrator asks
// for meanwhile, with a reason, does not.
func (p *Pause) holds(q *Request) bool {
	return p != nil && (!q.Options.Anyway || !q.Asked.After(p.Since))
}

// Paused tells whether runs are held; nil says that they are not.
func (r *Runner) Paused(ctx context.Context) (*Pause, error) {
	var p Pause
	var since int64
	err := r.DB.Read().QueryRowContext(ctx, "SELECT who, reason, since FROM pause").Scan(&p.Who, &p.Reason, &since)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading whether runs are paused: %w", err)
	}
	p.Since = time.UnixMilli(since)
	return &p, nil
}

// SetPause holds all runs that have not begun, or lets them go on. Those that run are not
// touched.
func (r *Runner) SetPause(ctx context.Context, hold bool, reason string) error {
	p := auth.From(ctx)
	if p == nil || !p.Role.May(auth.Administrator) {
		return mistake("This needs the role administrator.")
	}
	if hold && reason == "" {
		return mistake("Say why: others will ask.")
	}
	if utf8.RuneCountInString(reason) > maxReason {
		return mistake("The reason has more than %d characters.", maxReason)
	}
	action, query, args := "runs go on", "DELETE FROM pause", []any(nil)
	if hold {
		action, query = "runs paused", "INSERT INTO pause (id, who, reason, since) VALUES (1, $1, $2, $3) ON CONFLICT (id) DO NOTHING"
		args = []any{p.Name, reason, r.Now().UnixMilli()}
	}
	if err := r.set(ctx, query, args...); err != nil {
		return err
	}
	r.Access.Log(ctx, action, "", reason)
	r.History.Changes.Add() // pages that are open say so
	r.look()
	return nil
}
