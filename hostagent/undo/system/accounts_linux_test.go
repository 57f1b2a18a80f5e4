package system

import (
	"slices"
	"testing"

	"golang.org/x/sys/unix"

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

func TestAccountsAreRestored(t *testing.T) {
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
			name: "new user in use", change: "useradd cat", meanwhile: "usermod -p '$6$own$pw' cat",
			remaining: []string{"group cat: conflict", "user cat: conflict"}, after: "grep '^cat:.6.own' /etc/shadow",
		},
		{name: "attributes", change: "usermod -s /bin/false -c x -G crew -f 3 ann; chage -M 60 -m 7 ann; gpasswd -A bob team"},
		{name: "IDs and home", changes: ann, change: "usermod -u 4010 -g crew -m -d /home/other ann"},
		{name: "password set", change: "usermod -p '$6$x$y' bob"},
		{name: "password changed", change: "usermod -p '$6$x$y' ann"},
		{name: "password locked", changes: ann, change: "usermod -L -s /bin/false ann"},
		{name: "account expired", change: "chage -E 5 bob"},
		{name: "users removed", change: "userdel ann; userdel bob"},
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

func TestRevocationTellsEndedLoginsFromOtherChanges(t *testing.T) {
	box := sandbox.New(t)
	box.Start(t, accounts+"; useradd -m cat; mkdir /home/cat/.ssh; echo key >/home/cat/.ssh/authorized_keys")
	for script, want := range map[string][2]bool{ // a credential, and the login
		"usermod -p '$6$x$y' ann":           {true, false},
		"usermod -p '$6$x$y' bob":           {false, false},
		"usermod -L ann":                    {true, true},
		"chage -E 5 bob":                    {true, true},
		"userdel ann":                       {true, true},
		"userdel cat":                       {false, true},
		"userdel bob":                       {false, false},
		"usermod -s /usr/sbin/nologin cat":  {false, true},
		"usermod -s /usr/sbin/nologin sync": {false, false},
		"usermod -G '' ann":                 {false, false},
	} {
		box.Fresh(t)
		var got [2]bool
		for _, o := range surveyed(t, script) {
			credential, login := Revocation(o.Kind, o.Before, o.After)
			got = [2]bool{got[0] || credential, got[1] || login}
		}
		if got != want {
			t.Errorf("%s: got %v for a revoked credential and login, want %v", script, got, want)
		}
	}
}

func TestAccountFilesKeepExtendedAttributes(t *testing.T) {
	box := sandbox.New(t)
	box.Start(t, accounts)
	list := surveyed(t, "useradd cat")
	names := []string{"/etc/passwd", "/etc/shadow", "/etc/shadow-", "/etc/group", "/etc/subuid"}
	for _, name := range names {
		if err := unix.Setxattr(name, "trusted.label", []byte(name), 0); err != nil {
			t.Fatal(err)
		}
	}
	list = slices.DeleteFunc(list, func(o resource.Observation) bool { return o.Kind == wire.ChangeFile })
	if remaining := undo(t, list, resource.Restoration{}); remaining != nil {
		t.Errorf("undo leaves %q, want nothing", remaining)
	}
	for _, name := range names {
		label := make([]byte, 100)
		if n, err := unix.Getxattr(name, "trusted.label", label); err != nil || string(label[:n]) != name {
			t.Errorf("expected %s to keep its extended attribute, got %q and %v", name, label, err)
		}
	}
}

func TestOwnsMatchesOnlyAccountFiles(t *testing.T) {
	for name, want := range map[string]bool{
		"/etc/shadow": true, "/etc/shadow-": true, "/etc/group.lock": true, "/etc/passwd.123": true, "/etc/.pwd.lock": true,
		"/etc/passwd.bak": false, "/etc/group.conf": false, "/etc/passwd.12.2026-01-01@00:00:00~": false, "/srv/etc/passwd": false,
	} {
		if Owns(name) != want {
			t.Errorf("Owns(%q) = %t, want %t", name, !want, want)
		}
	}
}
