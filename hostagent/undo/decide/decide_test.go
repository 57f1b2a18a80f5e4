package decide

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/wire"
)

// item makes an Item from "KIND NAME FLAG...", where a name alone is a file.
func item(text string, edit ...func(*Item)) Item {
	words := strings.Fields(text)
	if strings.HasPrefix(text, "/") {
		words = slices.Insert(words, 0, "file")
	}
	has := func(flag string) bool { return slices.Contains(words[2:], flag) }
	it := Item{
		Key: Key{wire.ChangeKind(words[0]), words[1]}, Time: 1, New: has("new"), Dir: has("dir"), Link: has("link"), Absent: has("absent"),
		Done: has("done"), Edited: has("edited"), Keys: has("keys"), Credential: has("credential"), Revoked: has("revoked"), Private: has("private"),
	}
	if has("edited") || has("blocked") {
		it.Obstacle = &Action{Status: wire.UndoConflict, Reason: "it changed"}
	}
	for _, f := range edit {
		f(&it)
	}
	return it
}

func says(content string) func(*Item) { return func(it *Item) { it.Mentions = Words([]byte(content)) } }
func of(account string) func(*Item)   { return func(it *Item) { it.Accounts = []string{account} } }
func listens(it *Item)                { it.Listens = true }
func ufw(it *Item)                    { it.Firewall = "ufw" }

func kept(h *Host) string {
	var names []string
	for i, action := range Decide(h).Items {
		if action.Verb == Keep && h.Items[i].Obstacle == nil {
			names = append(names, h.Items[i].Name)
		}
	}
	return strings.Join(names, " ")
}

func TestWhatStaysKeepsWhatItNeeds(t *testing.T) {
	bootstrap := func(more ...Item) []Item {
		return append([]Item{
			item("user deploy new", of("deploy")), item("/home/deploy/.ssh/authorized_keys new keys", of("deploy")),
			item("/etc/sudoers.d/deploy new", of("deploy")), item("user other new", of("other")),
		}, more...)
	}
	const access = "deploy /home/deploy/.ssh/authorized_keys /etc/sudoers.d/deploy"
	for name, c := range map[string]struct {
		host Host
		want string
	}{
		"absolute, relative and quoted paths, but no comments or patterns": {Host{Items: []Item{
			item("/etc/web/sites/a edited", says("cert /etc/a.pem; include parts/b.conf; key \"/etc/c d\";\n# old /etc/e\ninclude /etc/web/more/*.conf;")),
			item("/etc/a.pem new"), item("/etc/web/parts/b.conf new"),
			{Key: Key{wire.ChangeFile, "/etc/c d"}, New: true},
			item("/etc/e new"), item("/etc/web/more/f.conf new"),
		}}, "/etc/a.pem /etc/web/parts/b.conf /etc/c d"},
		"the password of a user who cannot return": {Host{Credentials: true, Items: []Item{
			item("user ann absent blocked"), item("password ann absent"), item("user bob absent"), item("password bob absent"),
		}}, "ann"},
		"a package that configuration names": {Host{Items: []Item{
			item("/etc/web.conf edited", says("plugin cache")), item("package cache new"),
			item("/srv/notes edited", says("jq")), item("package jq new"),
		}}, "cache"},
		"a new directory with its entries, through a link": {Host{Items: []Item{
			item("/etc/x edited", says("root /srv/current/public")), item("/srv/current new link", says("/srv/v1")),
			item("/srv/v1 new dir"), item("/srv/v1/index new"), item("/srv/v0 new dir"),
		}}, "/srv/current /srv/v1 /srv/v1/index"},
		"a unit that a file names, with its user": {Host{Items: []Item{
			item("/etc/x edited", says("Requires=queue.service")), item("unit queue new"), item("user worker new"), item("unit other new"),
			item("/etc/systemd/system/queue.service new", says("User=worker")), item("/etc/systemd/system/multi-user.target.wants/queue.service new link"),
		}}, "queue worker /etc/systemd/system/queue.service /etc/systemd/system/multi-user.target.wants/queue.service"},
		"the packages that are named after a service in use": {Host{Items: []Item{
			item("/etc/web/site edited"), item("package web:amd64 new"), item("package web-imap new"), item("package webalizer new"),
			item("package web-common new", func(it *Item) { it.Files = []string{"/usr/lib/systemd/system/web.service"} }),
		}}, "web:amd64 web-imap web-common"},
		"data keeps no service": {Host{Items: []Item{
			item("/var/lib/queue/db new edited"), item("unit queue new"), item("/etc/systemd/system/queue.service new"),
		}}, ""},
		"the package of a PAM module": {Host{Items: []Item{
			item("/etc/pam.d/login edited", says("auth required pam_otp.so")),
			item("package otp new", func(it *Item) { it.Files = []string{"/lib/security/pam_otp.so"} }), item("package other new"),
		}}, "otp"},
		"a mount with its entry, and a kernel parameter": {Host{Items: []Item{
			item("/data/app new dir blocked"), item("mount /data new"), item("/etc/fstab"),
			item("/etc/sysctl.conf edited", says("vm.swappiness = 1")), item("sysctl vm.swappiness"), item("sysctl vm.other"),
		}}, "/data /etc/fstab vm.swappiness"},
		"the only copy of old content": {Host{Items: []Item{
			item("/etc/a blocked", func(it *Item) { it.OldContent = Content{Size: 9} }), item("/etc/a.bak new", func(it *Item) { it.Content = Content{9, "x"} }),
		}}, "/etc/a.bak"},
		"a file whose old content names a lost one": {Host{Items: []Item{
			item("/etc/old.pem absent", func(it *Item) { it.Obstacle = &Action{Status: wire.UndoNotReversed} }), item("/etc/new.pem new"),
			item("/etc/site", says("/etc/new.pem"), func(it *Item) { it.OldMentions = []string{"/etc/old.pem"} }),
		}}, "/etc/new.pem /etc/site"},
		"all rules of a firewall": {Host{Items: []Item{item("/etc/ufw/ufw.conf edited", ufw), item("/etc/ufw/user.rules", ufw)}}, "/etc/ufw/user.rules"},
		"the firewall of a moved sshd": {
			Host{Items: []Item{item("/etc/ssh/sshd_config edited", listens), item("/etc/ufw/user.rules", ufw)}}, "/etc/ufw/user.rules",
		},
		"the port of sshd with its firewall": {
			Host{Items: []Item{item("/etc/ssh/sshd_config", listens), item("/etc/ufw/user.rules edited", ufw)}}, "/etc/ssh/sshd_config",
		},
		"the settings that moved keys need": {Host{Items: []Item{
			item("/root/.ssh/authorized_keys absent keys credential", of("root")), item("/etc/ssh/authorized_keys/root new keys", of("root")),
			item("/etc/ssh/sshd_config", func(it *Item) { it.Admits = true }),
		}}, "/root/.ssh/authorized_keys /etc/ssh/authorized_keys/root /etc/ssh/sshd_config"},
		"a stopped service that a remaining unit excludes": {Host{Items: []Item{
			item("/etc/systemd/system/next.service new edited", says("Conflicts=web.service")), item("unit web absent"),
		}}, "web"},
		"but not in a lockout": {
			Host{Lockout: true, Credentials: true, Items: bootstrap(item("/etc/ssh/sshd_config edited"), item("/etc/ufw/user.rules", ufw))}, "",
		},
		"a new login if the old key stays revoked": {
			Host{Logins: []string{"ops"}, Items: bootstrap(item("/home/ops/.ssh/authorized_keys keys credential", of("ops")))},
			access + " /home/ops/.ssh/authorized_keys",
		},
		"a new login if the undo has no other": {Host{Logins: []string{"deploy"}, Items: bootstrap()}, access},
		"the access of an existing account that has become the login": {
			Host{Logins: []string{"deploy"}, LoginChanged: true, Items: bootstrap()[1:]},
			"/home/deploy/.ssh/authorized_keys /etc/sudoers.d/deploy",
		},
		"no new login if the undo has an unrelated one": {Host{Logins: []string{"ops"}, LoginChanged: true, Items: bootstrap()}, ""},
		"no new login if somebody else has left": {
			Host{Logins: []string{"ops"}, Items: bootstrap(item("user bob revoked", of("bob")), item("/etc/sudoers.d/bob absent", of("bob")), item("crontab bob", of("bob")))},
			"bob /etc/sudoers.d/bob bob",
		},
		"only the password if it was changed": {Host{Items: []Item{item("password ann credential", of("ann")), item("user ann", of("ann"))}}, "ann"},
		"nothing with credentials":            {Host{Credentials: true, Items: []Item{item("password ann credential revoked", of("ann")), item("user ann", of("ann"))}}, ""},
	} {
		if got := kept(&c.host); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestReasonsDoNotNamePrivateItems(t *testing.T) {
	h := &Host{Items: []Item{item("/etc/secret edited private", says("/etc/a")), item("/etc/a new")}}
	if got := Decide(h).Items[1]; got.Verb != Keep || strings.Contains(got.Reason, "secret") {
		t.Errorf("got %+v, want the file kept without the name of the other", got)
	}
}

func TestRestartsHappenOnlyWhenDue(t *testing.T) {
	restart := func(name string) Restart { return Restart{Key: Key{wire.ChangeRestart, name}, Time: 5} }
	for name, c := range map[string]struct {
		items []Item
		due   bool
		want  []Verb // for web and mail
	}{
		"a file that either may read":     {[]Item{item("/etc/ssl/a.pem")}, false, []Verb{Restore, Restore}},
		"nothing is restored":             {[]Item{item("/etc/web.conf done")}, false, []Verb{Nothing, Nothing}},
		"an earlier undo was interrupted": {[]Item{item("/etc/web.conf done")}, true, []Verb{Restore, Nothing}},
		"one has a conflict":              {[]Item{item("/etc/web.conf edited"), item("/etc/motd")}, false, []Verb{Nothing, Restore}},
		"one is already restored":         {[]Item{item("/etc/web.conf done"), item("/etc/mail/main.cf")}, false, []Verb{Nothing, Restore}},
		"a change after the restarts":     {[]Item{item("/etc/web.conf", func(it *Item) { it.Time = 6 })}, false, []Verb{Nothing, Nothing}},
		"the run started one":             {[]Item{item("/etc/motd"), item("unit web new")}, false, []Verb{Nothing, Restore}},
		"the run installed one": {
			[]Item{item("package web new", func(it *Item) { it.Files = []string{"/lib/systemd/system/web.service"} })}, false, []Verb{Nothing, Restore},
		},
	} {
		h := &Host{Items: c.items, Restarts: []Restart{restart("web"), restart("mail")}}
		h.Restarts[0].Due = c.due
		var got []Verb
		for _, action := range Decide(h).Restarts {
			got = append(got, action.Verb)
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestCompareRulesFindsWhomChangedLinesConcern(t *testing.T) {
	const alias = "User_Alias OPS = ann, %crew\n"
	got := CompareRules([]byte(alias+"root ALL=(ALL) ALL\nOPS ALL=(root) ALL\n"), []byte(alias+"root  ALL=(ALL) ALL\n# bob\n"))
	if want := []string{"ALL", "OPS", "ann", "crew"}; !slices.Equal(got.Subjects, want) {
		t.Errorf("got the subjects %q, want %q", got.Subjects, want)
	}
	got = CompareRules([]byte("Port 22\nX11Forwarding no\n"), []byte("Port 22\nDenyUsers bob@10.*\n"))
	if got.Listens || !slices.Contains(got.Listed, "bob") {
		t.Errorf("got %+v, want a change of who is admitted, for bob, and none of the port", got)
	}
}
