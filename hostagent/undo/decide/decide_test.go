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
		Done: has("done"), Kept: has("kept"), Keys: has("keys"), Credential: has("credential"), Revoked: has("revoked"), Private: has("private"),
	}
	if has("blocked") {
		it.Add(Note("it cannot be saved"))
	}
	for _, f := range edit {
		f(&it)
	}
	return it
}

func of(account string) func(*Item) { return func(it *Item) { it.Accounts = []string{account} } }
func listens(it *Item)              { it.Listens = true }
func ufw(it *Item)                  { it.Firewall = "ufw" }

func requires(kind wire.ChangeKind, name string) func(*Item) {
	return func(it *Item) { it.Requires = []Key{{kind, name}} }
}

func TestRule(t *testing.T) {
	options := []Options{{}, {Override: true}, {Credentials: true}, {Unhealthy: true}, {Lockout: true}, {Begun: true}}
	changed, revoked := Finding{Cause: wire.CauseChangedSince}, Finding{Cause: wire.CauseCredential}
	// Each letter is for one of the options: the item is restored, it stays, or the host is left
	// alone.
	for name, c := range map[string]struct {
		findings []Finding
		want     string
	}{
		"no finding":               {nil, "RRRRRR"},
		"a note":                   {[]Finding{Note("")}, "SSSSSS"},
		"changed since":            {[]Finding{changed}, "-R--RS"},
		"irreversible":             {[]Finding{Irreversible("")}, "-S-SSS"},
		"dependency":               {[]Finding{{Cause: wire.CauseDependency}}, "-R--RS"},
		"newer data":               {[]Finding{{Cause: wire.CauseNewerData}}, "-R---S"},
		"credential":               {[]Finding{revoked}, "-SR-RS"},
		"an edited credential":     {[]Finding{changed, revoked}, "-S--RS"},
		"an only copy that is new": {[]Finding{Note(""), changed}, "-S--SS"},
	} {
		got := ""
		for _, opt := range options {
			decide := func(flag string) Plan {
				it := item("/etc/a "+flag, func(it *Item) { it.Findings = c.findings })
				return Decide(&Host{Options: opt, Items: []Item{it, item("/etc/b")}})
			}
			switch plan := decide(""); {
			case plan.Items[1].Verb != Restore:
				t.Errorf("%s with %+v: expected the other item to be restored, got %+v", name, opt, plan)
			case plan.LeftAlone:
				got += "-"
			default:
				got += map[Verb]string{Restore: "R", Keep: "S"}[plan.Items[0].Verb]
			}
			for flag, verb := range map[string]Verb{"kept": Keep, "done": Nothing} {
				if plan := decide(flag); plan.LeftAlone || plan.Items[0].Verb != verb {
					t.Errorf("%s with %+v: expected an item that is %s to stop nothing, got %+v", name, opt, flag, plan)
				}
			}
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestOverrideLeavesTheOnlyLogin(t *testing.T) {
	for _, override := range []bool{false, true} {
		plan := Decide(&Host{Options: Options{Override: override}, Logins: []string{"deploy"}, Items: []Item{item("user deploy new", of("deploy"))}})
		if got := plan.Items[0]; plan.LeftAlone == override || got.Verb != Keep || got.Cause != wire.CauseDependency || got.Lock {
			t.Errorf("with override = %t, got %+v", override, plan)
		}
	}
}

func kept(h *Host) string {
	var names []string
	for i, action := range Decide(h).Items {
		if action.Verb == Keep && !h.Items[i].Stays() && !h.Items[i].Kept {
			names = append(names, h.Items[i].Name)
		}
	}
	return strings.Join(names, " ")
}

func TestOnlyHoldersAndAccessStayForOthers(t *testing.T) {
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
		"the directories, owner and group of a file, but nothing beside it": {Host{Items: []Item{
			item("/srv/app/data/rows new blocked", requires(wire.ChangeUser, "app")), item("/srv/app/data new dir"), item("/srv/app new dir"),
			item("/srv/app/conf new"), item("user app new", requires(wire.ChangeGroup, "staff")), item("group staff new"), item("unit app new"),
		}}, "/srv/app/data /srv/app app staff"},
		"the dependencies of a package": {Host{Items: []Item{
			item("package web new kept", requires(wire.ChangePackage, "lib")), item("package lib new"), item("package other new"),
		}}, "lib"},
		"the firewall of a moved sshd": {
			Host{Items: []Item{item("/etc/ssh/sshd_config kept", listens), item("/etc/ufw/user.rules", ufw)}}, "/etc/ufw/user.rules",
		},
		"the port of sshd with its firewall": {
			Host{Items: []Item{item("/etc/ssh/sshd_config", listens), item("/etc/ufw/user.rules kept", ufw)}}, "/etc/ssh/sshd_config",
		},
		"the settings that moved keys need": {Host{Items: []Item{
			item("/root/.ssh/authorized_keys absent keys credential", of("root")), item("/etc/ssh/authorized_keys/root new keys", of("root")),
			item("/etc/ssh/sshd_config", func(it *Item) { it.Admits = true }),
		}}, "/root/.ssh/authorized_keys /etc/ssh/authorized_keys/root /etc/ssh/sshd_config"},
		"but not in a lockout": {
			Host{Options: Options{Lockout: true}, Items: bootstrap(item("/etc/ssh/sshd_config kept"), item("/etc/ufw/user.rules", ufw))}, "",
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
		"nothing with credentials":            {Host{Options: Options{Credentials: true}, Items: []Item{item("password ann credential revoked", of("ann")), item("user ann", of("ann"))}}, ""},
	} {
		if got := kept(&c.host); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestReasonsDoNotNamePrivateItems(t *testing.T) {
	h := &Host{Items: []Item{item("/etc/a/secret blocked private"), item("/etc/a new dir")}}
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
		"the only change is kept":         {[]Item{item("/etc/web.conf kept")}, false, []Verb{Nothing, Nothing}},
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
