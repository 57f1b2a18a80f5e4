package store

import (
	"context"
	"database/sql"
	"math"
	"time"

	"volant/controller/server/model"
)

// Notification is a notification for one target and channel.
type Notification struct {
	ID              int64
	Target, Channel string
	State           model.DeliveryState
	Created, Due    time.Time
	Body            string // JSON
	Attempts        int
	Owner           model.Owner // only written
}

// NotificationAttempt is an attempt to send a notification. Error is "" if it succeeded.
type NotificationAttempt struct {
	Notification int64
	At           time.Time
	Error        string
}

const selectNotifications = `SELECT id, target, way, state, at, due, body, (SELECT count(*) FROM notice_tries t WHERE t.notice = notices.id)
	FROM notices WHERE `

func scanNotification(rows *sql.Rows, n *Notification) error {
	return rows.Scan(&n.ID, &n.Target, &n.Channel, &n.State, unixMillis{&n.Created}, unixMillis{&n.Due}, &n.Body, &n.Attempts)
}

// Notifications returns the notifications with an ID below before, newest first.
func (r Reader) Notifications(ctx context.Context, before int64, limit int) ([]Notification, error) {
	return selectAll(ctx, r, scanNotification, selectNotifications+"id < $1 ORDER BY id DESC LIMIT $2", before, limit)
}

// NotificationAttempts returns the attempts for a range of notifications, oldest first.
func (r Reader) NotificationAttempts(ctx context.Context, first, last int64) ([]NotificationAttempt, error) {
	return selectAll(ctx, r, func(rows *sql.Rows, a *NotificationAttempt) error {
		return rows.Scan(&a.Notification, unixMillis{&a.At}, &a.Error)
	}, "SELECT notice, at, error FROM notice_tries WHERE notice BETWEEN $1 AND $2 ORDER BY id", first, last)
}

// DueNotifications returns queued notifications that are due. One that is due after horizon was
// scheduled by a clock that was ahead, and is included.
func (r Reader) DueNotifications(ctx context.Context, now, horizon time.Time, limit int) ([]Notification, error) {
	return selectAll(ctx, r, scanNotification, selectNotifications+"state = 'waiting' AND (due <= $1 OR due > $2) ORDER BY due, id LIMIT $3",
		now.UnixMilli(), horizon.UnixMilli(), limit)
}

// NotificationQueue returns the number of queued notifications, and when the next one is due.
func (r Reader) NotificationQueue(ctx context.Context) (length int, next time.Time, err error) {
	err = r.q.QueryRowContext(ctx, "SELECT count(*), min(due) FROM notices WHERE state = 'waiting'").Scan(&length, unixMillis{&next})
	return length, next, err
}

// UndeliveredNotifications counts those created after a time that were tried and may not have arrived.
func (r Reader) UndeliveredNotifications(ctx context.Context, after time.Time) (int, error) {
	return selectValue[int](ctx, r, `SELECT count(*) FROM notices
		WHERE at > $1 AND (state IN ('given up', 'maybe sent', 'dropped') OR state = 'waiting' AND due > at)`, after.UnixMilli())
}

// AddNotification stores a notification that is due when it is created.
func (tx *Tx) AddNotification(ctx context.Context, n Notification) error {
	id, err := tx.nextID(ctx, "notices")
	if err != nil {
		return err
	}
	return tx.execute(ctx, "INSERT INTO notices (target, way, state, at, due, body, owner, id) VALUES ($1, $2, $3, $4, $4, $5, $6, $7)",
		n.Target, n.Channel, string(n.State), n.Created.UnixMilli(), n.Body, string(n.Owner), id)
}

// UpdateNotification stores the body of n with a new state and due time, and the attempt if there
// was one. It does nothing and returns false if another server has changed the due time,
// or, without an attempt, has closed the notification.
func (tx *Tx) UpdateNotification(ctx context.Context, n Notification, state model.DeliveryState, due time.Time, attempt *NotificationAttempt) (bool, error) {
	updated, err := tx.modifies(ctx, "UPDATE notices SET state = $1, due = $2, body = $6 WHERE id = $3 AND due = $4 AND (state IN ('waiting', 'sending') OR $5)",
		string(state), due.UnixMilli(), n.ID, n.Due.UnixMilli(), attempt != nil, n.Body)
	if updated && attempt != nil {
		err = tx.execute(ctx, "INSERT INTO notice_tries (notice, at, error) VALUES ($1, $2, $3)", n.ID, attempt.At.UnixMilli(), attempt.Error)
	}
	return updated, err
}

// AbandonNotifications closes those that a server was sending when it stopped. On a shared
// database, that is known only when the server's claim has expired.
func (tx *Tx) AbandonNotifications(ctx context.Context, now time.Time, message string) error {
	before := int64(math.MaxInt64)
	if tx.db.Shared() {
		before = now.UnixMilli()
	}
	err := tx.execute(ctx, "INSERT INTO notice_tries (notice, at, error) SELECT id, due, $2 FROM notices WHERE state = 'sending' AND due <= $1", before, message)
	if err != nil {
		return err
	}
	return tx.execute(ctx, "UPDATE notices SET state = 'maybe sent' WHERE state = 'sending' AND due <= $1", before)
}

// DeleteNotifications deletes those created before a time.
func (tx *Tx) DeleteNotifications(ctx context.Context, before time.Time) error {
	if err := tx.execute(ctx, "DELETE FROM notice_tries WHERE notice IN (SELECT id FROM notices WHERE at < $1)", before.UnixMilli()); err != nil {
		return err
	}
	return tx.execute(ctx, "DELETE FROM notices WHERE at < $1", before.UnixMilli())
}
