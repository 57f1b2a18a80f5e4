package server_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/status/remediation"
	"volant/controller/server/storage/datadir"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

// probe is a request that names objects of the hidden project.
type probe struct{ pattern, route, kind, body string }

// twin returns the same request for objects that do not exist.
func (p probe) twin() probe {
	p.route = regexp.MustCompile(`/(requests|marks|findings|holds|pipelines)/[0-9a-f]+\b`).ReplaceAllString(strings.ReplaceAll(p.route, hidden, absent), "/$1/999")
	p.body = strings.ReplaceAll(p.body, hidden, absent)
	return p
}

// apiOperation is the part of an OpenAPI operation that says how to call it.
type apiOperation struct {
	Parameters  []struct{ Name, In string }
	RequestBody struct {
		Content map[string]struct {
			Schema struct {
				Ref string `json:"$ref"`
			}
		}
	}
}

type apiDocument struct {
	Paths      map[string]map[string]apiOperation
	Components struct {
		Schemas map[string]struct{ Required []string }
	}
}

// probes returns requests for all routes. It fails for a wildcard or a required field without a value.
func (s *teamSite) probes() (all []probe) {
	const job = hidden + "-job"
	var findings struct{ Items []struct{ ID, Job string } }
	check(s.t, json.Unmarshal([]byte(s.users["owner"].want(http.StatusOK, "GET /api/v2/findings?status=failed", "")), &findings))
	finding := findings.Items[slices.IndexFunc(findings.Items, func(f struct{ ID, Job string }) bool { return strings.HasSuffix(f.Job, job) })].ID
	pipeline := fmt.Sprint(storetest.Value[int](s.t, s.db, "SELECT id FROM pipelines"))
	ids := map[string]string{ // by the collection
		"projects": hidden, "findings": finding, "requests": "1", "pipelines": pipeline, "marks": "1", "holds": "1", "enrollments": "1", "enrolled-hosts": hidden + "-host", "users": "owner", "teams": "owners",
		"tokens": "1", "sessions": "1", "invitations": "1", "servers": "local", "notification-targets": "ops",
	}
	wildcards := map[string][]string{
		"run": {s.finished, s.running, s.reported}, "other": {s.finished}, "host": {hidden + "-host", "shared"}, "project": {hidden}, "job": {job},
		"task": {"3"}, "number": {"3"}, "request": {"1", pipeline}, "mark": {"1"}, "hold": {"1"}, "which": {"failed"}, "action": {"approve", "reject", "cancel", "resume", "skip", "undo"},
		"name": {"owner"}, "user": {"owner"}, "server": {"local"}, "schedule": {hidden + "-schedule"}, "secret": {"x"}, "result": {"x"}, "$": {""},
	}
	queries := url.Values{
		"q": {hidden, "any", s.finished}, "job": {hidden + "/" + job}, "project": {hidden}, "host": {hidden + "-host", "shared"}, "group": {hidden + "-group"},
		"text": {hidden}, "who": {hidden + "-user"}, "requested_by": {"owner"}, "user": {hidden + "-user"}, "commit": {hidden}, "again": {s.finished}, "limit": {hidden + "-host"},
	}
	fields := map[string]any{
		"job": hidden + "/" + job, "project": hidden, "task": "any " + hidden + "-task", "state": "failing", "reason": "test", "what": "run",
		"digest": strings.Repeat("0", 64), "question": "package x", "on": "0", "host": "shared", "selected": "shared", "hosts": 1, "days": 1, "name": "owner", "role": "administrator", "target": "ops", "scope": "read",
		"version": "4", "alerts": []any{}, "jobs": []any{}, "groups": []any{}, "variables": map[string]any{}, "max_hosts": 1, "pattern": "all", "module": "ping", "user": "owner", "current_password": "x", "new_password": "x", "expires_at": time.Now().Add(time.Hour).Format(time.RFC3339),
	}
	form := url.Values{}
	for name, value := range fields {
		form.Set(name, fmt.Sprint(value))
	}
	add := func(pattern, kind, body string, parameters []string) {
		routes := []string{pattern}
		if before, _, ok := strings.Cut(pattern, "/{id}"); ok && ids[filepath.Base(before)] != "" {
			routes[0] = strings.Replace(pattern, "{id}", ids[filepath.Base(before)], 1)
		}
		for _, m := range regexp.MustCompile(`\{(.*?)\}`).FindAllStringSubmatch(routes[0], -1) {
			if wildcards[m[1]] == nil {
				s.t.Fatalf("%s cannot be called: add a value for %s", pattern, m[0])
			}
			var filled []string
			for _, route := range routes {
				for _, value := range wildcards[m[1]] {
					filled = append(filled, strings.Replace(route, m[0], value, 1))
				}
			}
			routes = filled
		}
		for _, route := range routes {
			all = append(all, probe{pattern, route, kind, body})
		}
		for _, name := range parameters {
			for _, value := range queries[name] {
				all = append(all, probe{"", routes[0] + "?" + name + "=" + url.QueryEscape(value), kind, body})
			}
		}
	}
	for _, pattern := range s.pagePatterns() {
		switch {
		case pattern == "POST /logout": // it would end the session
		case !strings.HasPrefix(pattern, "GET "):
			add(pattern, formType, form.Encode(), nil)
		case strings.Contains(pattern, "/access") || strings.Contains(pattern, "{") && !strings.Contains(pattern, "{$}"):
			add(pattern, "", "", nil)
		default:
			add(pattern, "", "", slices.Collect(maps.Keys(queries)))
		}
	}
	add("GET /jobs/shop/deploy", "", "", []string{"again", "limit"})
	var api apiDocument
	check(s.t, json.Unmarshal([]byte(s.want(http.StatusOK, "GET /api/v2/openapi.json", "")), &api))
	for path, methods := range api.Paths {
		for method, o := range methods {
			pattern, kind, body := strings.ToUpper(method)+" "+path, "application/json", []byte(nil)
			if ref := o.RequestBody.Content[kind].Schema.Ref; ref != "" {
				values := map[string]any{}
				for _, name := range api.Components.Schemas[filepath.Base(ref)].Required {
					if values[name] = fields[name]; values[name] == nil {
						s.t.Errorf("%s cannot be called: add a value for the field %s", pattern, name)
					}
				}
				body, _ = json.Marshal(values) // plain values
			}
			var parameters []string
			for _, p := range o.Parameters {
				if p.In == "query" {
					parameters = append(parameters, p.Name)
				}
			}
			add(pattern, kind, string(body), parameters)
		}
	}
	return all
}

// pagePatterns returns the routes that the source of the server and the pages registers.
func (s *teamSite) pagePatterns() (all []string) {
	pages, _ := filepath.Glob("web/ui/*.go") // the patterns are valid
	own, _ := filepath.Glob("*.go")
	for _, file := range slices.DeleteFunc(append(pages, own...), func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
		source, err := os.ReadFile(file)
		check(s.t, err)
		for _, m := range regexp.MustCompile(`\.Handle(?:Func)?\((?:"([A-Z]+ /[^"]*|/)",|(.*))`).FindAllSubmatch(source, -1) {
			if len(m[1]) == 0 {
				s.t.Errorf("%s: cannot call the route %s; want a literal pattern with a method", file, m[2])
			} else if len(m[1]) > 1 {
				all = append(all, string(m[1]))
			}
		}
	}
	return all
}

// state returns what other teams must not be able to change.
func (s *teamSite) state() (rows []string) {
	for _, query := range []string{
		"SELECT state || stop || approved || error FROM requests", "SELECT body FROM pipelines", "SELECT body FROM convergences", "SELECT reason FROM marks", "SELECT names FROM holds", "SELECT who FROM schedule_pauses", "SELECT id || owner FROM runs", "SELECT name || project FROM callers",
		"SELECT project || hosts FROM enrolments", "SELECT name || role FROM people", "SELECT name FROM tokens WHERE project <> ''",
		"SELECT who || action FROM audit WHERE target || detail LIKE '%" + hidden + "%'",
	} {
		rows = append(rows, storetest.Column[string](s.t, s.db, query+" ORDER BY 1")...)
	}
	return rows
}

// sharedHost returns all that the API tells a user about the host that the teams share.
func (s *routeSite) sharedHost() (text string) {
	for _, part := range []string{"", "/facts", "/packages"} {
		text += s.want(http.StatusOK, "GET /api/v2/hosts/shared"+part, "")
	}
	return text
}

// TestOtherTeamsSeeNothing calls every route with the objects of a project. For users of another
// team, the response must be like that for objects that do not exist.
func TestOtherTeamsSeeNothing(t *testing.T) {
	s := newTeamSite(t)
	s.fill()
	check(t, s.db.Update(t.Context(), func(tx *store.Tx) error {
		before, err := tx.Remediation(t.Context(), hidden+"/"+hidden+"-job")
		return cmp.Or(err,
			tx.UpdateRemediation(t.Context(), hidden+"/"+hidden+"-job", before, remediation.State{"shared": {Stopped: hidden + "-stop"}}),
			tx.SaveConvergence(t.Context(), model.Convergence{Project: hidden, Job: hidden + "-job", State: model.ConvergenceStopped, Why: hidden + "-failures"}),
			tx.SaveConvergence(t.Context(), model.Convergence{Project: hidden, Job: hidden + "-job", Host: hidden + "-arrival", State: model.ConvergenceFailed, Failures: 3}),
			tx.AddHold(t.Context(), &model.Hold{Project: hidden, Job: hidden + "-removed", Hosts: []string{"shared"}, Run: s.finished, User: hidden + "-holder"}, nil),
			tx.SaveReversal(t.Context(), model.Reversal{Run: s.reported, Target: s.finished, State: "undone", Hosts: []string{hidden + "-host"}}))
	}))
	rollout := sample.Rollout(hidden, hidden+"-job", 2, 1, 1)
	rollout.Message, rollout.Stages[0].Gates[0].Name = hidden+"-pipeline", hidden+"-gate"
	check(t, sample.AddPipeline(t.Context(), s.db, rollout, model.RunSpec{Requester: model.Requester{Kind: model.ByUser, Name: "owner"}}))
	probes := s.probes()

	// The owner goes first, which fills the caches.
	var seen strings.Builder
	for _, p := range probes {
		if !strings.HasPrefix(p.route, "GET ") {
			continue
		}
		status, text := s.users["owner"].call(p.route, "", "", false)
		if !strings.Contains(p.route, "?") || !strings.Contains(p.route, hidden) {
			seen.WriteString(text)
		}
		named := strings.Contains(p.route, s.finished) && !strings.Contains(p.route, "?") || strings.Contains(p.route, hidden+"-job") ||
			strings.Contains(p.route, "/requests/1") || strings.Contains(p.route, "/pipelines/")
		if status >= http.StatusInternalServerError || named && p.pattern != "" && status >= http.StatusBadRequest && status != http.StatusConflict {
			t.Errorf("%s for the owner: status %d, want success: %.1000s", p.route, status, text)
		}
	}
	seen.WriteString(s.want(http.StatusOK, "GET /api/v2/notifications", "")) // a member sees none
	for marker := range strings.FieldsSeq("job host new adhoc reported group user task error diff fact kernel package live mark offline schedule reason notification failure token holder stop plan pipeline gate failures arrival update service") {
		if !strings.Contains(seen.String(), hidden+"-"+marker) {
			t.Errorf("the owner does not see %s-%s on any route", hidden, marker)
		}
	}

	before := s.state()
	for _, caller := range []struct {
		user      string
		withToken bool
		secret    string
	}{{"member", false, hidden}, {"member", true, hidden}, {"operator", false, hidden}, {"guest", true, hidden + "-"}} {
		u := s.users[caller.user]
		for _, p := range probes {
			status, text := u.call(p.route, p.kind, p.body, caller.withToken)
			if p.pattern != "" && strings.Contains(text, "validation failed") && !strings.Contains(p.route, "/search") && !regexp.MustCompile(`/api/v1/(records|facts)/`).MatchString(p.route) {
				t.Errorf("%s cannot be called with %s: %s", p.route, p.body, text[strings.Index(text, "validation failed"):])
			}
			twin, twinStatus, twinText := p.twin(), status, text
			if twin != p {
				twinStatus, twinText = u.call(twin.route, twin.kind, twin.body, caller.withToken)
			}
			echo := strings.Count(twinText, strings.ReplaceAll(caller.secret, hidden, absent))
			sameStatus := status == twinStatus || caller.user == "guest" // who knows the project
			if !sameStatus || status >= http.StatusInternalServerError || strings.Count(text, caller.secret) != echo || strings.Contains(twinText, caller.secret) {
				t.Errorf("%s for %+v: status %d, want %d and no hidden name: %q", p.route, caller, status, twinStatus, regexp.MustCompile(`.{0,60}`+caller.secret+`.{0,40}`).FindAllString(text, 3))
			}
			if caller.user != "operator" && strings.Contains(text, "unassigned") && !strings.Contains(p.route, "openapi") {
				t.Errorf("%s for %+v shows an unassigned run, want that only for server-wide roles", p.route, caller)
			}
		}
	}
	if after := s.state(); !slices.Equal(after, before) {
		t.Errorf("other teams changed the database from %q to %q", before, after)
	}
	if _, text := get(t, s.address+"/metrics"); strings.Contains(text, hidden) || !strings.Contains(text, `volant_server_runs{state="running"} 1`) {
		t.Errorf("anonymous metrics, want all runs counted and no names:\n%s", text)
	}

	t.Run("shared hosts", func(t *testing.T) {
		for user, own := range map[string]string{"member": "shop", "guest": "public", "owner": hidden, "operator": "unassigned"} {
			text := s.users[user].sharedHost()
			for _, part := range []string{"-fact", "-kernel", "-group", "-error", "-package"} {
				if !strings.Contains(text, own+part) {
					t.Errorf("%s does not see %s%s of the shared host: %s", user, own, part, text)
				}
			}
		}
		if text := s.users["member"].want(http.StatusOK, "GET /api/v2/fleet", ""); !strings.HasPrefix(text, `{"hosts":{"total":4,`) {
			t.Errorf("fleet of the other team: %s; want its 4 hosts", text)
		}
		if text := s.users["member"].want(http.StatusOK, "GET /api/v2/findings?silenced=true", ""); !strings.Contains(text, `"items":[]`) {
			t.Errorf("silenced findings of the other team: %s; want none", text)
		}
		s.users["owner"].want(http.StatusNoContent, "DELETE /api/v2/marks/2", "")
		if n := storetest.Value[int](t, s.db, "SELECT count(*) FROM marks"); n != 2 {
			t.Errorf("%d marks after the end of the silence, want the other 2", n)
		}
	})
	t.Run("report tokens", func(t *testing.T) {
		member := s.users["member"]
		for _, form := range []string{"scope=report", "scope=report&project=" + hidden, "scope=admin&project=shop"} {
			if member.newToken("name=r&"+form) != "" {
				t.Errorf("a member got a token with %s, want an error", form)
			}
		}
		claim := s.sampleRun(hidden+"/"+hidden+"-job", "claim")
		claim.Request, claim.Inventory = 1, hidden+".ini"
		for _, token := range []string{member.newToken("name=r&scope=report&project=shop"), s.users["operator"].newToken("name=r&scope=report")} {
			claim.ID = s.sampleRun("", "").ID
			if status := s.report(token, claim); status != http.StatusOK {
				t.Fatalf("reporting: status %d, want 200", status)
			}
			s.users["owner"].want(http.StatusNotFound, "GET /api/v2/runs/"+claim.ID, "")
			if text := s.users["operator"].want(http.StatusOK, "GET /api/v2/runs/"+claim.ID, ""); strings.Contains(text, `"request_id"`) {
				t.Errorf("a reported run has the request that it claims: %s", text)
			}
		}
		for user, foreign := range map[string]string{"owner": "claim-", "operator": hidden + "-group"} {
			if text := s.users[user].sharedHost(); strings.Contains(text, foreign) {
				t.Errorf("%s sees %s after a run claimed another job: %s", user, foreign, text)
			}
		}
	})
	t.Run("enrolled hosts", func(t *testing.T) {
		files := map[string]string{"": datadir.Enrolled, "shop": datadir.EnrolledByProject + "/shop.yml", hidden: datadir.EnrolledByProject + "/" + hidden + ".yml"}
		const route = "PUT /api/v2/enrolled-hosts/" + hidden + "-host/project"
		s.want(http.StatusUnprocessableEntity, route, `{"project": "none"}`)
		for project := range files {
			body := `{"project": "` + project + `"}`
			switch project {
			case "", "shop":
				s.want(http.StatusNoContent, route, body)
			default:
				s.send("POST /access/callers/"+hidden+"-host/project", "project="+project, "Content-Type", formType)
			}
			if page := s.want(http.StatusOK, "GET /access/callers", ""); project != "" && !strings.Contains(page, "<option selected>"+project+"<") {
				t.Errorf("the page does not show the project %s: %s", project, page)
			}
			testwait.Until(t, "the host in the inventory of "+project+" alone", func() bool {
				for of, file := range files {
					if text, err := os.ReadFile(filepath.Join(s.dir, file)); err != nil || strings.Contains(string(text), hidden+"-host") != (of == project) {
						return false
					}
				}
				return true
			})
		}
	})
	t.Run("rows of an earlier release", func(t *testing.T) {
		check(t, s.db.DeleteStaleOwners(t.Context()))
		if storetest.Value[int](t, s.db, "SELECT count(*) FROM host_owners") == 0 {
			t.Error("the owners of hosts were deleted, want them kept while the index is current")
		}
		storetest.Exec(t, s.db, "UPDATE runs SET request = 77 WHERE origin = '' AND owner <> ''; UPDATE runs SET owner = NULL; UPDATE jobs SET owner = NULL")
		storetest.Exec(t, s.db, "UPDATE host_owners SET owner = 'shop/x' || owner") // as if reindexing had given the IDs to other hosts
		check(t, s.db.DeleteStaleOwners(t.Context()))
		ctx := model.WithPermissions(t.Context(), &model.Permissions{Projects: map[string]model.ProjectRights{"shop": {Project: model.RightView}}})
		for _, want := range []string{"0 [] []", "1 [shop/deploy] [offline shared shop-host]"} {
			runs, runsErr := s.db.Runs(ctx, model.RunQuery{})
			jobs, jobsErr := s.db.JobNames(ctx)
			hosts, err := s.db.HostNames(ctx, "")
			if got := fmt.Sprint(len(runs), jobs, slices.Sorted(maps.Values(hosts))); got != want {
				t.Errorf("runs, jobs and hosts: %s (%v, %v, %v), want %s", got, runsErr, jobsErr, err, want)
			}
			check(t, s.db.Update(t.Context(), func(tx *store.Tx) error { _, err := tx.AssignOwners(t.Context()); return err }))
		}
	})
}
