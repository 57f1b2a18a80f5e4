package undo

import (
	"strings"
	"testing"
	"time"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/wire"
)

func TestOnlyFilesNearAPackageAreTakenForItsWork(t *testing.T) {
	installed := resource.State{Data: encode(struct{ Status string }{"installed"})}
	began := time.Now()
	during, later := began.Add(time.Second), began.Add(time.Hour)
	in := installation{step: &step{entries: []*entry{{Kind: wire.ChangePackage, Name: "db", After: installed}}}, from: began, to: during}
	p := &plan{accounts: &system.Accounts{}}
	for _, c := range []struct {
		path string
		born time.Time
		want bool
	}{
		{"/var/lib/db/table", later, true},
		{"/var/log/db.log", later, true},
		{"/var/lib/cluster", during, true},
		{"/var/lib/cluster", later, false},
		{"/var/lib/dbus/machine-id", later, false},
		{"/srv/site/dbapi2.py", later, false},
		{"/srv/site/upload", during, false},
		{"/var/lib/lxc/guest/rootfs/var/lib/db", during, false},
		{"/work/storage/db", during, false},
	} {
		if got := p.creator([]installation{in}, files.Found{Path: c.path, Born: c.born}) != nil; got != c.want {
			t.Errorf("%s: got %t, want %t", c.path, got, c.want)
		}
	}
}

func TestOriginOfARemainingFileIsNotStatedAsCertain(t *testing.T) {
	installed := resource.State{Data: encode(struct{ Status string }{"installed"})}
	s := &step{entries: []*entry{{Kind: wire.ChangePackage, Name: "db", After: installed}}}
	u := &undoer{h: &history{steps: []*step{s}}, req: &wire.UndoRequest{}}
	u.reportRemains(&plan{remains: map[*step][]string{s: {t.TempDir()}}}, s, nil)
	if it := u.items[0]; !it.Harmless || !strings.Contains(it.Reason, "may belong to a package") {
		t.Errorf("expected a note that the file may belong to a package, got %+v", it)
	}
}

func TestPurgedPasswordIsALossOnlyForAnOlderUser(t *testing.T) {
	installed := resource.State{Data: encode(struct{ Status string }{"installed"})}
	s := &step{entries: []*entry{
		{Kind: wire.ChangePackage, Name: "db", After: installed},
		{Kind: wire.ChangeUser, Name: "new"},
		{Kind: wire.ChangeUser, Name: "changed", Before: resource.State{Data: encode("user")}},
	}}
	for name, want := range map[string]bool{"new": false, "changed": true, "other": true} {
		u := newUndoer(nil, &history{steps: []*step{s}}, &wire.UndoRequest{}, Options{})
		u.reportRemains(&plan{}, s, []wire.Change{{Kind: wire.ChangePassword, Name: name, Observed: true}})
		if got := !u.items[len(u.items)-1].Harmless; got != want {
			t.Errorf("%s: reported as lost = %t, want %t", name, got, want)
		}
	}
}
