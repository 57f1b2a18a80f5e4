// Package notify tells people when the outcome of a job changes, by mail and by webhooks.
//
//	Run     looks after what became of runs, and sends what waits
//	Notice  is what is told
//	List    has each notice with its tries
//
// What is to be told is written down with the change itself, and each try before the other
// side could have it all: a restart loses nothing, and tells nothing twice.
package notify

import (
	"cmp"
	"context"
	"crypto/x509"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"text/template"
	"time"

	"volant/controller/server/history"
	"volant/controller/server/settings"
	"volant/controller/server/store"
)

// Config is what a notifier needs.
type Config struct {
	DB       *store.DB
	History  *history.History
	Settings *settings.Settings
	// Address is where people find the server, for links.
	Address string
	// Wants are the names under which a job has its notices sent.
	Wants func(project, job string) []string
	// Secret returns a secret of the server.
	Secret func(ctx context.Context, name string) (string, error)
	Log    *slog.Logger
	Now    func() time.Time
	// Roots are the authorities that the server for mail is checked against; nil: those of
	// this machine.
	Roots *x509.CertPool
}

// Notifier sends notices.
type Notifier struct {
	Config
	templates map[string]*template.Template // by the names of targets
	wake      chan struct{}
	unknown   map[int64]time.Time // see leaveToOthers
}

// New reads the templates of the settings.
func New(c Config) (*Notifier, error) {
	n := &Notifier{Config: c, templates: map[string]*template.Template{}, wake: make(chan struct{}, 1), unknown: map[int64]time.Time{}}
	for name, target := range c.Settings.Notify {
		if target.Webhook == nil {
			continue
		}
		t, err := parse(target.Webhook.Template)
		if err != nil {
			return nil, fmt.Errorf("notify: the template of %q %w", name, err)
		}
		n.templates[name] = t
	}
	return n, nil
}

const (
	// settle is how long after a change of the index requests are looked at: their runs are
	// over then.
	settle = time.Second
	// lookEvery is for requests that changed without the index.
	lookEvery = 30 * time.Second
)

// Run makes notices of changes and sends them, until ctx ends.
func (n *Notifier) Run(ctx context.Context) {
	for resumed := (time.Time{}); ; {
		if resumed.IsZero() || n.DB.Shared() && time.Since(resumed) > claimFor {
			resumed = time.Now()
			if err := n.resume(ctx); err != nil && ctx.Err() == nil {
				n.Log.Error("Notices of an earlier server cannot be looked after", "error", err)
			}
		}
		_, changed := n.History.Changes.Value() // before the look: nothing is missed
		err := n.judge(ctx)
		next, serr := n.send(ctx)
		if err = errors.Join(err, serr); err != nil && ctx.Err() == nil {
			n.Log.Error("Notices cannot be looked after", "error", err)
		}
		wait := lookEvery
		if !next.IsZero() {
			wait = min(wait, max(settle, next.Sub(n.Now())))
		}
		select {
		case <-changed:
		case <-n.wake:
			continue
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		select {
		case <-time.After(settle):
		case <-ctx.Done():
			return
		}
	}
}

// Targets are the names of the places where notices go.
func (n *Notifier) Targets() []string { return slices.Sorted(maps.Keys(n.Settings.Notify)) }

// Mistake is an error that whoever asks can put right. Its text is shown as it is.
type Mistake string

// Error implements error.
func (m Mistake) Error() string { return string(m) }

// Test sends a notice that tells of nothing, to see whether it arrives.
func (n *Notifier) Test(ctx context.Context, target, who string) error {
	if _, ok := n.Settings.Notify[target]; !ok {
		return Mistake("The server's settings have no such place under notify.")
	}
	notice := &Notice{Title: "A test of Volant", Text: cmp.Or(who, "Somebody") + " wanted to know whether notices for " + target + " arrive.", Outcome: "test", URL: n.Address + "/notices"}
	if err := n.DB.Write(ctx, func(tx *sql.Tx) error { return n.add(ctx, tx, target, notice) }); err != nil {
		return err
	}
	select {
	case n.wake <- struct{}{}:
	default:
	}
	return nil
}
