package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"time"

	"volant/controller/server/model"
)

// Delivery is a notification for one target and channel, with its attempts.
type Delivery struct {
	ID           int64
	Target       string
	Channel      string // mail or webhook
	State        model.DeliveryState
	At           time.Time
	Next         time.Time // the time of the next attempt
	Notification Notification
	Attempts     []Attempt
}

// Attempt is one attempt to send a notification.
type Attempt struct {
	At    time.Time
	Error string
}

// List returns the deliveries before the one with the given ID, newest first. 0 starts at the newest.
func (n *Notifier) List(ctx context.Context, before int64, limit int) ([]*Delivery, error) {
	out, byID := []*Delivery{}, map[int64]*Delivery{}
	rows, err := n.DB.Notifications(ctx, cmp.Or(before, math.MaxInt64), limit)
	if len(rows) == 0 {
		return out, err
	}
	for _, row := range rows {
		d := &Delivery{ID: row.ID, Target: row.Target, Channel: row.Channel, State: row.State, At: row.Created, Attempts: []Attempt{}}
		if d.State == model.DeliveryQueued {
			d.Next = row.Due
		}
		if err := json.Unmarshal([]byte(row.Body), &d.Notification); err != nil {
			return nil, err
		}
		out, byID[d.ID] = append(out, d), d
	}
	attempts, err := n.DB.NotificationAttempts(ctx, out[len(out)-1].ID, out[0].ID)
	for _, a := range attempts {
		if d := byID[a.Notification]; d != nil {
			d.Attempts = append(d.Attempts, Attempt{a.At, a.Error})
		}
	}
	return out, err
}

// Undelivered counts the notifications of the last day that may not have arrived.
func (n *Notifier) Undelivered(ctx context.Context) (int, error) {
	return n.DB.UndeliveredNotifications(ctx, n.Now().Add(-24*time.Hour))
}
