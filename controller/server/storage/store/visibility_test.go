package store

import (
	"slices"
	"testing"

	"volant/controller/server/model"
)

// TestEveryTableIsClassified fails for a new table until it is restricted or listed here.
func TestEveryTableIsClassified(t *testing.T) {
	unrestricted := []string{
		// No data of projects, or only for administrators.
		"people", "invitations", "sessions", "tokens", "audit", "login_attempts", "pause", "servers", "shared_values", "sealed_secrets", "installation", "restores", "commits",
		"restricted_projects", "table_stamps",
		// Encrypted for one user.
		"submissions",
		// Found only by a key from a restricted row.
		"inventories", "host_sets", "set_hosts", "texts", "packages", "package_sets", "contents", "input_sets", "record_facts", "departures",
		"left_hosts", "caller_vars", "caller_relays", "package_updates",
		// Found only by the name of a visible job.
		"schedules", "firings",
		// Read only on behalf of the server. runindex.Visible guards records.
		"project_commits", "project_files", "records", "record_chunks",
		// Read only in transactions.
		"alerts", "caller_identities", "relay_clock", "last_ids",
	}
	tables, err := schema(t.Context(), latestVersion)
	if err != nil {
		t.Fatal(err)
	}
	for _, table := range tables {
		if restricted := (view{Permissions: &model.Permissions{}}).of(table.name) != ""; restricted == slices.Contains(unrestricted, table.name) {
			t.Errorf("table %s: restricted = %v; want it either in view.of or in this test's list", table.name, restricted)
		}
	}
}

func TestQueriesFollowPermissions(t *testing.T) {
	db, err := Open(t.Context(), t.TempDir()+"/volant.db")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close() //nolint:errcheck // the directory is removed
	owners := []model.Owner{"", "?", "gone/a", "it's/a", "shop 2/a", "shop-2/a", "shop/", "shop/a", "shop/a 2", "shop/a-2", "shop/ab"}
	for _, owner := range owners {
		if _, err := db.write.ExecContext(t.Context(), "INSERT INTO jobs (name, run, at, owner) VALUES ($1, '', 0, $1)", owner); err != nil {
			t.Fatal(err)
		}
	}
	type projects = map[string]model.ProjectRights
	whole := model.ProjectRights{Project: model.RightView}
	for _, p := range []*model.Permissions{
		nil,
		{},
		{Unassigned: model.RightView},
		{Projects: projects{"shop": whole, "it's": whole}},
		{Projects: projects{"shop": {Jobs: map[string]model.Rights{"a": model.RightView, "ab": 0}}}},
		{Projects: projects{"shop": {}}, Others: model.RightView},
	} {
		want := slices.DeleteFunc(slices.Clone(owners), func(o model.Owner) bool { return !p.MayOn(model.RightView, o) })
		for _, query := range []string{"SELECT name FROM jobs ORDER BY name", "WITH j AS (SELECT name FROM jobs) SELECT name FROM j ORDER BY name"} {
			got, err := selectAll(model.WithPermissions(t.Context(), p), db.Reader, scanValue[model.Owner], query)
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("%s with %+v = %q, %v; want %q", query, p, got, err, want)
			}
		}
	}
}
