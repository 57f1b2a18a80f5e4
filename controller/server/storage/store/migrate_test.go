package store_test

import (
	"crypto/sha256"
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // connects without migrating

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

// schemaOf050 is the last migration of release 0.5.0.
const schemaOf050 = 48

// oldDatabase is a database with the schema of an earlier release.
type oldDatabase struct {
	*sql.DB
	t        *testing.T
	location string // a path or a URL
	open     func() (*store.DB, error)
}

func oldSQLite(t *testing.T, version int64) oldDatabase {
	t.Helper()
	path := filepath.Join(t.TempDir(), "volant.db")
	db, err := store.OpenAt(t.Context(), path, version)
	must(t, err)
	must(t, db.Close())

	raw, err := sql.Open("sqlite", path)
	must(t, err)
	t.Cleanup(func() { must(t, raw.Close()) })
	return oldDatabase{raw, t, path, func() (*store.DB, error) { return store.Open(t.Context(), path) }}
}

func oldPostgres(t *testing.T, version int64) oldDatabase {
	t.Helper()
	url := storetest.URL(t)
	raw, err := sql.Open("pgx", url)
	must(t, err)
	t.Cleanup(func() { must(t, raw.Close()) })
	must(t, store.MigratePostgresTo(t.Context(), raw, version))
	return oldDatabase{raw, t, url, func() (*store.DB, error) { return store.Connect(t.Context(), url, "") }}
}

func onOldDatabases(t *testing.T, version int64, test func(*testing.T, oldDatabase)) {
	t.Helper()
	for engine, create := range map[string]func(*testing.T, int64) oldDatabase{"SQLite": oldSQLite, "PostgreSQL": oldPostgres} {
		t.Run(engine, func(t *testing.T) {
			t.Parallel()
			test(t, create(t, version))
		})
	}
}

func (o oldDatabase) exec(statement string, args ...any) {
	o.t.Helper()
	_, err := o.ExecContext(o.t.Context(), statement, args...)
	must(o.t, err)
}

func (o oldDatabase) number(query string) (n int64) {
	o.t.Helper()
	must(o.t, o.QueryRowContext(o.t.Context(), query).Scan(&n))
	return n
}

// migrated opens the database with this release until the test ends.
func (o oldDatabase) migrated() *store.DB {
	o.t.Helper()
	db, err := o.open()
	must(o.t, err)
	o.t.Cleanup(func() { must(o.t, db.Close()) })
	return db
}

func TestNewerSchemaIsRefused(t *testing.T) {
	onOldDatabases(t, schemaOf050, func(t *testing.T, old oldDatabase) {
		old.migrated()

		// 0.5.0 accepts any newer schema unless this number is higher than its last migration.
		if oldest := old.number("SELECT max(oldest) FROM compatibility"); oldest <= schemaOf050 {
			t.Errorf("expected a schema that 0.5.0 refuses, got one that needs only version %d", oldest)
		}

		old.exec("INSERT INTO goose_db_version (version_id, is_applied) VALUES (9999, true)")
		if _, err := old.open(); !errors.Is(err, store.ErrNewerSchema) {
			t.Errorf("expected this release to refuse a newer schema, got %v", err)
		}
	})
}

func TestRequestsWithoutSpecAreMigrated(t *testing.T) {
	onOldDatabases(t, schemaOf050, func(t *testing.T, old oldDatabase) {
		old.exec("INSERT INTO people (name, role, password, made, removed) VALUES ('push', 'operator', '', 0, 1)")
		cases := []struct {
			state, who, options, message string
			kind                         model.RequesterKind
			where, commit                string
			cause                        model.Cause
		}{
			{"asked", "ana", `{"limit":"web","commit":"abc"}`, "", model.ByUser, "web", "abc", ""},
			{"waiting", "schedule", `{"hosts":["web1"]}`, "", model.BySchedule, "web1", "", ""},
			{"waiting", "push", `{"limit":"@this-run-needs-a-newer-Volant","real_limit":"db"}`, "", model.ByUser, "db", "", ""},
			{"over", "ana", "{}", "Its server stopped answering during the run.", model.ByUser, "", "", model.CauseServerLost},
			{"over", "ana", "{}", "The server ended it: it exceeded the timeout of 1s.", model.ByUser, "", "", model.CauseStopped},
			{"over", "ana", "{}", "Cancelled by ana.", model.ByUser, "", "", model.CauseCanceled},
			{"broken", "ana", "{}", "There is no job infra/site.", model.ByUser, "", "", model.CauseStartFailed},
		}
		for _, c := range cases {
			old.exec("INSERT INTO requests (project, job, state, options, who, reason, asked, error) VALUES ('infra', 'site', $1, $2, $3, 'why', 1, $4)",
				c.state, c.options, c.who, c.message)
		}

		before := time.Now().Add(-time.Millisecond)
		db := old.migrated()
		for i, c := range cases {
			q, err := db.Request(t.Context(), int64(i+1))
			must(t, err)
			got := fmt.Sprintln(q.FullName(), q.Reason, q.Requester.Name, q.Requester.Kind, q.Options.Where(), q.Content.Commit, q.Cause, q.Unsupported)
			if want := fmt.Sprintln("infra/site", "why", c.who, c.kind, c.where, c.commit, c.cause, false); got != want {
				t.Errorf("request %d: expected %q, got %q", q.ID, want, got)
			}
			if q.AwaitingSince.After(before) != (c.state == "asked") {
				t.Errorf("request %d: expected only an approval timeout to begin at the upgrade, got %s", q.ID, q.AwaitingSince)
			}
		}
	})
}

// The next server finds the process of a run, and later its record, by these columns.
func TestRunningRequestKeepsItsProcessAndLease(t *testing.T) {
	spec := model.RunSpec{Project: "infra", Job: "site", Definition: &model.Definition{}}
	onOldDatabases(t, schemaOf050, func(t *testing.T, old oldDatabase) {
		old.exec(`INSERT INTO requests (project, job, state, options, who, reason, asked, begun, spec, server, lease, process, run, sealed)
			VALUES ('infra', 'site', 'running', '{}', 'ana', '', 1, 2, $1, 'old', 7, 4711, 'record', 'answers')`, spec.Encode())

		running, err := old.migrated().RunningRequests(t.Context())
		if err != nil || len(running) != 1 {
			t.Fatalf("expected one running request, got %v, %v", running, err)
		}
		q := running[0]
		if got, want := fmt.Sprintln(q.Server, q.Lease, q.Process, q.Run, q.Sealed, q.Digest()), "old 7 4711 record answers "+spec.Digest()+"\n"; got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	})
}

func TestApprovalsOfMarkedSpecsKeepTheirValidity(t *testing.T) {
	plain := model.RunSpec{
		Project: "infra", Job: "site", Definition: &model.Definition{Playbooks: []string{"site.yml"}},
		Options: model.Options{Limit: "web", StrictCheck: true}, Requester: model.Requester{Kind: model.ByUser, Name: "ana"},
	}
	marked := strings.Replace(plain.Encode(), `"strict_check"`, `"plan_release":"0.5.0","exact_undo":true,"tracks_hosts":true,"strict_check"`, 1)
	withVariables := func(spec string) string { return strings.TrimSuffix(spec, "}") + `,"host_variables":true}` }
	digest := func(spec string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(spec))) }
	cases := []struct {
		name, spec, approved string
		valid                bool
	}{
		{"approved with the markers", marked, digest(marked), true},
		{"marked after the approval", marked, plain.Digest(), true},
		{"with variables", withVariables(plain.Encode()), plain.Digest(), true},
		{"with both", withVariables(marked), digest(marked), true},
		{"changed after the approval", marked, digest(strings.Replace(marked, "web", "db", 1)), false},
		{"not approved", marked, "", false},
	}

	onOldDatabases(t, schemaOf050, func(t *testing.T, old oldDatabase) {
		for _, c := range cases {
			old.exec(`INSERT INTO requests (project, job, state, options, who, reason, asked, spec, approved_digest)
				VALUES ('infra', 'site', 'waiting', '{}', 'ana', '', 1, $1, $2)`, c.spec, c.approved)
		}

		db := old.migrated()
		for i, c := range cases {
			q, err := db.Request(t.Context(), int64(i+1))
			must(t, err)
			if q.Unsupported || q.Encode() != plain.Encode() || (q.ApprovedDigest == q.Digest()) != c.valid {
				t.Errorf("%s: expected the plain spec and a valid approval: %t, got %+v", c.name, c.valid, q)
			}
		}
	})
}

// addSecondCopies adds the rows that 0.5.0 stored in a special form for older servers.
func addSecondCopies(old oldDatabase) {
	old.exec(`INSERT INTO people (name, role, member, password, made) VALUES ('ana', '', TRUE, '', 0), ('ben', '', FALSE, '', 0), ('carla', 'viewer', TRUE, '', 0)`)
	old.exec(`INSERT INTO invitations (digest, kind, name, role, member, made_by, made, expires) VALUES ('i', 'invite', 'dan', '', TRUE, 'root', 0, $1)`,
		time.Now().Add(time.Hour).UnixMilli())
	old.exec(`INSERT INTO revisions (project, job, body, journal) VALUES ('infra', 'old', '{"final":1}', ''), ('infra', 'new', '{"final":1}', '{"final":2}')`)
	old.exec(`INSERT INTO enrolments (digest, hosts, host_groups, who, token, made, expires, project) VALUES ('2:abc', 1, '[]', 'root', '', 0, 0, 'infra')`)
}

func expectSecondCopiesMigrated(t *testing.T, db *store.DB) {
	t.Helper()
	for name, want := range map[string]model.Role{"ana": model.Member, "ben": "", "carla": model.Viewer} {
		if a, err := db.Account(t.Context(), name); err != nil || a.Role != want {
			t.Errorf("expected %s to have the role %q, got %+v, %v", name, want, a, err)
		}
	}
	if i, err := db.Invitation(t.Context(), "i"); i == nil || i.Role != model.Member {
		t.Errorf("expected the invitation of a member, got %+v, %v", i, err)
	}
	for job, want := range map[string]int64{"old": 1, "new": 2} {
		if j, err := db.RevisionJournal(t.Context(), "infra", job, store.StoredJournal{}); err != nil || j.Final != want {
			t.Errorf("expected the journal %d for the job %s, got %+v, %v", want, job, j, err)
		}
	}
	if project, err := db.EnrollmentProject(t.Context(), "abc"); project != "infra" {
		t.Errorf("expected to find the enrollment link by its digest, got %q, %v", project, err)
	}
}

func TestDataForOlderServersIsMigrated(t *testing.T) {
	onOldDatabases(t, schemaOf050, func(t *testing.T, old oldDatabase) {
		addSecondCopies(old)
		expectSecondCopiesMigrated(t, old.migrated())
	})
}

func TestSalvageMigratesAnOlderSchema(t *testing.T) {
	t.Parallel()
	old := oldSQLite(t, schemaOf050)
	addSecondCopies(old)
	must(t, old.Close())

	db, err := storetest.OpenFile(t, filepath.Join(t.TempDir(), "volant.db"))
	must(t, err)
	defer func() { must(t, db.Close()) }()
	saved, err := db.Salvage(t.Context(), old.location)
	must(t, err)
	for _, s := range saved {
		if !s.Complete {
			t.Errorf("expected every table to be complete, got %+v", s)
		}
	}
	expectSecondCopiesMigrated(t, db)
}
