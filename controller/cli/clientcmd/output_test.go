package clientcmd

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"volant/controller/cli"
)

func TestListUsesSmallerPagesForLargeItems(t *testing.T) {
	got := answer(t, map[string]string{
		"holds?limit=500":          `{"items":[{"job":"` + strings.Repeat("x", 8<<20) + `"}]}`,
		"holds?limit=125":          `{"items":[{"id":1}],"next_cursor":"c"}`,
		"holds?cursor=c&limit=125": `{"items":[{"id":2}]}`,
	}, HoldsCommand)
	if strings.Count(got, "\n") != 3 {
		t.Errorf("expected a heading and two holds, got %.500q", got)
	}
}

func TestListThatDoesNotAdvanceFails(t *testing.T) {
	const page = `{"items":[{"name":"a"}],"next_cursor":"c"}`
	if got, err := tryAnswer(t, map[string]string{"hosts?limit=500": page, "hosts?cursor=c&limit=500": page}, HostsCommand); err == nil || got != "" {
		t.Errorf("expected only an error, got %q and %v", got, err)
	}
}

func TestLimitedListSpansPagesAndSaysThatMoreExist(t *testing.T) {
	got := answer(t, map[string]string{
		"requests?limit=500":        `{"items":[` + strings.Repeat(`{},`, 499) + `{}],"next_cursor":"c"}`,
		"requests?cursor=c&limit=1": `{"items":[{"status":"finished","run_status":"would_change"}],"next_cursor":"d"}`,
	}, RequestsCommand, "-n", "501")
	if !strings.Contains(got, "Showing the newest 501.") || !strings.Contains(got, "Would change") {
		t.Errorf("expected a note and the outcome of the last request, got %s", got)
	}
}

func TestSyncFailsIfTheProjectHasAFailure(t *testing.T) {
	_, err := tryAnswer(t, map[string]string{"projects/shop/sync": `{"failures":[{"project":"shop","message":"no such ref"}]}`}, SyncCommand, "shop", "--json")
	if err == nil || err.Error() != "shop: no such ref" {
		t.Errorf("expected the failure as an error, got %v", err)
	}
}

func TestReviewUsesThePagesWordsAndEndsWithCautions(t *testing.T) {
	got := answer(t, map[string]string{
		"requests/7": `{"id":7,"digest":"d","reason":"a\ndigest: 0","parameters":[{"label":"Bake time","value":"15s"}],` +
			`"definition":{"rollout":{"bake":15000000000}},"review":{"not_undoable":[{"task":"Migrate","hosts":["h1"],"reason":"a command"}]}}`,
	}, RequestsCommand, "show", "7")
	const want = "Reason:        $'a\\ndigest: 0'\nBake time:     15s\nCannot be undone:  Migrate, on h1: a command\ndigest: d\n"
	if !strings.HasSuffix(got, want) {
		t.Errorf("expected the ending:\n%s\ngot:\n%s", want, got)
	}
}

func TestMarkNamesTheHostsThatItDoesNotCover(t *testing.T) {
	f := finding{Hosts: []string{"db", "web"}, Mark: mark{ID: 1, By: "ana", Hosts: []string{"cache", "db"}}}
	if got, want := f.markText(), "1: acknowledged by ana, except on web"; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
}

func TestRunCountsStoppedHostsSeparately(t *testing.T) {
	var v run
	err := json.Unmarshal([]byte(`{"host_counts":{"ok":1,"failed":1},"summary_counts":{"failed":1,"incomplete":1,"not_run":2}}`), &v)
	if got, want := v.hosts(), "1 failed, 1 incomplete, 2 not run"; err != nil || got != want {
		t.Errorf("expected %q, got %q and %v", want, got, err)
	}
}

func TestTablesMarkChecksAndPartlyAppliedRevisions(t *testing.T) {
	responses := map[string]string{
		"jobs?limit=500": `{"items":[{"last_run":{"status":"succeeded","check":true}}]}`,
		"jobs/shop/site/revisions?all=true&limit=500": `{"items":[{"hosts":["a","b"],"incomplete_hosts":["b"]}]}`,
	}
	if got := answer(t, responses, JobsCommand); !strings.Contains(got, "Succeeded (check)") {
		t.Errorf("expected the last run to be marked as a check, got:\n%s", got)
	}
	if got := answer(t, responses, RevisionsCommand, "shop/site"); !strings.Contains(got, "2 (1 in part)") {
		t.Errorf("expected one of two hosts to have the revision in part, got:\n%s", got)
	}
}

func TestStatusShowsAWholeFailure(t *testing.T) {
	message := strings.Repeat("word ", 30) + "(hosts.yml:2)"
	got := answer(t, map[string]string{
		"queue?limit=500": "{}", "holds?limit=500": "{}", "account": "{}", "pause": "{}",
		"fleet": `{"failures":[{"project":"shop","message":"` + message + `"}]}`,
	}, StatusCommand)
	if !strings.Contains(got, message) {
		t.Errorf("expected the whole message, got:\n%s", got)
	}
}

func TestRunInProgressNamesSlowHosts(t *testing.T) {
	show := &cli.Command{Run: func(ctx context.Context, p *cli.Process, args []string) error {
		return (&ServerRuns{On: args[1], Action: "show", Run: "r"}).Do(ctx, p)
	}}
	got := answer(t, map[string]string{
		"runs/r/results?limit=500": "{}",
		"runs/r":                   `{"current_task":{"name":"T","finished_host_count":5,"host_count":6,"running_hosts":["h6"]}}`,
	}, show)
	if !strings.Contains(got, "5 of 6") || !strings.Contains(got, "Waiting for:  h6") {
		t.Errorf("expected the run to wait for h6, got:\n%s", got)
	}
}

func TestErrorLineKeepsTheOutputOfACommand(t *testing.T) {
	for message, want := range map[string]string{
		"non-zero return code (exit code 1)\nreading\ndisk full": "non-zero return code (exit code 1): disk full",
		"No space left\non /var":                                 "No space left ...",
	} {
		if got := errorLine(message); got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
}

func TestChangesOfPackagesShowTheirVersions(t *testing.T) {
	for want, c := range map[string]change{
		"jq: 1 -> 2": {Kind: "package", Name: "jq", Before: "1", After: "2"},
		"jq: 1 -> 2 (varies by host; use --host)": {Kind: "package", Name: "jq", Before: "1", After: "2", Varied: true},
		"/etc/motd": {Kind: "file", Name: "/etc/motd", Before: "0600", After: "0644"},
	} {
		if got := c.subject(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
