package notify

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"
)

// State is where a notice is.
type State string

// The states.
const (
	Waiting State = "waiting" // for its first or next try
	Sending State = "sending" // the other side may have it
	Sent    State = "sent"
	GivenUp State = "given up"
	// Unsure is of one that was handed over without an answer. It is not sent again: it may
	// have arrived.
	Unsure State = "maybe sent"
	// Dropped is of one that came while too many others waited.
	Dropped State = "dropped"
)

const (
	mostTries   = 10
	longestWait = 24 * time.Hour
	firstPause  = time.Minute
	lastPause   = 4 * time.Hour
	// mostWaiting bounds the queue, atOnce those that are sent together.
	mostWaiting = 1000
	atOnce      = 4
	keepNotices = 90 * 24 * time.Hour
)

// add puts a notice into the queue of a target, once for each of its ways.
func (n *Notifier) add(ctx context.Context, tx *sql.Tx, target string, notice *Notice) error {
	body, err := json.Marshal(notice)
	if err != nil {
		return err
	}
	var waiting int
	if err := tx.QueryRowContext(ctx, "SELECT count(*) FROM notices WHERE state = 'waiting'").Scan(&waiting); err != nil {
		return fmt.Errorf("reading the notices that wait: %w", err)
	}
	state := Waiting
	if waiting >= mostWaiting {
		state = Dropped
		n.Log.Warn("A notice is dropped, since too many wait", "target", target, "title", notice.Title)
	}
	to := n.Settings.Notify[target]
	for way, wanted := range map[string]bool{"mail": len(to.Mail) > 0, "webhook": to.Webhook != nil} {
		if !wanted {
			continue
		}
		now := n.Now().UnixMilli()
		if _, err := tx.ExecContext(ctx, "INSERT INTO notices (target, way, state, at, due, body) VALUES ($1, $2, $3, $4, $4, $5)", target, way, string(state), now, string(body)); err != nil {
			return fmt.Errorf("noting a notice: %w", err)
		}
	}
	return nil
}

// waiting is a notice whose turn has come.
type waiting struct {
	id     int64
	way    string
	at     time.Time
	due    int64 // as the database has it
	tries  int
	notice *Notice
}

// send tries what is due, and returns when the next one is; zero for none.
func (n *Notifier) send(ctx context.Context) (next time.Time, err error) {
	for {
		list, err := n.due(ctx)
		if err != nil {
			return next, err
		}
		if len(list) == 0 {
			break
		}
		var all sync.WaitGroup
		errs := make([]error, len(list))
		for i, w := range list {
			all.Go(func() { // ends with the time that a try has, or with ctx
				if err := n.try(ctx, w); !errors.Is(err, errTaken) {
					errs[i] = err
				}
			})
		}
		all.Wait()
		if err := errors.Join(errs...); err != nil || ctx.Err() != nil {
			return next, err
		}
	}
	var at sql.NullInt64
	if err := n.DB.Read().QueryRowContext(ctx, "SELECT min(due) FROM notices WHERE state = 'waiting'").Scan(&at); err != nil {
		return next, fmt.Errorf("reading the notices that wait: %w", err)
	}
	if at.Valid {
		next = time.UnixMilli(at.Int64)
	}
	return next, nil
}

func (n *Notifier) due(ctx context.Context) (out []*waiting, err error) {
	rows, err := n.DB.Read().QueryContext(ctx, `SELECT id, target, way, at, due, body, (SELECT count(*) FROM notice_tries t WHERE t.notice = notices.id)
		FROM notices WHERE state = 'waiting' AND (due <= $1 OR due > $2) ORDER BY due, id LIMIT $3`, n.Now().UnixMilli(), n.Now().Add(2*lastPause).UnixMilli(), atOnce) // the clock was ahead when one is due that late
	if err != nil {
		return nil, fmt.Errorf("reading the notices that wait: %w", err)
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		w := &waiting{notice: &Notice{}}
		var target, body string
		var at int64
		if err := rows.Scan(&w.id, &target, &w.way, &at, &w.due, &body, &w.tries); err != nil {
			return nil, fmt.Errorf("reading the notices that wait: %w", err)
		}
		if err := json.Unmarshal([]byte(body), w.notice); err != nil {
			return nil, fmt.Errorf("reading the notices that wait: %w", err)
		}
		w.at, w.notice.Target = time.UnixMilli(at), target
		out = append(out, w)
	}
	return out, rows.Err()
}

// errUnsure says that the other side may have a notice, although it did not say so.
var errUnsure = errors.New("there was no answer, and it may have arrived")

// tryWithin is how long a try may take.
const tryWithin = 30 * time.Second

// try sends a notice and notes what came of it.
func (n *Notifier) try(ctx context.Context, w *waiting) error {
	if err := n.claim(ctx, w); err != nil {
		return err
	}
	handed := func() error { return n.note(ctx, w, Sending, time.UnixMilli(w.due), "", false) }
	within, cancel := context.WithTimeout(ctx, tryWithin)
	defer cancel()
	var err error
	to, known := n.Settings.Notify[w.notice.Target]
	switch {
	case !known, w.way == "mail" && len(to.Mail) == 0, w.way == "webhook" && to.Webhook == nil:
		return n.note(ctx, w, GivenUp, w.at, "The settings do not name this place any more.", true)
	case w.way == "mail":
		err = n.mail(within, w, to.Mail, handed)
	default:
		err = n.post(within, w, to.Webhook, handed)
	}
	if err != nil && ctx.Err() != nil && !errors.Is(err, errUnsure) { // the server ends, and the next one tries
		return ctx.Err()
	}
	ctx = context.WithoutCancel(ctx) // what was sent is noted, also at the end of the server
	now := n.Now()
	pause := min(lastPause, firstPause<<min(w.tries, 10))
	switch {
	case err == nil:
		return n.note(ctx, w, Sent, now, "", true)
	case errors.Is(err, errSomeRejected):
		n.Log.Warn("The mail server rejected some recipients", "target", w.notice.Target, "error", err)
		return n.note(ctx, w, Sent, now, err.Error(), true)
	case errors.Is(err, errUnsure):
		n.Log.Warn("A notice was handed over without an answer", "target", w.notice.Target, "way", w.way, "error", err)
		return n.note(ctx, w, Unsure, now, err.Error(), true)
	case w.tries+1 >= mostTries || now.Add(pause).Sub(w.at) > longestWait:
		n.Log.Error("A notice is given up", "target", w.notice.Target, "way", w.way, "title", w.notice.Title, "error", err)
		return n.note(ctx, w, GivenUp, now, err.Error(), true)
	}
	n.Log.Warn("A notice cannot be sent now", "target", w.notice.Target, "way", w.way, "again_in", pause, "error", err)
	return n.note(ctx, w, Waiting, now.Add(pause), err.Error(), true)
}

// note writes down where a notice is, and a try if there was one.
func (n *Notifier) note(ctx context.Context, w *waiting, state State, due time.Time, text string, tried bool) error {
	err := n.DB.Write(ctx, func(tx *sql.Tx) error {
		if err := changeOne(ctx, tx, "UPDATE notices SET state = $1, due = $2 WHERE id = $3 AND due = $4 AND (state IN ('waiting', 'sending') OR $5)",
			string(state), due.UnixMilli(), w.id, w.due, tried); err != nil {
			return err
		}
		if !tried {
			return nil
		}
		if len(w.notice.Done) > 0 {
			body, err := json.Marshal(w.notice)
			if err != nil {
				return err
			}
			if _, err := tx.ExecContext(ctx, "UPDATE notices SET body = $1 WHERE id = $2", string(body), w.id); err != nil {
				return err
			}
		}
		if _, err := tx.ExecContext(ctx, "INSERT INTO notice_tries (notice, at, error) VALUES ($1, $2, $3)", w.id, n.Now().UnixMilli(), text); err != nil {
			return fmt.Errorf("noting a notice: %w", err)
		}
		return nil
	})
	if err == nil {
		w.due = due.UnixMilli()
	}
	return err
}

// resume looks after what a server was sending when it ended. With several servers, those are
// the notices whose claim has run out.
func (n *Notifier) resume(ctx context.Context) error {
	before := int64(math.MaxInt64)
	if n.DB.Shared() {
		before = n.Now().UnixMilli()
	}
	return n.DB.Write(ctx, func(tx *sql.Tx) error {
		for _, query := range []string{
			"INSERT INTO notice_tries (notice, at, error) SELECT id, due, 'The server ended meanwhile; it may have arrived.' FROM notices WHERE state = 'sending' AND due <= $1",
			"UPDATE notices SET state = 'maybe sent' WHERE state = 'sending' AND due <= $1",
		} {
			if _, err := tx.ExecContext(ctx, query, before); err != nil {
				return fmt.Errorf("noting a notice: %w", err)
			}
		}
		return nil
	})
}

// Forget removes notices that are long past.
func (n *Notifier) Forget(ctx context.Context, now time.Time) error {
	return n.DB.Write(ctx, func(tx *sql.Tx) error {
		limit := now.Add(-keepNotices).UnixMilli()
		for _, query := range []string{
			"DELETE FROM notice_tries WHERE notice IN (SELECT id FROM notices WHERE at < $1)",
			"DELETE FROM notices WHERE at < $1",
		} {
			if _, err := tx.ExecContext(ctx, query, limit); err != nil {
				return fmt.Errorf("forgetting old notices: %w", err)
			}
		}
		return nil
	})
}
