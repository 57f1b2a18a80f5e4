package importer

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"go.yaml.in/yaml/v4"

	"volant/controller/server/settings"
)

// server writes what server.yml needs.
func (c *conversion) server(used []*project) ([]byte, error) {
	projects, secrets, groups, top := newMapping(), newMapping(), newMapping(), newMapping()
	known := map[string]bool{}
	for _, p := range used {
		known[p.name] = true
		m := newMapping()
		m.text("path", p.settings.Path)
		m.text("git", p.settings.Git)
		if p.anyRef && new(settings.Ref).UnmarshalText([]byte(p.settings.Branch)) == nil {
			m.text("ref", p.settings.Branch)
		} else {
			m.text("branch", p.settings.Branch)
		}
		m.text("key", p.settings.Key)
		m.text("token", p.settings.Token)
		m.text("username", p.settings.Username)
		if p.settings.Poll > 0 {
			m.add("poll", fmt.Sprintf("%ds", time.Duration(p.settings.Poll)/time.Second))
		}
		if len(p.settings.LaunchRefs) > 0 {
			m.list("launch_refs", []string{"*"})
		}
		if p.access != nil {
			m.add("access", p.accessNode())
		} else {
			m.flow()
		}
		projects.add(p.name, m, p.about)
	}
	for _, s := range c.order {
		list := slices.DeleteFunc(slices.Clone(s.projects), func(name string) bool { return !known[name] })
		if len(list) == 0 && len(s.projects) > 0 {
			continue
		}
		m := newMapping()
		m.add("file", "secrets/"+s.name)
		m.list("projects", list)
		m.Style = yaml.FlowStyle
		secrets.add(s.name, m, s.what)
	}
	for _, name := range slices.Sorted(maps.Keys(c.groups)) {
		groups.add(name, []string{}, "the users who can approve runs")
	}
	teams := newMapping()
	for _, t := range c.teams {
		if t.used {
			m := newMapping()
			m.add("users", append([]string{}, t.users...))
			teams.add(t.name, m.flow(), t.about)
		}
	}
	top.section("projects", projects)
	top.section("secrets", secrets)
	top.section("groups", groups)
	top.section("teams", teams)
	c.writeNotify(top)
	if len(top.Content) == 0 {
		return nil, nil
	}
	return top.bytes("Add this to server.yml in the server's data directory. Create each secret file in that directory,", "readable only by the server's user.")
}

// writeNotify adds the mail server and the notification targets.
func (c *conversion) writeNotify(top *mapping) {
	if s := c.smtp; s != nil {
		m := newMapping()
		m.text("server", s.Server)
		m.text("from", s.From)
		m.text("tls", s.TLS)
		m.text("user", s.User)
		m.text("password_file", s.PasswordFile)
		top.add("smtp", m.flow())
	}
	targets := newMapping()
	for _, name := range slices.Sorted(maps.Keys(c.notify)) {
		n, m := c.notify[name], newMapping()
		m.list("mail", n.Mail)
		if n.Webhook != nil {
			hook := newMapping()
			hook.text("secret", n.Webhook.Secret)
			hook.text("template", n.Webhook.Template)
			if len(n.Webhook.Headers) > 0 {
				hook.add("headers", n.Webhook.Headers)
			}
			m.add("webhook", hook.flow())
		}
		m.list("on", n.On)
		targets.add(name, m)
	}
	top.section("notify", targets)
}
