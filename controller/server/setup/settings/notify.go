package settings

import (
	"fmt"
	"net"
	"net/mail"
	"net/url"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

// SMTP configures the mail server.
type SMTP struct {
	Server       string `yaml:"server"` // its host and port
	From         string `yaml:"from"`
	User         string `yaml:"user"`
	PasswordFile string `yaml:"password_file"`
	TLS          string `yaml:"tls"` // starttls, tls or none; "": starttls
}

// Notify is a notification target.
type Notify struct {
	Mail     []string `yaml:"mail"` // addresses
	Webhook  *Webhook `yaml:"webhook"`
	On       []string `yaml:"on"`       // outcomes; none: DefaultOutcomes
	Projects []string `yaml:"projects"` // that may use it; nil: all
}

// Allows reports whether a project may use the target.
func (n Notify) Allows(project string) bool {
	return n.Projects == nil || slices.Contains(n.Projects, project)
}

// Wants reports whether the target is notified of any of the outcomes.
func (n Notify) Wants(outcomes ...string) bool {
	return slices.ContainsFunc(outcomes, func(outcome string) bool {
		return slices.Contains(n.On, outcome) || len(n.On) == 0 && slices.Contains(DefaultOutcomes, outcome)
	})
}

// Webhook is a URL that receives notifications over HTTP.
type Webhook struct {
	URL      string            `yaml:"url"`
	Secret   string            `yaml:"secret"`   // that has the URL, if the URL is itself a credential
	Template string            `yaml:"template"` // the name of a built-in one, or a text with {{
	Headers  map[string]string `yaml:"headers"`  // with the names of secrets that have their values
}

// The values of the key on that select events other than the outcome of a job.
const (
	OnApproval    = "approval"    // requests that need approval
	OnUndo        = "undo"        // undos, and hosts that revert a run after a lockout
	OnPipeline    = "pipeline"    // every state of rollouts, steps and slices
	OnAlert       = "alert"       // refused alerts, and failed runs that alerts requested
	OnRemediation = "remediation" // stops of automatic remediation
	OnConvergence = "convergence" // stops of convergence
	OnRepair      = "repair"      // each run of automatic remediation
)

// Outcomes are the outcomes of jobs that can be notified.
var Outcomes = []string{"ok", "changed", "drifted", "unreachable", "failed", "interrupted", "no hosts", "unknown", OnApproval, OnUndo, OnPipeline, OnRemediation, OnAlert, OnRepair, OnConvergence}

// outcomeAliases are other names that the key on accepts.
var outcomeAliases = map[string]string{"recovered": "ok", "no_hosts": "no hosts"}

// DefaultOutcomes are notified if the settings name none.
var DefaultOutcomes = []string{"ok", "drifted", "unreachable", "failed", "interrupted", "no hosts", "unknown", OnApproval, OnUndo, OnPipeline, OnRemediation, OnAlert, OnConvergence}

// NoNotify returns those of the names that are not notification targets.
func (s *Settings) NoNotify(names []string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(names), func(name string) bool { _, ok := s.Notify[name]; return ok }), ", ")
}

var headerForm = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9-]{0,99}$`)

func (s *Settings) checkNotify() error {
	mails := false
	for name, n := range s.Notify {
		wrong := func(format string, args ...any) error {
			return fmt.Errorf("notify: %q %s", name, fmt.Sprintf(format, args...))
		}
		if len(n.Mail) == 0 && n.Webhook == nil {
			return wrong("requires mail, webhook or both")
		}
		if n.Projects != nil && len(n.Projects) == 0 {
			return wrong("has an empty list of projects; omit it to allow all projects")
		}
		if err := s.CheckProjects(name, n.Projects); err != nil {
			return fmt.Errorf("notify: %w", err)
		}
		for _, to := range n.Mail {
			if a, err := mail.ParseAddress(to); err != nil || a.Address != to {
				return wrong("has the invalid email address %q; expected one such as ops@example.com", to)
			}
			mails = true
		}
		for i, o := range n.On {
			if outcome, ok := outcomeAliases[o]; ok {
				n.On[i] = outcome
			} else if !slices.Contains(Outcomes, o) {
				return wrong("has the unknown outcome %q under on; use one of %s", o, strings.Join(Outcomes, ", "))
			}
		}
		if w := n.Webhook; w != nil {
			if (w.URL == "") == (w.Secret == "") {
				return wrong("requires exactly one of webhook.url and webhook.secret")
			}
			if err := CheckWebhook(w.URL); w.URL != "" && err != nil {
				return wrong("has an invalid webhook: %s", err)
			}
			for header := range w.Headers {
				if !headerForm.MatchString(header) {
					return wrong("has the invalid webhook header name %q", header)
				}
			}
		}
	}
	if !mails && s.SMTP == nil {
		return nil
	}
	if s.SMTP == nil {
		return fmt.Errorf("smtp.server is required to send mail")
	}
	host, port, err := net.SplitHostPort(s.SMTP.Server)
	if err != nil || host == "" || port == "" {
		return fmt.Errorf("smtp.server: %q is not a host and port, such as mail.example.com:587", s.SMTP.Server)
	}
	if a, err := mail.ParseAddress(s.SMTP.From); err != nil || a.Address != s.SMTP.From {
		return fmt.Errorf("smtp.from: %q is not an email address, such as volant@example.com", s.SMTP.From)
	}
	if !slices.Contains([]string{"", "starttls", "tls", "none"}, s.SMTP.TLS) {
		return fmt.Errorf("smtp.tls: %q is not one of starttls, tls, none", s.SMTP.TLS)
	}
	if (s.SMTP.User == "") != (s.SMTP.PasswordFile == "") {
		return fmt.Errorf("smtp.user and smtp.password_file must be set together")
	}
	return nil
}

// CheckWebhook refuses an invalid webhook URL. The error does not quote it.
func CheckWebhook(address string) error {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return fmt.Errorf("the URL must start with https:// and a host name")
	}
	return nil
}
