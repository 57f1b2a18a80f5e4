package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/panics"
)

const (
	maxAttempts    = 10
	attemptTimeout = 30 * time.Second
	giveUpAfter    = 24 * time.Hour
	firstPause     = time.Minute
	lastPause      = 4 * time.Hour
	maxQueued      = 1000
	maxConcurrent  = 4
	retention      = 90 * 24 * time.Hour
	// claimFor is how long other servers leave a notification to the one that is sending it.
	claimFor = 2 * attemptTimeout
)

var (
	errUnsure = errors.New("no response; the notification may have been delivered")
	errTaken  = errors.New("another server has taken over")
)

// add queues a notification once for each channel of a target.
func (n *Notifier) add(ctx context.Context, tx *store.Tx, target string, notification *Notification) error {
	body, err := json.Marshal(notification)
	if err != nil {
		return err
	}
	queued, _, err := tx.NotificationQueue(ctx)
	row := store.Notification{Target: target, State: model.DeliveryQueued, Created: n.Now(), Body: string(body)}
	row.Owner = cmp.Or(model.Owner(notification.Job), model.OwnerOf(notification.Project, ""))
	if queued >= maxQueued {
		row.State = model.DeliveryDropped
		n.Log.Warn("A notification is dropped because the queue is full", "target", target, "title", notification.Title)
	}
	to := n.Settings.Current().Notify[target]
	for channel, used := range map[string]bool{"mail": len(to.Mail) > 0, "webhook": to.Webhook != nil} {
		row.Channel = channel
		if used && err == nil {
			err = tx.AddNotification(ctx, row)
		}
	}
	return err
}

// pending is a notification that is due.
type pending struct {
	store.Notification
	content *Notification
}

// send attempts what is due. It returns when the next notification is due, or the zero time.
func (n *Notifier) send(ctx context.Context) (next time.Time, err error) {
	for {
		list, err := n.due(ctx)
		if err != nil {
			return next, err
		}
		if len(list) == 0 {
			_, next, err = n.DB.NotificationQueue(ctx)
			return next, err
		}
		var all sync.WaitGroup
		errs := make([]error, len(list))
		for i, w := range list {
			all.Go(func() { // ends within attemptTimeout
				if err := panics.Catch(func() error { return n.attempt(ctx, w) }); !errors.Is(err, errTaken) {
					errs[i] = err
				}
			})
		}
		all.Wait()
		if err := errors.Join(errs...); err != nil || ctx.Err() != nil {
			return next, err
		}
	}
}

func (n *Notifier) due(ctx context.Context) (out []*pending, err error) {
	rows, err := n.DB.DueNotifications(ctx, n.Now(), n.Now().Add(2*lastPause), maxConcurrent)
	for _, row := range rows {
		w := &pending{row, &Notification{Target: row.Target}}
		out, err = append(out, w), errors.Join(err, json.Unmarshal([]byte(row.Body), w.content))
	}
	return out, err
}

// attempt sends a notification and records the result.
func (n *Notifier) attempt(ctx context.Context, w *pending) error {
	if err := n.claim(ctx, w); err != nil {
		return err
	}
	handed := func() error { return n.update(ctx, w, model.DeliverySending, w.Due, nil) }
	within, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	var err error
	project, _, _ := strings.Cut(cmp.Or(w.content.Job, w.content.Project), "/") // earlier releases stored only the job
	switch to := n.Settings.Current().Notify[w.Target]; {
	case w.content.Outcome != testOutcome && !to.Allows(project): // since a reload
		return n.update(ctx, w, model.DeliveryFailed, w.Created, &store.NotificationAttempt{At: n.Now(), Error: "The project may not use this target."})
	case w.Channel == "mail" && len(to.Mail) > 0:
		err = n.mail(within, w, to.Mail, handed)
	case w.Channel == "webhook" && to.Webhook != nil:
		err = n.post(within, w, to.Webhook, handed)
	default:
		return n.update(ctx, w, model.DeliveryFailed, w.Created, &store.NotificationAttempt{At: n.Now(), Error: "The target is not defined in server.yml."})
	}
	if err != nil && ctx.Err() != nil && !errors.Is(err, errUnsure) { // the next server tries again
		return ctx.Err()
	}
	state, result := model.DeliverySent, &store.NotificationAttempt{At: n.Now()}
	due, pause := result.At, min(lastPause, firstPause<<min(w.Attempts, 10))
	if err != nil {
		result.Error = err.Error()
		log := n.Log.With("target", w.Target, "way", w.Channel, "title", w.content.Title, "error", err)
		switch {
		case errors.Is(err, errSomeRejected):
			log.Warn("The mail server rejected some recipients")
		case errors.Is(err, errUnsure):
			state = model.DeliveryUnknown
			log.Warn("A notification was sent, but no response was received")
		case w.Attempts+1 >= maxAttempts || due.Add(pause).Sub(w.Created) > giveUpAfter:
			state = model.DeliveryFailed
			log.Error("Sending a notification failed; giving up")
		default:
			state, due = model.DeliveryQueued, due.Add(pause)
			log.Warn("Sending a notification failed; retrying later", "again_in", pause)
		}
	}
	return n.update(context.WithoutCancel(ctx), w, state, due, result) // also while the server stops
}

// claim reserves a notification by making it due later. Whatever this server then writes about it
// counts only while that time is unchanged.
func (n *Notifier) claim(ctx context.Context, w *pending) error {
	if !n.DB.Shared() {
		return nil
	}
	return n.update(ctx, w, model.DeliveryQueued, n.Now().Add(claimFor), nil)
}

func (n *Notifier) update(ctx context.Context, w *pending, state model.DeliveryState, due time.Time, attempt *store.NotificationAttempt) error {
	if len(w.content.Done) > 0 {
		body, err := json.Marshal(w.content)
		if err != nil {
			return err
		}
		w.Body = string(body)
	}
	err := n.DB.Update(ctx, func(tx *store.Tx) error {
		if updated, err := tx.UpdateNotification(ctx, w.Notification, state, due, attempt); !updated || err != nil {
			return cmp.Or(err, errTaken)
		}
		return nil
	})
	if err == nil {
		w.Due = due
	}
	return err
}

// resume closes the notifications that a server was sending when it stopped.
func (n *Notifier) resume(ctx context.Context) error {
	return n.DB.Update(ctx, func(tx *store.Tx) error {
		return tx.AbandonNotifications(ctx, n.Now(), "The server stopped while sending; the notification may have been delivered.")
	})
}

// Forget deletes old notifications.
func (n *Notifier) Forget(ctx context.Context, now time.Time) error {
	return n.DB.Update(ctx, func(tx *store.Tx) error { return tx.DeleteNotifications(ctx, now.Add(-retention)) })
}
