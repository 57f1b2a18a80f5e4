package visibility_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"volant/e2e/harness"
)

// probe is a request to the server.
type probe struct{ method, path, kind, body string }

// twin returns the same request with names that do not exist in place of some markers.
func (p probe) twin(markers []string) probe {
	for _, name := range markers {
		absent := "zx" + name[2:]
		p.path, p.body = strings.ReplaceAll(p.path, name, absent), strings.ReplaceAll(p.body, name, absent)
	}
	return p
}

const formType, jsonType = "application/x-www-form-urlencoded", "application/json"

// route is an entry of the server's route table.
type route struct {
	method, pattern string
	kind, body      string
	parameters      []string // of the query
}

// fields has a value for each required field of a form or a JSON body.
func fields() map[string]any {
	return map[string]any{
		"job": "infra/limited", "project": "infra", "task": "zqjob_task", "state": "failing", "reason": "test", "what": "check",
		"digest": strings.Repeat("0", 64), "question": "package x", "on": "0", "host": "zqdb_name", "selected": "zqdb_name",
		"days": 1, "name": "olga", "role": "member", "target": "ops", "scope": "read", "version": "4", "max_hosts": 1,
		"alerts": []any{}, "jobs": []any{}, "groups": []any{}, "variables": map[string]any{}, "pattern": "all", "user": "olga",
		"current_password": "x", "new_password": "x", "expires_at": time.Now().Add(time.Hour).Format(time.RFC3339),
	}
}

// filters has the values that are tried for the parameters of queries.
var filters = url.Values{
	"q": {"zq", "zqdb_name"}, "text": {"zq"}, "host": {"zqdb_name"}, "group": {"zqdb_group", "zqidle_group"},
	"job": {"infra/zqjob_name"}, "package": {"zqdb_update"}, "limit": {"zqdb_name"}, "silenced": {"true"},
}

// pageRoutes returns the routes that the source of the server and the pages registers.
func (s *site) pageRoutes() (all []route) {
	form := url.Values{}
	for name, value := range fields() {
		form.Set(name, fmt.Sprint(value))
	}
	root := filepath.Join(harness.Root(s.t), "controller/server")
	pages, _ := filepath.Glob(root + "/web/ui/*.go") // the patterns are valid
	own, _ := filepath.Glob(root + "/*.go")
	registration := regexp.MustCompile(`\.Handle(?:Func)?\((?:"([A-Z]+) (/[^"]*)",|"/",|(.*))`)
	for _, file := range slices.Concat(pages, own) {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		must(s.t, err)
		for _, m := range registration.FindAllStringSubmatch(string(source), -1) {
			method, pattern := m[1], strings.TrimSuffix(m[2], "{$}")
			switch {
			case m[3] != "":
				s.t.Errorf("%s: expected a literal pattern with a method, got %s", file, m[3])
			case method == "GET":
				all = append(all, route{method: method, pattern: pattern, parameters: []string{"q", "text", "host", "group", "job", "package", "limit"}})
			case method != "":
				all = append(all, route{method: method, pattern: pattern, kind: formType, body: form.Encode()})
			}
		}
	}
	return all
}

// apiRoutes returns the operations of the server's OpenAPI document.
func (s *site) apiRoutes() (all []route) {
	type schema struct {
		Ref string `json:"$ref"`
	}
	type operation struct {
		Parameters  []struct{ Name, In string }
		RequestBody struct {
			Content map[string]struct{ Schema schema }
		}
	}
	var document struct {
		Paths      map[string]map[string]operation
		Components struct {
			Schemas map[string]struct{ Required []string }
		}
	}
	s.call("ana", "/api/v2/openapi.json", "", &document)

	for pattern, methods := range document.Paths {
		for method, o := range methods {
			r := route{method: strings.ToUpper(method), pattern: pattern, kind: jsonType}
			for _, p := range o.Parameters {
				if p.In == "query" && p.Name != "limit" { // in the API, that is the size of a page
					r.parameters = append(r.parameters, p.Name)
				}
			}
			if ref := o.RequestBody.Content[jsonType].Schema.Ref; ref != "" {
				r.body = s.bodyWith(pattern, document.Components.Schemas[path.Base(ref)].Required)
			}
			all = append(all, r)
		}
	}
	return all
}

func (s *site) bodyWith(pattern string, required []string) string {
	known, values := fields(), map[string]any{}
	for _, name := range required {
		if values[name] = known[name]; values[name] == nil {
			s.t.Errorf("%s cannot be called: add a value for the field %s", pattern, name)
		}
	}
	body, err := json.Marshal(values)
	must(s.t, err)
	return string(body)
}

// wildcards returns the values of each wildcard. Those of {id} are by the name of the collection.
func (s *site) wildcards() map[string][]string {
	runs, requests := s.list("/api/v2/runs", "id"), s.list("/api/v2/requests", "id")
	pipelines := s.list("/api/v2/pipelines", "id")
	return map[string][]string{
		"run": runs, "other": s.list("/api/v2/runs?job=infra/zqjob_name", "id")[:1], "request": requests, "requests": requests, "pipelines": pipelines,
		"host": {"zqweb_name", "zqdb_name", "zqidle_name"}, "job": s.list("/api/v2/jobs", "name"), "project": {"infra"}, "projects": {"infra"},
		"findings": s.list("/api/v2/findings", "id"), "schedule": {"zqjob_schedule"}, "enrolled-hosts": {"zqdb_name"},
		"task": {"2"}, "number": {"2"}, "which": {"all"}, "action": {"approve"}, "secret": {"x"}, "result": {"x"},
		"mark": {"1"}, "marks": {"1"}, "hold": {"1"}, "holds": {"1"}, "enrollments": {"1"}, "invitations": {"1"}, "tokens": {"999"}, "sessions": {"999"},
		"name": {"olga"}, "users": {"olga"}, "teams": {"owners"}, "server": {"local"}, "servers": {"local"}, "notification-targets": {"ops"},
	}
}

// paths fills the wildcards of a pattern with all combinations of their values.
func (s *site) paths(pattern string, values map[string][]string) []string {
	before, rest, found := strings.Cut(pattern, "{")
	if !found {
		return []string{pattern}
	}
	name, after, _ := strings.Cut(rest, "}")
	if name == "id" {
		name = path.Base(before)
	}
	if len(values[name]) == 0 {
		s.t.Fatalf("%s cannot be called: add a value for %s", pattern, name)
	}
	var all []string
	for _, value := range values[name] {
		all = append(all, s.paths(before+value+after, values)...)
	}
	return all
}

// probes returns requests for all routes, with the names and IDs of all objects. It fails for a
// wildcard or a required field without a value, so that a new route cannot be left out.
func (s *site) probes() (reading, writing []probe) {
	values := s.wildcards()
	for _, r := range slices.Concat(s.pageRoutes(), s.apiRoutes()) {
		if r.pattern == "/logout" || strings.HasSuffix(r.pattern, "/openapi.json") {
			continue
		}
		for _, path := range s.paths(r.pattern, values) {
			p := probe{r.method, path, r.kind, r.body}
			if r.method != "GET" {
				writing = append(writing, p)
				continue
			}
			reading = append(reading, p)
			// Filters are tried on all lists, and on the pages of one job.
			if !strings.Contains(r.pattern, "{") || strings.Contains(path, "/infra/limited") {
				reading = append(reading, filtered(p, r.parameters)...)
			}
		}
	}
	for _, query := range []string{"stage=1", "stage=2", "stage=4"} {
		for _, id := range values["pipelines"] {
			reading = append(reading, probe{method: "GET", path: "/pipelines/" + id + "?" + query})
		}
	}
	reading = append(reading, probe{method: "GET", path: "/jobs/infra/limited/remediate?host=zqweb_name"})
	for _, job := range []string{"limited", "narrow"} {
		writing = append(writing, probe{"POST", "/ask", formType, "question=package+x&job=infra/" + job})
	}
	return reading, writing
}

func filtered(p probe, parameters []string) (all []probe) {
	for _, name := range parameters {
		for _, value := range filters[name] {
			all = append(all, probe{method: p.method, path: p.path + "?" + name + "=" + url.QueryEscape(value)})
		}
	}
	return all
}
