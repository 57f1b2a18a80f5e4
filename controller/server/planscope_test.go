package server_test

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestPlanTokenOnlyReadsAndRequestsChecksOnEveryRoute(t *testing.T) {
	s := newRouteSite(t)
	reader, anonymous := *s, *s
	s.token, reader.token = s.newToken("name=plan&scope=plan"), s.newToken("name=read&scope=read")
	anonymous.token = "none"
	open := regexp.MustCompile(`^\w+ /(static|manual|login|first|invite|oidc|healthz|metrics|hooks)\b`)
	allowed := []string{"POST /api/v2/jobs/99/99/launch", "POST /api/v2/requests/99/cancel"}
	unknown := []string{"POST /api/v2/jobs/99/99/launch/new", "PUT /api/v2/jobs/99/99/launch", "POST /api/v2/jobs/99/99%2Flaunch/rollback"}
	streams := []string{"GET /api/v2/events", "GET /api/v2/runs/99/events"}
	for _, route := range slices.Concat(s.routes(), streams, unknown) {
		body, want := "", http.StatusForbidden
		switch {
		case slices.Contains(allowed, route):
			want = http.StatusNotFound
			if strings.Contains(route, "/jobs/") {
				body = `{"check": true}`
			}
		case open.MatchString(route):
			want, _ = anonymous.call(route, "application/json", "", true)
		case strings.HasPrefix(route, "GET /api/"):
			want, _ = reader.call(route, "application/json", "", true)
		}
		if got, text := s.call(route, "application/json", body, true); got != want {
			t.Errorf("%s: expected status %d, got %d: %.600s", route, want, got, text)
		}
	}
}

func TestPlanTokenRequestsOnlyStrictChecksWithoutOptions(t *testing.T) {
	s := newAPISite(t)
	ci := apiCaller{s, http.DefaultClient, s.ana.call(201, "POST /account/tokens", `{"name": "plan", "scope": "plan"}`).at("secret")}
	const launch, plain = "POST /jobs/infra/site/launch", `{"check": true, "limit": "web1", "answers": {"pin": "12345678", "reboot": false}}`
	s.ana.call(204, "PUT /pause", `{"reason": "requests stay queued"}`)

	ci.call(403, launch, `{}`)
	ci.call(403, "POST /jobs/infra/adhoc/launch", `{"check": true}`)
	for _, option := range []string{`"ref": "other"`, `"tags": ["a"]`, `"skip_tags": ["a"]`, `"verbosity": 1`, `"inventory": "hosts"`, `"force": true`} {
		ci.call(403, launch, `{"check": true, "reason": "test", `+option+`}`)
	}
	own, other := ci.call(202, launch, plain), s.ana.call(202, launch, plain)
	if !strings.Contains(own.text, `"strict_check":true`) || !strings.Contains(other.text, `"strict_check":false`) {
		t.Errorf("expected strict_check only in the first request, got:\n%s\n%s", own.text, other.text)
	}
	planned := ci.call(202, launch, `{"plan": true, "answers": {"pin": "12345678"}}`)
	planned.has(t, "options.plan", "true", "options.check", "true", "rules.strict_check", "true")
	ci.call(403, "POST /requests/"+other.at("id")+"/cancel", "")
	ci.call(204, "POST /requests/"+own.at("id")+"/cancel", "")
}
