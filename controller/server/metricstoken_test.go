package server_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"volant/controller/server/storage/store"
	"volant/internal/testkit/storetest"
)

const (
	tokenAccepted = "volant_server_scrape_token_refused 0\n"
	tokenRefused  = "volant_server_scrape_token_refused 1\n"
)

// scrape returns the metrics for a token, and checks that they contain some texts.
func (s *routeSite) scrape(token string, want ...string) string {
	s.t.Helper()
	status, text := s.send("GET /metrics", "", "Authorization", "Bearer "+token)
	for _, w := range want {
		if status != http.StatusOK || !strings.Contains(text, w) {
			s.t.Errorf("expected status 200 and %q, got %d:\n%s", w, status, text)
		}
	}
	return text
}

// submissionKey matches the field that is random in each form.
var submissionKey = regexp.MustCompile(`name="submission" value="\w+"`)

func TestMetricsTokenReadsAllProjectsAndNothingElse(t *testing.T) {
	s := newTeamSite(t)
	s.fill()
	token := s.newToken("name=Prometheus&scope=metrics&days=0")
	s.scrape(token, tokenAccepted, `volant_job="shop/deploy"`, `volant_job="`+hidden+`/public"`, `host="`+hidden+`-host"`)

	routes := append(s.routes(), "GET /live", "GET /runs/"+s.running+"/live", "GET /api/v2/runs/"+s.running+"/events", "GET /healthz", "GET /api/v2/openapi.json",
		"GET /metrics/", "GET /metrics/runs", "POST /metrics", "GET /new", "GET /static/none")
	for _, route := range routes {
		_, path, _ := strings.Cut(route, " ")
		top, _, _ := strings.Cut(path[1:], "/")
		status, text := s.send(route, "", "Authorization", "Bearer "+token, "Content-Type", formType)
		switch top {
		case "static", "login", "first", "invite", "oidc", "healthz", "metrics", "hooks":
			wantStatus, want := s.send(route, "", "Authorization", "Basic cHJveHk=", "Content-Type", formType)
			if status != wantStatus || submissionKey.ReplaceAllString(text, "") != submissionKey.ReplaceAllString(want, "") {
				t.Errorf("%s: expected the anonymous response %d %.300q, got %d %.300q", route, wantStatus, want, status, text)
			}
		default:
			if status != http.StatusForbidden || !strings.Contains(text, "This token can only read /metrics.") {
				t.Errorf("%s: expected a refusal of the token, got %d %.300q", route, status, text)
			}
		}
	}
	if _, log := s.send("GET /api/v2/audit-log", ""); strings.Contains(log, `"token":"Prometheus"`) {
		t.Errorf("expected no action of the token in the audit log, got %s", log)
	}
}

func TestMetricsTokenNeedsAnAdministrator(t *testing.T) {
	s := newTeamSite(t)
	s.write(s.sampleRun("shop/deploy", "shop"))
	const body = `{"name": "Prometheus", "scope": "metrics"}`
	s.users["operator"].want(http.StatusUnprocessableEntity, "POST /api/v2/account/tokens", body)
	s.want(http.StatusCreated, "POST /api/v2/account/tokens", body)

	token := s.invite("ben", "administrator").newToken("name=Prometheus&scope=metrics&days=90")
	s.scrape(token, tokenAccepted, "shop/deploy")
	for _, role := range []string{"operator", "administrator"} { // a demotion is permanent
		s.send("POST /access/people/ben/role", "role="+role, "Content-Type", formType)
		if text := s.scrape(token, tokenRefused); strings.Contains(text, "shop") {
			t.Errorf("as %s: expected no names:\n%s", role, text)
		}
	}
}

func TestExpiredMonitoringTokensStayVisible(t *testing.T) {
	s := newTeamSite(t)
	tokens := map[string]string{}
	for _, scope := range []string{"metrics", "alert", "read"} {
		tokens[scope] = s.newToken("name=old-" + scope + "&scope=" + scope)
	}
	storetest.Exec(t, s.db, "UPDATE tokens SET expires = 5000 WHERE name LIKE 'old-%'")
	check(t, s.db.Update(t.Context(), func(tx *store.Tx) error { return tx.DeleteTokensExpiredBefore(t.Context(), time.Now()) }))
	const expired = `volant_server_expires_timestamp_seconds{what="token%s"} 5` + "\n"
	current := s.newToken("name=Prometheus&scope=metrics")
	text := s.scrape(current, tokenAccepted, fmt.Sprintf(expired, " old-alert of ana"), fmt.Sprintf(expired, " old-metrics of ana"))
	if strings.Contains(text, "old-read") {
		t.Errorf("expected other expired tokens to be left out:\n%s", text)
	}
	for _, token := range tokens {
		s.scrape(token, tokenRefused, fmt.Sprintf(expired, ""))
	}
	if _, text := get(t, s.address+"/metrics", "Authorization", "Basic cHJveHk="); !strings.Contains(text, tokenAccepted) {
		t.Errorf("expected no refusal without a token:\n%s", text)
	}

	const webhook = "POST /api/v2/projects/shop/alerts"
	s.send(webhook, "{}", "Authorization", "Basic cHJveHk=", "Content-Type", "application/json")
	s.scrape(current, "volant_server_alert_webhooks_refused_total 0\n")
	s.send(webhook, "{}", "Authorization", "Bearer "+tokens["alert"], "Content-Type", "application/json")
	s.scrape(current, "volant_server_alert_webhooks_refused_total 1\n")
}

func TestUnknownScopeHasNoRights(t *testing.T) {
	s := newTeamSite(t)
	token := s.newToken("name=future&scope=admin")
	storetest.Exec(t, s.db, "UPDATE tokens SET scope = 'future' WHERE name = 'future'")
	s.scrape(token, tokenRefused)
	if status, _ := s.send("GET /api/v2/runs", "", "Authorization", "Bearer "+token); status != http.StatusUnauthorized {
		t.Errorf("expected status 401, got %d", status)
	}
}
