package jobruns_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"volant/controller/server/setup/settings"
	"volant/internal/freeport"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// alertFixture is a server whose job heal appends the host and its alerts to a file.
type alertFixture struct {
	*fixture
	token, out    string
	notifications chan string
}

func newAlertFixture(t *testing.T, jobKeys string, with func(*settings.Settings)) *alertFixture {
	t.Helper()
	testneed.SystemTier(t)
	f := &alertFixture{fixture: bareFixture(t), out: t.TempDir(), notifications: make(chan string, 100)}
	target := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the test checks it
		f.notifications <- string(body)
	}))
	t.Cleanup(target.Close)
	f.with = func(s *settings.Settings) {
		s.Notify = map[string]settings.Notify{"ops": {Webhook: &settings.Webhook{URL: target.URL}}}
		with(s)
	}
	f.write(map[string]string{
		"hosts":      "[web]\nweb1 ansible_host=192.0.2.1\nweb2\nweb3\n[db]\ndb1\n[all:vars]\nansible_connection=local\n",
		"volant.yml": "jobs:\n  heal: {playbook: heal.yml, inventory: hosts, limit: web, notify: ops, alerts: {match: {alertname: Down}, max_hosts: 2, cooldown: 0s}, " + jobKeys + "}\n",
		"heal.yml": `- hosts: all
  gather_facts: false
  tasks:
    - set_fact: {alerts: "{{ volant_alerts }}"}
    - copy: {dest: "` + f.out + `/{{ awx_job_id }}-{{ inventory_hostname }}", content: "{{ alerts | map(attribute='annotations') | map(attribute='summary') | join }}"}
    - assert: {that: inventory_hostname != 'web2'}
`,
	})
	f.start()
	t.Cleanup(func() { f.stop() })
	var token struct{ Secret string }
	f.call("/account/tokens", `{"name": "Alertmanager", "scope": "alert", "project": "infra"}`, &token)
	f.token = token.Secret
	return f
}

func (f *alertFixture) call(path, body string, result any) {
	f.t.Helper()
	if err := f.people["ana"].Call(f.address+"/api/v2"+path, body, result); err != nil {
		f.t.Fatal(err)
	}
}

// finished waits for a request to end, and returns its run.
func (f *alertFixture) finished(id int) string {
	f.t.Helper()
	var q struct {
		Status, Error string
		Run           string `json:"run_id"`
	}
	testwait.Until(f.t, fmt.Sprint("the end of request ", id), func() bool {
		return f.people["ana"].Call(fmt.Sprint(f.address, "/api/v2/requests/", id), "", &q) == nil && (q.Status == "finished" || q.Error != "")
	})
	return q.Run
}

// wantRuns checks which requests ran on which hosts, and that each got the summary as text.
func (f *alertFixture) wantRuns(want, summary string) {
	f.t.Helper()
	files, _ := filepath.Glob(f.out + "/*") // the pattern is valid
	for i, file := range files {
		if text, err := os.ReadFile(file); string(text) != summary {
			f.t.Errorf("%s has %q (%v), want %q", file, text, err, summary)
		}
		files[i] = filepath.Base(file)
	}
	if got := strings.Join(files, " "); got != want {
		f.t.Errorf("got the runs %q, want %q", got, want)
	}
}

func (f *alertFixture) awaitNotification(text string) {
	f.t.Helper()
	testwait.Until(f.t, "a notification with "+text, func() bool { return len(f.notifications) > 0 && strings.Contains(<-f.notifications, text) })
}

func TestAlertmanagerStartsJobOnce(t *testing.T) {
	testneed.Programs(t, "prometheus-alertmanager")
	t.Parallel()
	f := newAlertFixture(t, "", func(s *settings.Settings) {
		s.Listen = freeport.Address(t).String()
		s.URL = "http://" + s.Listen + "/volant"
	})
	dir, address := t.TempDir(), freeport.Address(t).String()
	f.putFile(dir+"/token", f.token+"\n")
	f.putFile(dir+"/config.yml", fmt.Sprintf(`
route: {receiver: volant, group_by: [alertname], group_wait: 0s, group_interval: 100ms, repeat_interval: 100ms}
receivers:
  - name: volant
    webhook_configs:
      - {url: "%s/api/v2/projects/infra/alerts", send_resolved: true, http_config: {authorization: {credentials_file: %s/token}}}
`, f.address, dir))
	am := exec.CommandContext(t.Context(), "prometheus-alertmanager", "--config.file="+dir+"/config.yml", "--storage.path="+dir,
		"--web.listen-address="+address, "--cluster.listen-address=")
	if err := am.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = am.Wait() }) // the context kills it
	summary := "{{ lookup('pipe', 'touch " + f.out + "/evaluated') }} {% raw %} <b>"
	fire := func(instances ...string) {
		var alerts []any
		for _, instance := range instances {
			alerts = append(alerts, map[string]any{"labels": map[string]string{"alertname": "Down", "instance": instance}, "annotations": map[string]string{"summary": summary}})
		}
		body, _ := json.Marshal(alerts) // strings
		testwait.Until(t, "Alertmanager", func() bool { return f.people["ana"].Call("http://"+address+"/api/v2/alerts", string(body), nil) == nil })
	}
	duplicates := func() (n int) {
		_, text := f.get("ana", "/metrics")
		_, _ = fmt.Sscan(regexp.MustCompile(`alerts_total\{result="duplicate"\} (\d+)`).FindStringSubmatch(text)[1], &n) // digits
		return n
	}

	fire("192.0.2.1:9100", "db1:9100", "all")
	f.finished(1)
	fire("192.0.2.1:9100")
	n := duplicates()
	testwait.Until(t, "three more notifications", func() bool { return duplicates() >= n+3 })
	fire("web2:9100", "web3:9100")
	f.awaitNotification("Alerts fire for 3 hosts, but max_hosts is 2.")
	var requests struct{ Items []any }
	f.call("/requests", "", &requests)
	if len(requests.Items) != 1 {
		t.Errorf("got %d requests, want 1", len(requests.Items))
	}
	f.wantRuns("1-web1", summary)
}

func TestAlertsAreData(t *testing.T) {
	t.Parallel()
	f := newAlertFixture(t, "approve: leads", func(*settings.Settings) {})
	var invitation struct{ URL string }
	f.call("/invitations", `{"user": "ben", "role": "operator"}`, &invitation)
	f.join("ben", invitation.URL[strings.Index(invitation.URL, "/invite/"):])
	summary := "{{ lookup('pipe', 'touch " + f.out + "/evaluated') }}\x1b[2J<script>\": {{ 1 + 1 }}"
	alert := func(host, start string) string {
		text, _ := json.Marshal(map[string]any{ // strings
			"status": "firing", "fingerprint": host, "startsAt": start, "generatorURL": "",
			"labels": map[string]string{"alertname": "Down", "instance": host, "{{ 1 / 0 }}": summary, "__ansible_vault": "x"}, "annotations": map[string]string{"summary": summary},
		})
		return string(text)
	}
	send := func(status int, path, body string) {
		t.Helper()
		header := http.Header{"Authorization": {"Bearer " + f.token}, "Content-Type": {"application/json"}}
		testwait.Until(t, "an answer that is final", func() bool {
			r := f.people["ben"].Send(http.MethodPost, f.address+"/api/v2"+path, header, body)
			if r.Status != status && r.Status != http.StatusServiceUnavailable {
				t.Errorf("%s with %.100s: got %d %s, want %d", path, body, r.Status, r.Body, status)
			}
			return r.Status != http.StatusServiceUnavailable
		})
	}
	const route, start = "/projects/infra/alerts", "2026-01-03T03:00:00.123456789+01:00"
	valid := `{"version": "4", "groupKey": "x", "alerts": [` + alert("web1", start) + "," + alert("web2", start) + `]}`
	send(http.StatusUnprocessableEntity, route, strings.Replace(valid, `"4"`, `"3"`, 1))
	send(http.StatusUnprocessableEntity, route, strings.Replace(valid, start, "0000-01-01T00:00:00+01:00", 1))
	send(http.StatusBadRequest, route, valid[:50])
	send(http.StatusForbidden, "/projects/shop/alerts", valid)
	send(http.StatusForbidden, "/jobs/infra/heal/launch", "{}")
	send(http.StatusOK, route, valid)

	approve := func(id int) {
		t.Helper()
		var q struct{ Digest string }
		path := fmt.Sprint("/requests/", id)
		f.call(path, "", &q)
		body := `{"digest": "` + q.Digest + `"}`
		send(http.StatusForbidden, path+"/approve", body)
		if err := f.people["ana"].Call(f.address+"/api/v2"+path+"/approve", body, nil); err == nil {
			t.Error("want the owner of the token to be refused as an approver")
		}
		if _, page := f.get("ben", path); !strings.Contains(page, `evaluated\&#39;) }}\x1b[2J&lt;script&gt;`) || strings.Contains(page, "__ansible") {
			t.Errorf("want the page to show the annotation as text, without reserved labels:\n%s", page)
		}
		if err := f.people["ben"].Call(f.address+"/api/v2"+path+"/approve", body, nil); err != nil {
			t.Fatal(err)
		}
	}
	approve(1)
	run := f.finished(1)
	f.call("/runs/"+run+"/rerun", `{"on": "failed"}`, nil)
	approve(2)
	f.finished(2)
	for _, name := range []string{"1-web1", "1-web2"} { // the first run has both alerts
		if text, err := os.ReadFile(filepath.Join(f.out, name)); string(text) != summary+summary || os.Remove(filepath.Join(f.out, name)) != nil {
			t.Errorf("%s has %q (%v), want both summaries as text", name, text, err)
		}
	}
	f.wantRuns("2-web2", summary)
	f.awaitNotification("the run for an alert failed")
}
