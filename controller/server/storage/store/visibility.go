package store

import (
	"context"
	"database/sql"
	"maps"
	"slices"
	"strings"

	"volant/controller/server/model"
)

// A query outside a transaction returns only what the permissions of its context may view. Each
// table with data of projects that it names is shadowed by a common table expression of the same
// name, so queries need no conditions of their own. For a caller who sees everything, they run unchanged.
//
// Write transactions see all rows, because a write must not depend on who causes it.

// restricting is the queryer of DB.
type restricting struct {
	pool   queryer // or a transaction of View
	schema string  // the prefix by which a common table expression reaches the table that it shadows
}

// QueryContext implements queryer.
func (r restricting) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	return r.pool.QueryContext(ctx, r.restrict(ctx, query), args...)
}

// QueryRowContext implements queryer.
func (r restricting) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	return r.pool.QueryRowContext(ctx, r.restrict(ctx, query), args...)
}

func (r restricting) restrict(ctx context.Context, query string) string {
	p := model.PermissionsFrom(ctx)
	if p.SeesAll() {
		return query
	}
	words := strings.FieldsFunc(query, func(c rune) bool { return c != '_' && (c < 'a' || c > 'z') })
	slices.Sort(words)
	var views []string
	for _, table := range slices.Compact(words) {
		if rows := (view{p, r.schema}).of(table); rows != "" {
			views = append(views, table+" AS NOT MATERIALIZED ("+rows+")")
		}
	}
	if len(views) == 0 {
		return query
	}
	noteRead(ctx, strings.Join(views, " "), 0) // other tables decide what is visible
	if rest, ok := strings.CutPrefix(strings.TrimSpace(query), "WITH "); ok {
		query = ", " + rest
	}
	return "WITH " + strings.Join(views, ", ") + " " + query
}

// view builds the queries for the rows that a caller may view.
type view struct {
	*model.Permissions
	schema string
}

// of returns the query for a table, or "" if the table is not restricted.
func (v view) of(table string) string {
	from := func(other string) string { return " FROM " + v.schema + other + " o WHERE " + v.visible("o.owner") }
	ownHosts := func(host string) string {
		return " FROM " + v.schema + "host_owners o WHERE " + v.visibleHost("o") + " AND o.host = " + host
	}
	var where string
	switch table {
	case "runs", "jobs", "notices", "inventory_owners":
		where = v.visible("owner")
	case "host_owners":
		where = v.visibleHost("t")
	case "requests", "failures", "schedule_pauses", "holds", "remediations", "convergences", "visible_hosts", "revisions", "watches", "pipelines", "unconfirmed_releases", "host_updates",
		"drained_hosts":
		where = v.visible("project || '/' || job")
	case "pipeline_stages":
		where = "pipeline IN (SELECT id FROM " + v.schema + "pipelines WHERE " + v.visible("project || '/' || job") + ")"
	case "callers", "enrolments":
		where = v.visible("CASE WHEN project = '' THEN '' ELSE project || '/' END")
	case "findings":
		where = "EXISTS (SELECT 1" + from("runs") + " AND o.id = t.run)"
	case "reversals":
		where = "EXISTS (SELECT 1" + from("runs") + " AND o.id = t.target)"
	case "status_changes":
		where = "EXISTS (SELECT 1" + from("runs") + " AND o.id = t.run) AND (job IS NULL OR job IN (SELECT id" + from("jobs") + "))"
	case "notice_tries":
		where = "EXISTS (SELECT 1" + from("notices") + " AND o.id = t.notice)"
	case "host_jobs", "job_tasks", "job_inventories", "job_resources", "run_inputs":
		where = "job IN (SELECT id" + from("jobs") + ")"
	case "marks":
		where = "job = '' OR job IN (SELECT name" + from("jobs") + ")"
	case "host_groups":
		where = "inventory IN (SELECT inventory" + from("inventory_owners") + ") AND EXISTS (SELECT 1" + ownHosts("t.host") + ")"
	case "days", "told", "removed_callers", "caller_changes", "host_changes": // they mix all projects
		where = "false"
	case "hosts":
		return hostsView(v.schema, ownHosts("t.id"))
	default:
		return ""
	}
	return "SELECT * FROM " + v.schema + table + " t WHERE " + where
}

// hostsView combines what the visible owners know of each host. own selects their rows.
func hostsView(schema, own string) string {
	latest := func(column, set string) string {
		return ", coalesce((SELECT " + column + own + " AND o." + set + " <> '' ORDER BY o.last_seen DESC, o.owner LIMIT 1), '') AS " + column
	}
	return "SELECT id, name, (SELECT min(first_seen)" + own + ") AS first_seen, (SELECT max(last_seen)" + own + ") AS last_seen" +
		latest("facts", "facts") + latest("system", "facts") + latest("kernel", "facts") + latest("packages", "packages") + latest("inventory", "inventory") +
		" FROM " + schema + "hosts t WHERE EXISTS (SELECT 1" + own + ")"
}

// visibleHost returns the condition that the caller may view a row of host_owners. Without the
// test of selected, a right on a job with a limit would show the job's whole inventory.
func (v view) visibleHost(row string) string {
	return v.visibleIf(row+".owner", row+".selected")
}

// visible returns the condition that the caller may view a model.Owner.
func (v view) visible(owner string) string { return v.visibleIf(owner, "true") }

// visibleIf is visible with a further condition for the rights on single jobs.
func (v view) visibleIf(owner, forJobs string) string {
	quote := func(s string) string { return "'" + strings.ReplaceAll(CleanText(s), "'", "''") + "'" }
	shown, hidden := []string{"false"}, []string{"false"}
	for _, project := range slices.Sorted(maps.Keys(v.Projects)) {
		all := owner + " >= " + quote(project+"/") + " AND " + owner + " < " + quote(project+"0") // 0 follows the slash
		if v.May(model.RightView, project, "") {
			shown = append(shown, all)
			continue
		}
		hidden = append(hidden, all)
		for _, job := range slices.Sorted(maps.Keys(v.Projects[project].Jobs)) {
			if v.May(model.RightView, project, job) {
				shown = append(shown, owner+" = "+quote(project+"/"+job)+" AND "+forJobs)
			}
		}
	}
	if v.Unassigned&model.RightView != 0 {
		shown = append(shown, owner+" = ''")
	}
	if v.Others&model.RightView != 0 {
		shown = append(shown, owner+" LIKE '%/%' AND NOT "+anyOf(hidden))
	}
	return anyOf(shown)
}

// anyOf joins conditions as a balanced tree, since SQLite limits the depth of an expression.
func anyOf(conditions []string) string {
	if half := len(conditions) / 2; half > 0 {
		return "(" + anyOf(conditions[:half]) + " OR " + anyOf(conditions[half:]) + ")"
	}
	return "(" + conditions[0] + ")"
}
