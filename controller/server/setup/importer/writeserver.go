package importer

import (
	"slices"
	"strconv"
	"time"

	"volant/controller/server/setup/settings"
	"volant/internal/lazyregexp"
)

// server writes what server.yml needs.
func (c *conversion) server(used []*project) ([]byte, error) {
	projects, secrets, groups, top := newMapping(), newMapping(), newMapping(), newMapping()
	known := map[string]bool{}
	separated := c.separatesTeams(used)
	for i, p := range used {
		known[p.name] = true
		m := newMapping()
		m.set("path", p.settings.Path)
		m.set("git", p.settings.Git)
		if p.anyRef && new(settings.Ref).UnmarshalText([]byte(p.settings.Branch)) == nil {
			m.set("ref", p.settings.Branch)
		} else {
			m.set("branch", p.settings.Branch)
		}
		m.set("key", p.settings.Key)
		m.set("token", p.settings.Token)
		m.set("username", p.settings.Username)
		m.seconds("poll", int(time.Duration(p.settings.Poll)/time.Second))
		m.inline("launch_refs", p.settings.LaunchRefs)
		if separated {
			m.set("user", systemUser(i, p.name))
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
		m.inline("projects", list)
		secrets.add(s.name, m.flow(), s.what)
	}
	for _, name := range sortedKeys(c.groups) {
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
	top.set("projects", projects)
	top.set("secrets", secrets)
	top.set("groups", groups)
	top.set("teams", teams)
	c.writeNotify(top)
	if len(top.Content) == 0 {
		return nil, nil
	}
	return top.bytes("Add this to server.yml in the server's data directory. Create each secret file in that directory,", "readable only by the server's user.")
}

// separatesTeams reports whether the projects need their own users, so that the committers of one
// team cannot read the secrets of another.
func (c *conversion) separatesTeams(used []*project) bool {
	teams := len(c.groups)
	for _, t := range c.teams {
		if t.used {
			teams++
		}
	}
	return teams > 1 && len(used) > 1 && slices.ContainsFunc(used, func(p *project) bool { return p.access != nil })
}

// fitsUserName matches the names of projects that can be part of the name of a system user.
var fitsUserName = lazyregexp.New(`^[a-z][a-z0-9_-]{0,24}$`)

// systemUser returns the name of the user for the project with an index.
func systemUser(index int, project string) string {
	if fitsUserName.MatchString(project) {
		return "volant-" + project
	}
	return "volant-" + strconv.Itoa(index+1)
}

// writeNotify adds the mail server and the notification targets.
func (c *conversion) writeNotify(top *mapping) {
	if s := c.smtp; s != nil {
		m := newMapping()
		m.set("server", s.Server)
		m.set("from", s.From)
		m.set("tls", s.TLS)
		m.set("user", s.User)
		m.set("password_file", s.PasswordFile)
		top.add("smtp", m.flow())
	}
	targets := newMapping()
	for _, name := range sortedKeys(c.notify) {
		n, m := c.notify[name], newMapping()
		m.inline("mail", n.Mail)
		if n.Webhook != nil {
			hook := newMapping()
			hook.set("secret", n.Webhook.Secret)
			hook.set("template", n.Webhook.Template)
			hook.set("headers", n.Webhook.Headers)
			m.add("webhook", hook.flow())
		}
		m.inline("on", n.On)
		targets.add(name, m)
	}
	top.set("notify", targets)
}
