package server

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/setup/projects"
	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

// The server does not serve, so nothing updates the inventory in the background.
func TestCommandSeesCommittedEnrollmentChanges(t *testing.T) {
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	o := Options{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), Settings: settings.Defaults()}
	o.Settings.Relay.Listen = "127.0.0.1:0"
	o.Settings.Relay.Address = "127.0.0.1:1"
	o.Settings.Projects = map[string]settings.Project{"infra": {Path: t.TempDir()}}
	storetest.EnsureFile(t, filepath.Join(o.Dir, datadir.Database))
	s, err := Open(ctx, o)
	must(err)
	defer func() { must(s.Close()) }()

	inventory := func() string {
		_, _, err := s.services.Executor.HostCommand(ctx, &projects.Project{Name: "infra"}, &model.Definition{Inventories: []string{jobs.Enrolled}}, nil)
		must(err)
		text, err := os.ReadFile(filepath.Join(o.Dir, datadir.Enrolled))
		must(err)
		return string(text)
	}
	expect := func(text string, want bool, change func(*store.Tx) error) {
		t.Helper()
		must(s.db.Update(ctx, change))
		if got := inventory(); strings.Contains(got, text) != want {
			t.Errorf("expected the inventory to have %s: %t, got %s", text, want, got)
		}
	}

	first := model.EnrolledHost{Name: "web1", Agent: []byte("1"), Seen: time.Unix(1e9, 0)}
	second := model.EnrolledHost{Name: "web2", Agent: []byte("2"), Seen: time.Unix(1e9+1, 0)}
	expect("web1", true, func(tx *store.Tx) error { return tx.AddEnrolledHost(ctx, first) })
	expect("web1", false, func(tx *store.Tx) error { // the number of hosts stays the same
		must(tx.RetireHost(ctx, first.Name, second.Seen))
		return tx.AddEnrolledHost(ctx, second)
	})
	second.Variables = model.HostVariables{"active": "green"}
	expect("green", true, func(tx *store.Tx) error { return tx.SetEnrolledHostVariables(ctx, second) })
	second.Address = "192.0.2.7"
	expect(second.Address, true, func(tx *store.Tx) error { return tx.UpdateEnrolledHost(ctx, second) })
	expect("web2", false, func(tx *store.Tx) error {
		_, err := tx.AssignEnrolledHost(ctx, second.Name, "other")
		return err
	})

	written := s.inventories.read
	inventory()
	rest, err := s.updateInventories(ctx)
	must(err)
	if rest != 0 || !s.inventories.read.Equal(written) {
		t.Errorf("expected no write without a change, got one and a pause of %s", rest)
	}

	s.inventories.read = written.Add(-maxInventoryAge)
	inventory()
	if !s.inventories.read.After(written) {
		t.Error("expected a run to renew volant_seen in old files")
	}

	// Writes in the background cover the same number of hosts in a second at both sizes.
	added := 1
	for _, size := range []int{100, 1000} {
		must(s.db.Update(ctx, func(tx *store.Tx) error {
			for ; added < size; added++ {
				name := fmt.Sprint("host", added)
				must(tx.AddEnrolledHost(ctx, model.EnrolledHost{Name: name, Agent: []byte(name), Seen: first.Seen}))
			}
			return nil
		}))
		rest, err := s.updateInventories(ctx)
		must(err)
		if perSecond := float64(size) / rest.Seconds(); perSecond != 250 {
			t.Errorf("with %d hosts: expected 250 hosts to be written in a second, got %v", size, perSecond)
		}
	}
}
