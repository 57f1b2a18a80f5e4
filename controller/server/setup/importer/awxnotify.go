package importer

import (
	"net"
	"slices"
	"strings"

	"volant/controller/server/setup/settings"
)

// awxEvents are the events of AWX with the outcomes that they stand for.
var awxEvents = []struct {
	name     string
	outcomes []string
}{
	{"error", []string{"failed", "unreachable", "interrupted"}},
	{"success", []string{"ok", "changed", "drifted", "unknown"}},
	{"approvals", []string{settings.OnApproval}},
}

// notifications gives a job the targets that are attached to any of the objects. A target has its
// outcomes in server.yml, so a template becomes one target for each combination of events.
func (a *awx) notifications(j *job, owners ...*object) {
	var ids, started []string
	titles, events := map[string]string{}, map[[2]string]bool{}
	for _, related := range owners {
		for _, event := range awxEvents {
			for _, n := range related.objects("notification_templates_" + event.name) {
				title, id := identity(n)
				if _, ok := titles[id]; !ok {
					ids = append(ids, id)
				}
				titles[id], events[[2]string{id, event.name}] = title, true
			}
		}
		for _, n := range related.objects("notification_templates_started") {
			started = append(started, n.text("name"))
		}
	}
	j.noteNames("Notifications at the start of a run are not supported: %s.", started)
	for _, id := range ids {
		target := a.target(id, titles[id])
		if target == nil {
			j.note("The notification %s was omitted. Define a target under notify in server.yml, and list it under notify in the job.", titles[id])
			continue
		}
		n, suffix := *target, ""
		for _, event := range awxEvents {
			if events[[2]string{id, event.name}] {
				n.On, suffix = append(n.On, event.outcomes...), suffix+"-"+event.name
			}
		}
		if a.targetNames[id+suffix] == "" {
			name := a.taken.free(slug(titles[id])+suffix, "-")
			a.targetNames[id+suffix], a.notify[name] = name, n
		}
		if name := a.targetNames[id+suffix]; !slices.Contains(j.notify, name) {
			j.notify = append(j.notify, name)
		}
	}
}

// target converts a notification template, once. It returns nil if that is not possible.
func (a *awx) target(id, title string) *settings.Notify {
	o := a.notifierOf[id]
	if n, ok := a.targets[id]; ok || o == nil {
		return n
	}
	about, config := "notification "+title, o.object("notification_configuration")
	secret := func(part, what string) string {
		return a.secretFor(nil, "notification "+id+" "+part, title+" "+part, what+" of the notification "+title)
	}
	n := &settings.Notify{}
	switch kind := o.text("notification_type"); kind {
	case "email":
		n = a.mail(about, config)
	case "slack":
		n.Webhook = &settings.Webhook{Template: kind, Secret: secret("url", "the URL of an incoming webhook for the channel")}
		a.note(about, "It requires a Slack incoming webhook instead of a token, and one target for each channel: %s.", quoted(config.texts("channels")))
	case "mattermost":
		n.Webhook = &settings.Webhook{Template: kind, Secret: secret("url", "the URL")}
		if channel := config.text("mattermost_channel"); channel != "" {
			a.note(about, "It posts to the default channel of its webhook, which may not be %s.", channel)
		}
	case "webhook":
		n.Webhook = &settings.Webhook{Template: "json", Secret: secret("url", "the URL"), Headers: map[string]string{}}
		headers := sortedKeys(config.object("headers").fields)
		if config.text("username") != "" {
			headers = append(headers, "Authorization")
		}
		for _, name := range headers {
			if name != "" && len(name) < maxNameLength && letters(name, "-") == name && name[0] != '-' && !strings.Contains(name, " ") {
				n.Webhook.Headers[name] = secret(name, "the whole value of the header "+name)
			} else {
				a.note(about, "A header with an invalid name was omitted.")
			}
		}
		a.note(about, "Volant sends a POST with different fields than AWX. Adapt the receiver, or write a template.")
	default:
		n = nil
		a.note(about, "The type %s is not supported. A webhook with a template may work instead.", kind)
	}
	if n != nil && !empty(o.get("messages")) {
		a.note(about, "Its custom messages were omitted.")
	}
	if n != nil && len(a.notify) == 0 {
		a.note("notifications", "They are sent when the outcome of a job changes, not after every run.")
	}
	a.targets[id] = n
	return n
}

// mail converts an email notification. The first one determines the mail server.
func (a *awx) mail(about string, config *object) *settings.Notify {
	smtp := settings.SMTP{Server: net.JoinHostPort(config.text("host"), config.text("port")), From: config.text("sender"), User: config.text("username"), TLS: "none"}
	if config.flag("use_ssl") {
		smtp.TLS = "tls"
	} else if config.flag("use_tls") {
		smtp.TLS = "starttls"
	}
	if smtp.User != "" {
		smtp.PasswordFile = "smtp-password"
	}
	n, trial := settings.Notify{Mail: config.texts("recipients")}, settings.Defaults()
	trial.SMTP, trial.Notify = &smtp, map[string]settings.Notify{"mail": n}
	switch err := trial.Check(); {
	case err != nil:
		a.note(about, "It is invalid: %s.", err)
		return nil
	case a.smtp == nil:
		a.smtp = &smtp
		if smtp.User != "" {
			a.note(about, "Write the mail server password to the file %s.", smtp.PasswordFile)
		}
	case *a.smtp != smtp:
		a.note(about, "Only one mail server is supported, so it is sent through %s from %s.", a.smtp.Server, a.smtp.From)
	}
	return &n
}
