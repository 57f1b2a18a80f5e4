package server_test

import (
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"volant/controller/report/record"
	"volant/internal/testkit/sample"
)

// TestUpdatesAreShownAndRequested has 3,000 hosts that lack an update, and one that does not.
func TestUpdatesAreShownAndRequested(t *testing.T) {
	s := newTeamSite(t)
	s.write(s.sampleRun(hidden+"/"+hidden+"-job", hidden))
	openssl := record.Update{Package: "openssl", Installed: "3.0.1", Version: "1:3.0.2+u1~1", Security: true}
	needing := sample.Names("web", 3000)
	answers := []sample.HostUpdates{
		{Host: "db1", Updates: []record.Update{{Package: "=cmd|<b>", Version: "@2"}}, Reboot: []string{"+new kernel"}},
		{Host: "db2", Unknown: "the package lists are 9 days old"},
	}
	for _, host := range needing {
		answers = append(answers, sample.HostUpdates{Host: host, Updates: []record.Update{openssl}})
	}
	s.write(sample.Run{
		Job: "shop/deploy", Begun: s.started, Hosts: append([]string{"db1", "db2"}, needing...), Tasks: []sample.Task{{Name: "Ping"}},
		Lines: sample.Updates(s.started, true, answers...),
	})

	member := s.users["member"]
	for route, texts := range map[string][]string{
		"/updates":                         {"3,002 hosts", "answers are unknown for 1 host", "=cmd|&lt;b&gt;"},
		"/updates.csv":                     {"openssl,1:3.0.2+u1~1,true,3000,", "\n'=cmd|<b>,'@2,false,1,"},
		"/updates/hosts?status=unknown":    {"db2", "the package lists are 9 days old"},
		"/updates/hosts.csv":               {`db1,shop/deploy,"Updates, Reboot required",1,0,,'+new kernel,`, "db2,shop/deploy,Unknown,,,", "\n" + needing[2999]},
		"/hosts/db1":                       {"Reboot required", "=cmd|&lt;b&gt;"},
		"/api/v2/updates?security=true":    {`"host_count":3000`, `"unknown":1`, `"up_to_date":0`},
		"/api/v2/updates/hosts?limit=2":    {`"host":"db2"`, `"update_count":null`},
		"/api/v2/hosts/db1/updates":        {`"version":"@2"`},
		"/updates/hosts?status=up_to_date": {"No host is known to match"},
	} {
		body := member.want(http.StatusOK, "GET "+route, "")
		for _, text := range texts {
			if !strings.Contains(body, text) || strings.Contains(body, hidden) {
				t.Errorf("%s: want %q and nothing of the other team, got %.3000s", route, text, body)
			}
		}
	}
	_, scraped := member.send("GET /metrics", "", "Authorization", "Bearer "+member.token)
	if want := `volant_server_job_update_hosts{job="shop/deploy",status="security",volant_job="shop/deploy"} 3000`; !strings.Contains(scraped, want) {
		t.Errorf("want the metric %s", want)
	}

	link := func(page, pattern string) string {
		found := regexp.MustCompile(pattern).FindStringSubmatch(member.want(http.StatusOK, "GET "+page, ""))
		if found == nil {
			t.Fatalf("%s: want a match for %s", page, pattern)
		}
		return html.UnescapeString(found[1])
	}
	preview := link(link("/updates", `href="([^"]*)">openssl<`), `href="([^"]*)">Run shop/deploy on matching hosts…`)
	if selected := strings.Split(link(preview, `name="selected" value="([^"]*)"`), ","); !slices.Equal(selected, needing) {
		t.Errorf("the preview has %d hosts, want the %d that lack the update", len(selected), len(needing))
	}

	const launch = "POST /api/v2/jobs/shop/deploy/updates/launch"
	for _, body := range []string{`{}`, `{"package": ""}`, `{"package": "curl"}`, `{"status": "unknown"}`, `{"package": "openssl", "hosts": ["db1"]}`} {
		member.want(http.StatusUnprocessableEntity, launch, body)
	}
	for _, query := range []string{"?job=shop/deploy", "?package=curl", "?status=updates&pakage=openssl", "?status=updates&package="} {
		if status, _ := member.send("GET /jobs/shop/deploy/updates"+query, ""); status/100 != 4 {
			t.Errorf("preview with %q: got the status %d, want a refusal", query, status)
		}
	}
	s.users["owner"].want(http.StatusNotFound, launch, `{"package": "openssl"}`)

	var request struct{ Options struct{ Hosts []string } }
	accepted := member.want(http.StatusAccepted, launch, fmt.Sprintf(`{"package": "openssl", "version": %q}`, openssl.Version))
	check(t, json.Unmarshal([]byte(accepted), &request))
	if got := request.Options.Hosts; !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(needing))) {
		t.Errorf("the request has %d hosts, want the %d that lack the update", len(got), len(needing))
	}
}
