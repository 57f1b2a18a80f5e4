package server_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// pageOperations has the operations of /api/v2 that do what each route of the pages does.
var pageOperations = map[string]string{
	"GET /{$}":                  "get-fleet get-fleet-history list-findings list-changes list-groups list-marks list-queue list-remediations list-convergence",
	"GET /live":                 "follow-updates",
	"GET /live/{run}":           "follow-run",
	"GET /search":               "search",
	"GET /hosts":                "list-hosts",
	"GET /hosts/{host}":         "get-host list-host-history get-facts list-packages list-runs list-host-watches list-revisions",
	"POST /findings":            "acknowledge-finding silence-finding",
	"POST /findings/{mark}/end": "delete-mark",

	"GET /updates":                      "list-updates",
	"GET /updates.csv":                  "list-updates",
	"GET /updates/hosts":                "list-update-hosts list-host-updates",
	"GET /updates/hosts.csv":            "list-update-hosts",
	"GET /jobs/{project}/{job}/updates": "list-update-hosts launch-update",

	"GET /runs":                       "list-runs list-requests list-queue list-pipelines",
	"GET /runs.csv":                   "list-runs",
	"GET /runs/{run}":                 "get-run list-run-tasks list-run-hosts list-run-results get-run-record",
	"GET /runs/{run}/log":             "list-run-tasks list-task-results get-run-output",
	"GET /runs/{run}/hosts":           "list-run-hosts",
	"GET /runs/{run}/changes":         "list-run-changes",
	"GET /runs/{run}/plan":            "get-run-plan get-run-plan-markdown",
	"GET /runs/{run}/undo":            "list-run-changes list-run-reversals list-undo-items",
	"POST /runs/{run}/undo":           "undo-run",
	"POST /jobs/holds/{hold}/release": "list-holds release-hold",
	"GET /runs/{run}/timing":          "list-run-tasks",
	"GET /runs/{run}/parameters":      "get-run get-request",
	"GET /runs/{run}/text":            "get-run-output",
	"GET /runs/{run}/tasks/{task}":    "list-task-results",
	"GET /runs/{run}/hosts/{host}":    "list-host-results",
	"GET /runs/{run}/compare/{other}": "compare-runs",
	"GET /runs/{run}/again":           "list-run-hosts",
	"POST /runs/{run}/again":          "rerun",
	"GET /runs/{run}/again/{which}":   "rerun preview-rerun",

	"GET /jobs":                                              "list-projects list-jobs list-queue list-holds get-pause get-configuration",
	"GET /requests":                                          "list-requests",
	"POST /jobs":                                             "list-hosts list-job-inventory preview-launch",
	"POST /jobs/{project}/{job}/hosts":                       "launch-job run-adhoc-command",
	"POST /jobs/{project}":                                   "sync-project",
	"GET /jobs/{project}/{job}":                              "get-job list-job-inventory list-job-findings scan-job list-skipped-times list-requests list-job-watches",
	"POST /jobs/{project}/{job}":                             "launch-job run-adhoc-command rerun apply-check remediate-finding",
	"GET /jobs/{project}/{job}/rollback":                     "list-revisions preview-rollback",
	"POST /jobs/{project}/{job}/rollback":                    "roll-back-job",
	"POST /jobs/{project}/{job}/remediate":                   "remediate-finding",
	"GET /jobs/{project}/{job}/remediate":                    "list-job-findings",
	"POST /jobs/{project}/{job}/schedules/{schedule}/pause":  "pause-schedule",
	"POST /jobs/{project}/{job}/schedules/{schedule}/resume": "resume-schedule",
	"POST /jobs/{project}/{job}/remediation/resume":          "resume-remediation resume-host-remediation",
	"POST /jobs/{project}/{job}/release/confirm":             "confirm-release",
	"POST /jobs/{project}/{job}/convergence/resume":          "resume-convergence",

	"GET /ask":                           "list-jobs",
	"POST /ask":                          "ask-hosts",
	"POST /pause":                        "pause resume",
	"GET /requests/{request}":            "get-request get-request-plan get-request-plan-markdown",
	"POST /requests/{request}/{action}":  "approve-request preview-request reject-request cancel-request cancel-run",
	"GET /pipelines":                     "list-pipelines",
	"GET /pipelines/{request}":           "get-pipeline list-pipeline-hosts get-request",
	"POST /pipelines/{request}/{action}": "pause-pipeline resume-pipeline skip-pipeline cancel-pipeline undo-pipeline approve-pipeline reject-pipeline",
	"GET /notices":                       "list-notifications list-notification-targets",
	"POST /notices":                      "test-notification-target",
	"GET /servers":                       "list-servers",
	"POST /servers/{server}/drain":       "drain-server",
	"POST /servers/{server}/undrain":     "undrain-server",

	"GET /account":                     "get-account list-own-tokens list-own-sessions",
	"POST /account/password":           "change-password",
	"POST /account/tokens":             "create-token",
	"POST /account/tokens/{id}/remove": "delete-own-token",
	"POST /account/sessions/{id}/end":  "delete-own-session delete-other-sessions",
	"POST /logout":                     "delete-own-session",

	"GET /access":                            "list-users list-invitations list-controller-keys",
	"GET /access/teams":                      "list-teams",
	"GET /access/tokens":                     "list-tokens",
	"POST /access/invitations":               "create-invitation",
	"POST /access/invitations/{id}/withdraw": "delete-invitation",
	"POST /access/tokens/{id}/remove":        "delete-token",
	"GET /access/people/{name}":              "get-user list-user-sessions list-tokens list-controller-keys list-audit-log",
	"POST /access/people/{name}/{action}":    "update-user remove-user restore-user confirm-user reset-password",
	"GET /access/log":                        "list-audit-log",
	"GET /access/log.csv":                    "list-audit-log",
	"GET /access/callers":                    "list-enrolled-hosts list-enrollments",
	"POST /access/callers":                   "create-enrollment",
	"POST /access/enrollments/{id}/revoke":   "delete-enrollment",
	"POST /access/callers/{host}/project":    "assign-enrolled-host",
	"GET /access/callers/{host}":             "get-enrolled-host",
	"POST /access/callers/{host}":            "set-enrolled-host-groups set-enrolled-host-variables",
	"POST /access/callers/{host}/jobs":       "admit-enrolled-host",
	"POST /access/callers/{host}/remove":     "delete-enrolled-host",
}

// pagesOnly has the routes that need no operation, by reason.
var pagesOnly = map[string][]string{
	"static files":                         {"GET /static/"},
	"the API answers a request itself":     {"GET /results/{result}"},
	"the API needs a login already":        {"GET /login", "POST /login", "GET /first/{secret}", "POST /first/{secret}", "GET /invite/{secret}", "POST /invite/{secret}"},
	"OpenID Connect redirects a browser":   {"GET /oidc/login", "GET /oidc/callback", "POST /account/oidc"},
	"git hosts call it in their own forms": {"POST /hooks/{project}"},
}

func TestEveryPageHasAnOperation(t *testing.T) {
	var doc struct {
		Paths map[string]map[string]struct{ OperationID string }
	}
	if _, text := newRouteSite(t).send("GET /api/v2/openapi.json", ""); json.Unmarshal([]byte(text), &doc) != nil {
		t.Fatalf("want an OpenAPI document, got %.200s", text)
	}
	operations, unused := map[string]bool{}, map[string]bool{}
	for _, methods := range doc.Paths {
		for _, o := range methods {
			operations[o.OperationID] = true
		}
	}
	for route, ids := range pageOperations {
		unused[route] = true
		for id := range strings.FieldsSeq(ids) {
			if !operations[id] {
				t.Errorf("%s: want the operation %s in /api/v2", route, id)
			}
		}
	}
	for _, routes := range pagesOnly {
		for _, route := range routes {
			unused[route] = true
		}
	}
	files, _ := filepath.Glob("web/ui/*.go") // the pattern is valid
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`\.Handle(?:Func)?\(([^,]*),`).FindAllStringSubmatch(string(source), -1) {
			route := strings.Trim(m[1], `"`)
			if !unused[route] && route != "/" && !strings.HasSuffix(file, "_test.go") {
				t.Errorf("%s: want an operation of /api/v2 for the route %s; add it to pageOperations", file, route)
			}
			delete(unused, route)
		}
	}
	for route := range unused {
		t.Errorf("want the route %s among the pages, or not listed here", route)
	}
}
