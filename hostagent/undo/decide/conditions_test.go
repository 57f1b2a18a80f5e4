package decide

import (
	"testing"

	"volant/wire"
)

func TestOnlyARemovedFileThatCannotBeRestoredIsLost(t *testing.T) {
	for _, c := range []struct {
		item   string
		origin Origin
		want   bool
	}{
		{"/etc/a absent blocked", ThisStore, true},
		{"/etc/a absent", LaterRun, true},
		{"/etc/a absent", ThisStore, false},
		{"/etc/a blocked", ThisStore, false},
		{"/etc/a new absent blocked", ThisStore, false},
		{"user ann absent blocked", ThisStore, false},
	} {
		it := item(c.item)
		it.Origin = c.origin
		if got := it.Lost(); got != c.want {
			t.Errorf("%s with the origin %d: got Lost = %t, want %t", c.item, c.origin, got, c.want)
		}
	}
}

func TestSSHConfigIncludesDropInsAndSocketUnits(t *testing.T) {
	for file, want := range map[string]bool{
		"/etc/ssh/sshd_config":                       true,
		"/etc/ssh/sshd_config.d/port.conf":           true,
		"/etc/systemd/system/ssh.socket.d/port.conf": true,
		"/etc/ssh/ssh_config":                        false,
		"/etc/systemd/system/ssh.service":            false,
		"/etc/systemd/system/web.socket":             false,
	} {
		if got := IsSSHConfig(file); got != want {
			t.Errorf("%s: got IsSSHConfig = %t, want %t", file, got, want)
		}
	}
}

func TestCopyStaysIfItWasMadeForTheFileOrTheOldContentIsNotSaved(t *testing.T) {
	for _, c := range []struct {
		name         string
		status       wire.UndoStatus // of /etc/a, which the run changed at time 1
		file, digest string
		time         int64
		want         Verb
	}{
		{"in the same directory", wire.UndoConflict, "/etc/a.bak", "old", 2, Keep},
		{"made at the same time", wire.UndoConflict, "/srv/a", "old", 1, Keep},
		{"unrelated", wire.UndoConflict, "/srv/a", "old", 2, Restore},
		{"the only copy", wire.UndoNotReversed, "/srv/a", "old", 2, Keep},
		{"other content", wire.UndoNotReversed, "/etc/a.bak", "other", 1, Restore},
		{"unread content", wire.UndoConflict, "/etc/a.bak", "", 2, Keep},
	} {
		original := item("/etc/a")
		original.Obstacle = &Action{Status: c.status}
		original.OldContent = Content{Size: 9, Digest: "old"}
		copied := item(c.file + " new")
		copied.Content = Content{Size: 9, Digest: c.digest}
		copied.Time = c.time

		if got := Decide(&Host{Items: []Item{original, copied}}).Items[1]; got.Verb != c.want {
			t.Errorf("%s: got %+v, want the verb %d", c.name, got, c.want)
		}
	}
}

func TestNewKeysStayOnlyIfTheEarlierLoginIsAtRisk(t *testing.T) {
	const keys = "/home/deploy/.ssh/authorized_keys"
	for _, c := range []struct {
		name  string
		other Item
		want  string
	}{
		{"a change to the login stays", item("user ops blocked", of("ops")), keys},
		{"a change to root stays", item("user root blocked", of("root")), keys},
		{"sshd's settings stay", item("/etc/ssh/sshd_config edited"), keys},
		{"the login is restored", item("user ops", of("ops")), ""},
		{"another account stays", item("user bob blocked", of("bob")), ""},
		{"the login's crontab stays", item("crontab ops blocked", of("ops")), ""},
		{"a new file of the login stays", item("/etc/sudoers.d/ops new blocked", of("ops")), ""},
	} {
		h := &Host{Logins: []string{"ops"}, Items: []Item{c.other, item(keys+" new keys", of("deploy"))}}
		if got := kept(h); got != c.want {
			t.Errorf("%s: kept %q, want %q", c.name, got, c.want)
		}
	}
}

func TestNewServiceStaysForEditedConfigurationButNotForData(t *testing.T) {
	for file, want := range map[string]string{
		"/etc/queue/settings edited":     "queue",
		"/opt/queue/app.toml edited":     "queue",
		"/opt/queue/current link edited": "queue",
		"/opt/queue/data edited":         "",
		"/etc/queue/settings blocked":    "",
		"/etc/other/settings edited":     "",
	} {
		if got := kept(&Host{Items: []Item{item(file), item("unit queue new")}}); got != want {
			t.Errorf("%s: kept %q, want %q", file, got, want)
		}
	}
}

func TestCycledServiceGoesDownOnlyIfItsFilesAreRestored(t *testing.T) {
	for _, c := range []struct {
		file, unit string
		cycled     bool
		want       Verb
	}{
		{"/etc/web.conf", "unit web", true, Restore},
		{"/etc/web.conf done", "unit web", true, Nothing},
		{"/etc/web.conf done", "unit web", false, Restore},
		{"/etc/web.conf done", "unit web blocked", true, Keep},
	} {
		unit := item(c.unit)
		unit.Cycled = c.cycled
		h := &Host{Items: []Item{unit, item(c.file)}, Restarts: []Restart{{Key: unit.Key, Time: 5}}}

		if got := Decide(h).Items[0]; got.Verb != c.want {
			t.Errorf("%s, %s, cycled %t: got %+v, want the verb %d", c.file, c.unit, c.cycled, got, c.want)
		}
	}
}

func TestRenamedAndEditedFileStaysIfItsOldNameIsNotRestored(t *testing.T) {
	for _, c := range []struct {
		original string
		time     int64 // when the new name appeared
		want     Verb
	}{
		{"/etc/a absent blocked", 1, Keep},
		{"/etc/a absent", 1, Restore},
		{"/etc/a blocked", 1, Restore},
		{"/etc/a absent blocked", 2, Restore},
	} {
		original := item(c.original)
		original.OldContent = Content{Size: 9, Digest: "old"}
		renamed := item("/etc/b new")
		renamed.FirstContent = original.OldContent
		renamed.Content = Content{Size: 14, Digest: "edited"}
		renamed.Time = c.time

		if got := Decide(&Host{Items: []Item{original, renamed}}).Items[1]; got.Verb != c.want {
			t.Errorf("%+v: expected the verb %d, got %+v", c, c.want, got)
		}
	}
}
