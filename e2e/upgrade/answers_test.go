package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"volant/internal/testkit/testwait"
)

// changingKeys are left out of comparisons, because their values change with use or with the date.
var changingKeys = []string{"last_used_at", "last_login_at", "expires_at", "requested_at", "waiting_for"}

// compareAnswers expects the API to say what the release said about its data, at the paths that
// match a pattern. It waits for that, because a restored server knows the subjects of commits only
// after its first fetch.
func (s *server) compareAnswers(paths *regexp.Regexp) {
	answers := s.archivedAnswers()
	maps.DeleteFunc(answers, func(path string, _ any) bool { return !paths.MatchString(path) })
	if len(answers) == 0 {
		s.T.Fatalf("expected archived answers that match %s", paths)
	}

	var problems []string
	matched := testwait.Poll(testwait.Timeout, func() bool {
		problems = nil
		for path, want := range answers {
			found := s.compareAnswer(path, want)
			if len(found) == 0 {
				delete(answers, path)
			}
			problems = append(problems, found...)
		}
		return len(problems) == 0
	})
	if !matched {
		s.T.Errorf("expected the archived answers:\n%s", strings.Join(problems, "\n"))
	}
}

func (s *server) compareAnswer(path string, want any) []string {
	text := s.call(http.MethodGet, path, "")
	var got any = text
	if !strings.HasSuffix(path, "/output") {
		s.must(json.Unmarshal([]byte(text), &got))
	}
	if path == "audit-log" {
		got, want = archivedEntries(got, want)
	}
	return differences(path, got, want)
}

// archivedEntries returns the entries of two audit logs without those that today's server has
// added, which are first, and without the times that renewDates has changed.
func archivedEntries(got, want any) (gotEntries, wantEntries []any) {
	gotEntries, _ = got.(map[string]any)["items"].([]any)
	wantEntries, _ = want.(map[string]any)["items"].([]any)
	for _, entry := range wantEntries {
		delete(entry.(map[string]any), "created_at")
	}
	return gotEntries[max(0, len(gotEntries)-len(wantEntries)):], wantEntries
}

func (s *server) archivedAnswers() (answers map[string]any) {
	if !s.since("0.3.0") {
		return s.answersOfVersion1()
	}
	s.readJSON("answers.json", &answers)

	// These requests get new plans, which replacePlans checks.
	for _, name := range []string{"planned-awaiting", "planned-approved"} {
		delete(answers, fmt.Sprint("requests/", s.requests[name]))
	}
	return answers
}

// answersOfVersion1 translates the answers of 0.2.0, which had only version 1 of the API.
func (s *server) answersOfVersion1() map[string]any {
	var old map[string]any
	s.readJSON("api.json", &old)

	answers := map[string]any{}
	for _, list := range []struct {
		from, to string
		keys     map[string]string
	}{
		{"/runs", "runs", map[string]string{"run": "id", "job": "job", "who": "user", "tasks": "task_count", "check": "check"}},
		{"/hosts", "hosts", map[string]string{"host": "name", "groups": "groups"}},
		{"/access/people", "users", map[string]string{"name": "name", "role": "role"}},
		{"/access/tokens", "tokens", map[string]string{"name": "name", "person": "user", "scope": "scope"}},
		{"/access/log", "audit-log", map[string]string{"id": "id", "who": "user", "target": "target", "token": "token"}},
	} {
		var items []any
		for _, item := range old[list.from].([]any) {
			renamed := map[string]any{}
			for from, to := range list.keys {
				renamed[to] = item.(map[string]any)[from]
			}
			items = append(items, renamed)
		}
		answers[list.to] = map[string]any{"items": items}
	}

	for path, answer := range old {
		if run, ok := strings.CutSuffix(path, "/text"); ok {
			answers[run[1:]+"/output"] = answer
		}
	}
	return answers
}

// differences compares JSON values. Objects may have gained keys.
func differences(path string, got, want any) (found []string) {
	switch want := want.(type) {
	case map[string]any:
		object, _ := got.(map[string]any)
		for key, value := range want {
			if !slices.Contains(changingKeys, key) {
				found = append(found, differences(path+"."+key, object[key], value)...)
			}
		}
	case []any:
		list, ok := got.([]any)
		if !ok || len(list) != len(want) {
			return []string{fmt.Sprintf("%s: expected %v, got %v", path, want, got)}
		}
		for i, value := range want {
			found = append(found, differences(fmt.Sprintf("%s[%d]", path, i), list[i], value)...)
		}
	default:
		if got != want {
			return []string{fmt.Sprintf("%s: expected %#v, got %#v", path, want, got)}
		}
	}
	return found
}
