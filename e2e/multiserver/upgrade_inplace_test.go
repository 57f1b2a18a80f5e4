package multiserver

import (
	"path/filepath"
	"slices"
)

// backlog is a request of each project in each state that precedes a run. Runs are paused.
type backlog struct{ queued, approved, unapproved []int64 }

func (u *upgrade) fillQueue(n *Node) (b backlog) {
	u.pause(n, "1")
	for _, project := range upgradeProjects {
		b.queued = append(b.queued, u.submit(n, project+"/site"))
		b.approved = append(b.approved, u.submit(n, project+"/guarded"))
		u.approve(n, b.approved[len(b.approved)-1])
		b.unapproved = append(b.unapproved, u.submit(n, project+"/guarded"))
	}
	return b
}

// emptyQueue expects each request to have kept its state, and runs it.
func (u *upgrade) emptyQueue(n *Node, b backlog) {
	u.t.Helper()
	expect := func(state string, ids ...int64) {
		for _, id := range ids {
			if q := u.Request(id); q.state != state {
				u.t.Fatalf("expected the state %s, got %+v", state, q)
			}
		}
	}
	admitted := append(b.queued, b.approved...)
	expect("waiting", admitted...)
	u.pause(n, "")
	for _, id := range admitted {
		u.succeeds(id, "answered")
	}
	expect("asked", b.unapproved...)
	for _, id := range b.unapproved {
		u.approve(n, id)
		u.succeeds(id, "answered")
	}
}

// andBack upgrades one server, downgrades it on the migrated database, and upgrades it again.
// Each program finishes what the other one left.
func (u *upgrade) andBack() {
	n := u.first
	for _, next := range []string{program("volant"), u.released, program("volant")} {
		finished, release := u.startHeld(n, "shop/site")
		canceled, _ := u.startHeld(n, "infra/guarded")
		b := u.fillQueue(n)
		u.restart(n, next)
		u.cancel(n, canceled) // needs the process that the other program started
		if q := u.Ends(canceled, "interrupted"); q.Retry != 0 {
			u.t.Errorf("expected no retry of a canceled run, got %+v", q)
		}
		release()
		u.succeeds(finished, "answered")
		u.emptyQueue(n, b)
		u.push(n)
		for _, q := range u.requests("q.run <> ''") {
			u.shows(n, q)
		}
	}
}

// fromBackup restores a backup of the released program into a new directory.
func (u *upgrade) fromBackup() {
	n := u.first
	before := u.succeeds(u.submit(n, "shop/site"), "answered")
	b := u.fillQueue(n)
	u.write(u.work, "passphrase", "nine red umbrellas")
	backup := []string{filepath.Join(u.work, "backup.age"), "--passphrase-file", filepath.Join(u.work, "passphrase")}
	u.command(u.released, append([]string{"serve", "--dir", n.dir, "backup"}, backup...)...)
	n.Kill(true)
	n.dir, u.program = filepath.Join(u.t.TempDir(), "restored"), program("volant")
	n.Serve(append([]string{"restore"}, backup...)...)
	n.Start()
	u.awaitCommit(n)
	n.connectSQLite()
	u.shows(n, before)
	for _, id := range slices.Concat(b.queued, b.approved, b.unapproved) {
		if q := u.Request(id); q.state != "withdrawn" {
			u.t.Errorf("expected the restore to cancel a request of the backup, got %+v", q)
		}
	}
	u.emptyQueue(n, u.fillQueue(n))
}
