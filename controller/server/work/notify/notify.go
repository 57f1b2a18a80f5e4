// Package notify sends notifications, by mail and by webhook, when the outcome of a job changes,
// when a failure of a project starts or ends, and when a request needs approval or gets a decision.
//
// A notification is stored in the same transaction as the change that it reports, and each attempt
// before the receiver can have it. So a restart loses none, and sends none twice.
//
// Package settings defines the targets. The services that make the changes do not import this
// package: package server connects them to it with callbacks.
package notify

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/controller/server/status/runindex"
	"volant/controller/server/storage/store"
	"volant/internal/wait"
)

// Config is what a Notifier needs.
type Config struct {
	DB       *store.DB
	History  *runindex.History
	Settings *settings.Settings
	// Address is the server's URL, for links.
	Address string
	// Wants returns the targets of a job or, for the job "", of a whole project.
	Wants func(project, job string) []string
	// HasJob reports whether this server knows PROJECT/JOB. nil: it knows all jobs.
	HasJob func(name string) bool
	// Review describes a request that needs approval.
	Review func(ctx context.Context, q *model.Request) (*model.Review, error)
	// Secret returns a secret of the server.
	Secret func(ctx context.Context, name string) (string, error)
	Log    *slog.Logger
	Now    func() time.Time
	// Roots are the authorities for the mail server's certificate; nil for those of this machine.
	Roots *x509.CertPool
}

// Notifier creates and sends notifications.
type Notifier struct {
	Config
	wake    chan struct{}
	unknown map[int64]time.Time // see leaveToOthers
}

// Notification is what a target receives. Webhook templates have its fields.
type Notification struct {
	Title   string            `json:"title"` // one line
	Text    string            `json:"text"`  // details; may be empty
	Project string            `json:"project,omitempty"`
	Job     string            `json:"job,omitempty"`
	Outcome string            `json:"outcome"`           // see settings.Outcomes
	Before  string            `json:"before,omitempty"`  // the outcome that the target last learned
	Failure model.FailureKind `json:"failure,omitempty"` // that starts or ends
	Check   bool              `json:"check"`             // the outcome is that of checks
	Run     string            `json:"run,omitempty"`
	URL     string            `json:"url"`
	Who     string            `json:"who,omitempty"`   // requested the run
	Ended   time.Time         `json:"ended,omitzero"`  // of the run
	Hosts   []string          `json:"hosts,omitempty"` // some of the affected ones
	Number  int               `json:"number_of_hosts"` // of affected hosts
	Target  string            `json:"-"`
	// These describe a repair, along with Request and Commit.
	Result string   `json:"result,omitempty"` // repaired, unchanged or failed
	Tasks  []string `json:"tasks,omitempty"`  // some of those that changed hosts
	// These describe a request that needs approval.
	Request  int64             `json:"request,omitempty"`
	Reason   string            `json:"reason,omitempty"` // of the requester
	Commit   string            `json:"commit,omitempty"`
	Prompts  map[string]string `json:"prompts,omitempty"` // secrets are masked
	Approver string            `json:"approver,omitempty"`
	Expires  time.Time         `json:"expires,omitzero"`
	// Pipeline is the kind of the pipeline whose state is the outcome.
	Pipeline model.PipelineKind `json:"pipeline,omitempty"`
	// Done are the mail recipients that a retry leaves out: they have it, or were rejected permanently.
	Done []string `json:"recipients_done,omitempty"`
}

// setHosts sets Hosts and Number.
func (n *Notification) setHosts(hosts []string) {
	n.Hosts, n.Number = nil, len(hosts)
	for _, host := range hosts[:min(len(hosts), maxHosts)] {
		n.Hosts = append(n.Hosts, line(host))
	}
}

// addLine appends a line to Text, unless the untrusted text after the label is empty.
func (n *Notification) addLine(label, text string) {
	if text = line(text); text != "" {
		n.Text = strings.TrimPrefix(n.Text+"\n"+label+text, "\n")
	}
}

// New returns a Notifier, unless a template of the settings is invalid.
func New(c Config) (*Notifier, error) {
	if err := CheckTemplates(c.Settings.Current()); err != nil {
		return nil, err
	}
	return &Notifier{Config: c, wake: make(chan struct{}, 1), unknown: map[int64]time.Time{}}, nil
}

// CheckTemplates returns an error if the template of a webhook is invalid.
func CheckTemplates(s *settings.Settings) error {
	for name, target := range s.Notify {
		if target.Webhook == nil {
			continue
		}
		if _, err := parse(target.Webhook.Template); err != nil {
			return fmt.Errorf("notify: the template of %q %w", name, err)
		}
	}
	return nil
}

const (
	// settle is the delay after a change of the index, in which the request of a run is closed.
	settle = time.Second
	// pollEvery catches requests that change without the index.
	pollEvery = 30 * time.Second
)

// Run creates and sends notifications until ctx ends.
func (n *Notifier) Run(ctx context.Context) error {
	for resumed := (time.Time{}); ; {
		var err error
		if time.Since(resumed) > claimFor { // also after another server has stopped
			resumed, err = time.Now(), n.resume(ctx)
		}
		_, changed := n.History.Changes.Value() // first, so that no change is missed
		err = errors.Join(err, n.evaluateApprovals(ctx), n.evaluate(ctx))
		next, serr := n.send(ctx)
		if err = errors.Join(err, serr); err != nil && ctx.Err() == nil {
			n.Log.Error("Processing notifications failed", "error", err)
		}
		pause := pollEvery
		if !next.IsZero() {
			pause = min(pause, max(settle, next.Sub(n.Now())))
		}
		select {
		case <-changed:
		case <-n.wake:
			continue
		case <-time.After(pause):
		case <-ctx.Done():
			return nil
		}
		if !wait.Sleep(ctx, settle) {
			return nil
		}
	}
}

// Targets returns the names of all targets.
func (n *Notifier) Targets() []string { return slices.Sorted(maps.Keys(n.Settings.Current().Notify)) }

// targets returns the targets that a job names and that its project may use, by name.
func (n *Notifier) targets(project, job string) map[string]settings.Notify {
	all, out := n.Settings.Current().Notify, map[string]settings.Notify{}
	for _, name := range n.Wants(project, job) {
		if to, ok := all[name]; ok && to.Allows(project) {
			out[name] = to
		}
	}
	return out
}

// testOutcome is the outcome of a test notification, which belongs to no project.
const testOutcome = "test"

// Test sends a test notification.
func (n *Notifier) Test(ctx context.Context, target, who string) error {
	if _, ok := n.Settings.Current().Notify[target]; !ok {
		return model.UserError("No such notification target in server.yml.")
	}
	test := &Notification{Title: "Volant test notification", Text: cmp.Or(who, "A user") + " sent this test notification to " + target + ".", Outcome: testOutcome, URL: n.Address + "/notices"}
	if err := n.DB.Update(ctx, func(tx *store.Tx) error {
		return errors.Join(n.add(ctx, tx, target, test), auth.Audit(ctx, tx, "notice tested", target, ""))
	}); err != nil {
		return err
	}
	wait.Signal(n.wake)
	return nil
}
