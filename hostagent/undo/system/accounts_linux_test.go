package system

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/hostagent/modules/sandbox"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

const (
	accounts = `touch /etc/subuid /etc/subgid; groupadd team; groupadd crew
useradd -m -u 4001 -G team,crew -p '$6$salt$ann' ann; useradd -u 4002 -G team bob; gpasswd -A ann team`
	accountState = `cd /etc; for f in passwd* shadow* group group- gshadow* subuid* subgid*; do stat -c '%n %a %u:%g' $f; cat $f; done
stat -c '%n %u:%g' /home/ann /home/ann/.profile || true`
)

func TestAccounts(t *testing.T) {
	box := sandbox.New(t)
	box.Start(t, accounts)
	ann := func() []resource.Change { return User("ann") }
	play(t, box, accountState, []scenario{
		{name: "new user", change: "useradd -G team -p '$6$x$y' cat"},
		{name: "new user, described", changes: func() []resource.Change { return NewUser("cat", "", false) }, change: "useradd -G team cat"},
		{
			name: "another account stays", change: "useradd -G team cat", meanwhile: "useradd -G team dan",
			after: `id dan; grep -x 'team:.*:ann,bob,dan' /etc/group; grep ^dan: /etc/subuid
test -z "$(cd /etc; grep -w cat passwd shadow group gshadow subuid subgid)"`,
		},
		{
			name: "new user in use", change: "useradd cat", meanwhile: "usermod -p '$6$own$pw' cat", unforeseen: true,
			remaining: []string{"group cat: conflict", "user cat: conflict"}, after: "grep '^cat:.6.own' /etc/shadow",
		},
		{name: "attributes", change: "usermod -s /bin/false -c x -G crew -f 3 ann; chage -M 60 -m 7 ann; gpasswd -A bob team"},
		{name: "IDs and home", changes: ann, change: "usermod -u 4010 -g crew -m -d /home/other ann"},
		{name: "password set", change: "usermod -p '$6$x$y' bob"},
		{name: "password changed, with credentials", change: "usermod -p '$6$x$y' ann", credentials: true},
		{
			name: "password locked", changes: ann, change: "usermod -L -s /bin/false ann",
			remaining: []string{"password ann: not reversed"}, after: `grep '^ann:!' /etc/shadow; grep '^ann:.*/sh$' /etc/passwd`,
		},
		{name: "account expired", change: "chage -E 5 bob", remaining: []string{"password bob: not reversed"}, after: "grep '^bob:.*:5:$' /etc/shadow"},
		{name: "users removed", change: "userdel ann; userdel bob", credentials: true},
		{name: "user without a password removed", changes: func() []resource.Change { return RemovedUser("bob", false) }, change: "userdel bob"},
		{
			name: "uid taken", change: "userdel bob", meanwhile: "useradd -N -u 4002 dan", unforeseen: true,
			remaining: []string{"password bob: not reversed", "user bob: conflict"}, after: "test $(id -nu 4002) = dan; test -z $(id -u bob)",
		},
		{name: "group removed", change: "groupdel team"},
		{name: "gid changed", changes: func() []resource.Change { return Group("ann") }, change: "groupmod -g 4020 ann"},
		{
			name: "new group in use", change: "groupadd new", meanwhile: "usermod -aG new bob",
			remaining: []string{"group new: conflict"}, after: "id bob | grep new",
		},
		{name: "renamed", change: "groupmod -n new ann", remaining: []string{"group ann: not reversed", "group new: not reversed"}, after: "getent group new"},
		{name: "comment", change: "echo '# x' >>/etc/group", remaining: []string{"external /etc/group: not reversed"}, after: "grep '^# x' /etc/group"},
		{name: "mode, observed", change: "chmod 600 /etc/passwd /etc/passwd-; chown bob /etc/shadow"},
		{
			name: "mode, described", changes: named(wire.ChangeFile, "/etc/shadow"), change: "chmod 400 /etc/shadow", meanwhile: "useradd dan",
			after: "test $(stat -c %a /etc/shadow) = 640; grep ^dan: /etc/shadow",
		},
	})
}

func TestRemovedUserCannotLogInUntilAsked(t *testing.T) {
	box := sandbox.New(t)
	box.Start(t, accounts+"; mkdir -p /home/bob/.ssh; echo key >/home/bob/.ssh/authorized_keys")
	for _, user := range []string{"ann", "bob"} { // by password, by key
		before := shell(t, accountState)
		list := surveyed(t, "userdel "+user)
		want := []string{"password " + user + ": not reversed", "user " + user + ": not reversed"}
		if diff := cmp.Diff(want, undo(t, list, resource.Restoration{})); diff != "" {
			t.Errorf("undo leaves (-want +got):\n%s", diff)
		}
		shell(t, "grep '^"+user+":!:.*:1:$' /etc/shadow")
		if remaining := undo(t, list, resource.Restoration{Credentials: true}); remaining != nil {
			t.Errorf("with credentials, undo leaves %q, want nothing", remaining)
		}
		if diff := cmp.Diff(before, shell(t, accountState)); diff != "" {
			t.Errorf("the state is not as before (-want +got):\n%s", diff)
		}
	}
}

func TestOwns(t *testing.T) {
	for name, want := range map[string]bool{
		"/etc/shadow": true, "/etc/shadow-": true, "/etc/group.lock": true, "/etc/passwd.123": true, "/etc/.pwd.lock": true,
		"/etc/passwd.bak": false, "/etc/group.conf": false, "/etc/passwd.12.2026-01-01@00:00:00~": false, "/srv/etc/passwd": false,
	} {
		if Owns(name) != want {
			t.Errorf("Owns(%q) = %t, want %t", name, !want, want)
		}
	}
}
