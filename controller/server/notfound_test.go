package server_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/storage/store"
	"volant/internal/testkit/sample"
	"volant/internal/testkit/storetest"
)

// objects are the values of a wildcard: one that the user member may see, one of another team, and
// one that does not exist. A wildcard without the last two names no object.
type objects struct{ visible, hidden, absent string }

// wildcardValues returns the values of each wildcard. Those of {id} are under the name of the collection.
func (s *teamSite) wildcardValues() map[string]objects {
	var findings struct{ Items []struct{ ID, Job string } }
	check(s.t, json.Unmarshal([]byte(s.users["owner"].want(http.StatusOK, "GET /api/v2/findings?status=failed&job="+hidden+"-job", "")), &findings))
	run := objects{storetest.Value[string](s.t, s.db, "SELECT min(id) FROM runs"), s.finished, strings.ReplaceAll(s.finished, hidden, absent)}
	number := func(query string) objects {
		return objects{hidden: fmt.Sprint(storetest.Value[int](s.t, s.db, query)), absent: "98765"}
	}
	project, user, unknown := objects{"shop", hidden, absent}, objects{"owner", "", absent}, objects{absent: absent}
	request, mark, hold := number("SELECT min(id) FROM requests"), number("SELECT min(id) FROM marks"), number("SELECT min(id) FROM holds")
	return map[string]objects{
		"run": run, "other": run, "task": {absent: "98765"}, "number": {absent: "98765"}, "host": {"shop-host", hidden + "-host", absent + "-host"},
		"project": project, "projects": project, "job": {"deploy", hidden + "-job", absent + "-job"}, "schedule": {"", hidden + "-schedule", absent + "-schedule"},
		"request": request, "requests": request, "pipelines": number("SELECT id FROM pipelines"), "mark": mark, "marks": mark, "hold": hold, "holds": hold,
		"findings": {hidden: findings.Items[0].ID, absent: absent}, "enrolled-hosts": {hidden: hidden + "-host", absent: absent + "-host"},
		"tokens":      number("SELECT max(id) FROM tokens WHERE project <> ''"),
		"sessions":    number("SELECT min(id) FROM sessions WHERE person IN (SELECT id FROM people WHERE role = 'administrator')"),
		"invitations": {absent: "98765"}, "enrollments": number("SELECT min(id) FROM enrolments"),
		"name": user, "users": user, "teams": unknown, "server": unknown, "servers": unknown, "notification-targets": unknown, "secret": unknown, "result": unknown,
		"which": {visible: "failed"}, "action": {visible: "cancel"}, "$": {},
	}
}

// createsObject matches the routes whose wildcard names what they create, or whose caller is not a user.
var createsObject = regexp.MustCompile(`^POST /(api/v1/(records|facts)|hooks)/`)

// needsRole matches the routes that refuse a member before they look for the object.
var needsRole = regexp.MustCompile(`^\S+ (/api/v2)?/(access|users|teams|tokens|invitations|enrollments|enrolled-hosts|servers|notification-targets)/|^DELETE /api/v2/runs/`)

// TestHiddenAndAbsentObjectsAreNotFound calls every route once for each object that its path names,
// with one of another team and with one that does not exist. The other objects are visible.
func TestHiddenAndAbsentObjectsAreNotFound(t *testing.T) {
	s := newTeamSite(t)
	s.fill()
	check(t, s.db.Update(t.Context(), func(tx *store.Tx) error {
		return tx.AddHold(t.Context(), &model.Hold{Project: hidden, Job: hidden + "-job", Hosts: []string{"shared"}, Run: s.finished}, nil)
	}))
	check(t, sample.AddPipeline(t.Context(), s.db, sample.Rollout(hidden, hidden+"-job", 2, 1, 1), model.RunSpec{Requester: model.Requester{Kind: model.ByUser, Name: "owner"}}))
	values, wildcard := s.wildcardValues(), regexp.MustCompile(`\{(.*?)\}`)
	valuesOf := func(pattern, wildcard string) objects {
		name := strings.Trim(wildcard, "{}")
		before, _, _ := strings.Cut(pattern, "/{id}")
		if name == "id" {
			name = path.Base(before)
		}
		o, ok := values[name]
		if !ok {
			t.Fatalf("%s cannot be called: add values for %s", pattern, name)
		}
		return o
	}
	probes := slices.DeleteFunc(s.probes(), func(p probe) bool { return p.pattern == "" || createsObject.MatchString(p.pattern) })
	for _, p := range slices.CompactFunc(probes, func(a, b probe) bool { return a.pattern == b.pattern }) {
		for _, tested := range wildcard.FindAllString(p.pattern, -1) {
			o := valuesOf(p.pattern, tested)
			if o.absent == "" {
				continue
			}
			call := func(caller *routeSite, value string) (route string, status int, text string) {
				route = wildcard.ReplaceAllStringFunc(strings.Replace(p.pattern, tested, value, 1), func(other string) string {
					return cmp.Or(valuesOf(p.pattern, other).visible, valuesOf(p.pattern, other).absent)
				})
				status, text = caller.call(route, p.kind, p.body, false)
				_, text, _ = strings.Cut(text, "]]") // the headers have the time
				return route, status, text
			}
			if route, status, _ := call(s.routeSite, o.absent); status != http.StatusNotFound {
				t.Errorf("%s for an administrator: status %d, want 404", route, status)
			}
			want := http.StatusNotFound
			if needsRole.MatchString(p.pattern) {
				want = http.StatusForbidden
			}
			route, status, ofAbsent := call(s.users["member"], o.absent)
			if status != want {
				t.Errorf("%s for a member: status %d, want %d", route, status, want)
			}
			if o.hidden == "" {
				continue
			}
			if route, status, text := call(s.users["member"], o.hidden); status != want || text != strings.ReplaceAll(ofAbsent, o.absent, o.hidden) {
				t.Errorf("%s for a member: status %d, want %d and the text for an absent object", route, status, want)
			}
		}
	}
}
