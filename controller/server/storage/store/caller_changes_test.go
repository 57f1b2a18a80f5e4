package store_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

// follower reads the changes of enrolled hosts as a server does.
type follower struct {
	*testing.T
	db      *store.DB
	version store.EnrolledVersion
}

// expect makes a change, and compares what the follower then reads. A host is NAME:AGENT.
func (f *follower) expect(want string, change func(*store.Tx) error) {
	f.Helper()
	if change != nil {
		must(f.T, f.db.Update(f.Context(), change))
	}
	changes, err := f.db.EnrolledChanges(f.Context(), f.version)
	must(f.T, err)
	var got []string
	if changes.Complete {
		got = append(got, "all")
	}
	for sign, hosts := range map[string][]model.EnrolledHost{"-": changes.Removed, "+": changes.Hosts} {
		for _, h := range hosts {
			got = append(got, fmt.Sprintf("%s%s:%s", sign, h.Name, h.Agent))
		}
	}
	slices.Sort(got)
	if fmt.Sprint(got) != "["+want+"]" {
		f.Errorf("expected [%s], got %v", want, got)
	}
	if latest, err := f.db.EnrolledVersion(f.Context()); err != nil || latest != changes.Version {
		f.Errorf("expected the version %v, got %v, %v", changes.Version, latest, err)
	}
	f.version = changes.Version
}

func TestEnrolledChangesHaveOnlyWhatChanged(t *testing.T) {
	onOldDatabases(t, schemaOf050, func(t *testing.T, old oldDatabase) {
		old.exec(`INSERT INTO callers (agent, name, host_groups, enrolment, made, seen, address, release, system, account, version)
			VALUES ('MA==', 'old', '["g"]', 0, 1000, 2000, '', '', '', '', 7)`)
		ctx, now := t.Context(), time.Now()
		f := &follower{T: t, db: old.migrated()}
		f.expect("+old:0 all", nil)
		if h, err := f.db.EnrolledHostNamed(ctx, "old"); h == nil || h.Seen.UnixMilli() != 2000 || fmt.Sprint(h.Groups) != "[g]" {
			t.Errorf("expected the host of the earlier release, got %+v, %v", h, err)
		}
		f.expect("", nil)

		a := model.EnrolledHost{Name: "a", Agent: []byte("1"), Seen: now}
		f.expect("+a:1", func(tx *store.Tx) error { return tx.AddEnrolledHost(ctx, a) })
		f.expect("+a:1", func(tx *store.Tx) error { return tx.SetEnrolledHostGroups(ctx, a) })
		f.expect("+a:1", func(tx *store.Tx) error { return tx.SetEnrolledHostVariables(ctx, a) })
		f.expect("+a:1", func(tx *store.Tx) error {
			_, err := tx.SetEnrolledHostJobs(ctx, a, []string{"infra/web"})
			return err
		})
		f.expect("+a:1", func(tx *store.Tx) error {
			_, err := tx.AssignEnrolledHost(ctx, "a", "infra")
			return err
		})
		a.Address = "192.0.2.1"
		f.expect("+a:1", func(tx *store.Tx) error { return tx.UpdateEnrolledHost(ctx, a) })
		a.Release = "9.0.0"
		f.expect("", func(tx *store.Tx) error {
			return errors.Join(tx.UpdateEnrolledHost(ctx, a), tx.AddSightings(ctx, 1, []store.Sighting{{Agent: a.Agent, At: now}}))
		})

		a.Agent = []byte("2")
		f.expect("+a:2 -a:1", func(tx *store.Tx) error { return errors.Join(tx.RetireHost(ctx, "a", now), tx.AddEnrolledHost(ctx, a)) })
		a.Name = "b"
		f.expect("+b:2 -a:2", func(tx *store.Tx) error {
			return errors.Join(tx.ExpireHost(ctx, "a", now, now), tx.AddEnrolledHost(ctx, a))
		})
		f.expect("-old:0", func(tx *store.Tx) error {
			_, err := tx.RemoveEnrolledHost(ctx, "old", now)
			return err
		})

		// After a restore, another change gets the version of the lost one.
		regroup := func(tx *store.Tx) error { return tx.SetEnrolledHostGroups(ctx, a) }
		storetest.Exec(t, f.db, "DELETE FROM caller_changes WHERE name = 'old' AND version > 1")
		f.expect("+b:2 all", regroup)

		// A follower that is too far behind gets all hosts.
		storetest.Exec(t, f.db, "INSERT INTO caller_changes (version, nonce, agent, name) VALUES (100999, 0, '', '')")
		f.expect("+b:2 all", regroup)
		if n := storetest.Value[int](t, f.db, "SELECT count(*) FROM caller_changes"); n != 2 {
			t.Errorf("expected only the 2 recent changes to be kept, got %d", n)
		}
	})
}
