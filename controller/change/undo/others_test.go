package undo

import (
	"fmt"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/wire"
)

// writeRun writes the record of the nth run, and returns its ID. With undoes, it is an undo of that
// run.
func writeRun(t *testing.T, dir record.Dir, n int, undoes string, lines ...record.Line) string {
	t.Helper()
	run := record.Run{ID: fmt.Sprintf("20260102-030405-%04d", n), Begun: time.Now(), Command: "playbook"}
	if undoes != "" {
		run.Command = Command
	}
	r := record.New(run, nil)
	if err := r.Open(string(dir)); err != nil {
		t.Fatal(err)
	}
	r.Line(&record.Hosts{Pattern: undoes, Hosts: []string{"db1", "web1", "web2"}, Undo: "on"})
	for _, l := range lines {
		r.Line(l)
	}
	if err := r.Close(0, nil, nil, ""); err != nil {
		t.Fatal(err)
	}
	return run.ID
}

func changeOn(host string, kind wire.ChangeKind, name string) *record.Changes {
	return &record.Changes{Host: host, Changes: []wire.Change{{Kind: kind, Name: name}}}
}

func TestLaterRunsAreThoseInEffectOnTheHosts(t *testing.T) {
	dir := record.Dir(t.TempDir())
	first := writeRun(t, dir, 1, "")
	expect := func(want string) {
		t.Helper()
		got := ""
		for _, run := range Later(dir, first, []string{"web2", "web1", "other"}) {
			got += fmt.Sprint(run.ID[len(run.ID)-1:], run.Changed, run.OnlyRestarted, ";")
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	edit := writeRun(t, dir, 2, "", changeOn("web1", wire.ChangeFile, "/a"), changeOn("web2", wire.ChangeRestart, "app"), changeOn("db1", wire.ChangeFile, "/a"))
	writeRun(t, dir, 3, "", changeOn("web1", wire.ChangeReload, "systemd"))
	expect("2[web1 web2] false;")
	undo := writeRun(t, dir, 4, edit, changeOn("web1", wire.ChangeFile, "/a"), &record.Undone{Run: edit, Host: "web1", State: record.HostUndone})
	expect("2[web2] true;")
	writeRun(t, dir, 5, undo, &record.Undone{Run: undo, Host: "web1", State: record.HostUndone})
	expect("2[web1 web2] false;")
	writeRun(t, dir, 6, "", &record.Lockout{Run: edit, Host: "web2", State: record.LockoutUnconfirmed})
	expect("2[web1] false;")
	writeRun(t, dir, 7, "", &record.Lockout{Run: edit, Host: "web2", State: record.LockoutAccessRestored})
	expect("2[web1 web2] false;")
}

func TestHistoryHasTheLatestLoginOfEachUser(t *testing.T) {
	dir := record.Dir(t.TempDir())
	login := func(user, address string) *record.Logins {
		return &record.Logins{Login: record.Login{BecomeMethod: "sudo", BecomeUser: user}, Hosts: []string{"db1", "added"}, Addresses: []string{"", address}}
	}
	writeRun(t, dir, 1, "", login("root", "first"), login("postgres", "first"))
	last := writeRun(t, dir, 2, "", login("root", "second"))
	writeRun(t, dir, 3, "")

	h, err := HistoryOf(dir, "added")
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(h.Last.ID == last, h.listed)
	for _, l := range h.logins {
		got += " " + l.BecomeUser + "@" + l.Address
	}
	if want := "true false root@second postgres@first"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
