package metrics

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"volant/internal/freeport"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

// program finds an installed program by one of its names.
func program(t *testing.T, names ...string) string {
	t.Helper()
	testneed.SystemTier(t)
	for _, n := range names {
		if path, err := exec.LookPath(n); err == nil {
			return path
		}
	}
	t.Skipf("%s is not installed", names[0])
	return ""
}

// serve runs a program that listens on a loopback address until the test ends,
// and returns the address and what it prints.
func serve(t *testing.T, path string, args ...string) (string, *bytes.Buffer) {
	t.Helper()
	addr := freeport.Address(t).String()
	out := &bytes.Buffer{}
	cmd := exec.CommandContext(t.Context(), path, append(args, "--web.listen-address="+addr)...)
	cmd.Stdout, cmd.Stderr = out, out
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // the context of the test has ended
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("%s:\n%s", path, out)
		}
	})
	return addr, out
}

// get asks until there is an answer that will do.
func get(t *testing.T, url string, good func(body []byte) bool) []byte {
	t.Helper()
	client := http.Client{Timeout: time.Minute}
	var body []byte
	if !testwait.Poll(time.Minute, func() bool {
		res, err := client.Get(url)
		if err != nil {
			return false
		}
		body, err = io.ReadAll(res.Body)
		_ = res.Body.Close()
		return err == nil && res.StatusCode == http.StatusOK && good(body)
	}) {
		t.Fatalf("%s: expected a matching response; the last was:\n%s", url, body)
	}
	return body
}

// exporter runs node_exporter over a directory.
func exporter(t *testing.T, dir string) (string, *bytes.Buffer) {
	t.Helper()
	return serve(t, program(t, "node_exporter", "prometheus-node-exporter"),
		"--collector.disable-defaults", "--collector.textfile", "--collector.textfile.directory="+dir)
}

// TestNodeExporter: node_exporter serves every series of every file, without an
// error.
func TestNodeExporter(t *testing.T) {
	dir := directory(t)
	want := map[string]bool{}
	files, _ := filepath.Glob(filepath.Join(dir, "*.prom"))
	for _, file := range files {
		for name, f := range parsed(t, file) {
			for _, m := range f.Metric {
				want[series(name, m)] = true
			}
		}
	}
	addr, _ := exporter(t, dir)
	var body []byte
	for range 2 { // an error is counted in the next answer
		body = get(t, "http://"+addr+"/metrics", func([]byte) bool { return true })
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for name, f := range families {
		for _, m := range f.Metric {
			if strings.HasPrefix(name, "volant_") {
				delete(want, series(name, m))
			}
			if failed := name == "node_textfile_scrape_error" || name == "promhttp_metric_handler_errors_total"; failed && m.GetGauge().GetValue()+m.GetCounter().GetValue() != 0 {
				t.Errorf("%s is not 0", series(name, m))
			}
		}
	}
	if len(want) > 0 {
		t.Errorf("%d series are lost, such as %s", len(want), slices.Sorted(maps.Keys(want))[0])
	}
}

// TestAlerts: the rules for users fire in Prometheus for the runs they are meant for, and
// for no others. Every panel of the dashboard has something to show.
func TestAlerts(t *testing.T) {
	prometheus := program(t, "prometheus")
	addr, _ := exporter(t, directory(t))
	text := served(t)
	volant := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", ServerType)
		_, _ = io.WriteString(w, text) // Prometheus asks again
	}))
	defer volant.Close()
	dir := t.TempDir()
	config := fmt.Sprintf("global: {scrape_interval: 1s, evaluation_interval: 1s}\nrule_files: [rules.yml]\n"+
		"scrape_configs: [{job_name: node, static_configs: [{targets: [%q]}]}, {job_name: volant, static_configs: [{targets: [%q]}]}]\n", addr, volant.Listener.Addr())
	for name, text := range map[string]string{"rules.yml": readFile(t, "../contrib/volant-alerts.yml"), "prometheus.yml": config} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	server, _ := serve(t, prometheus, "--config.file="+filepath.Join(dir, "prometheus.yml"), "--storage.tsdb.path="+filepath.Join(dir, "data"))
	want := []string{
		"VolantDrift site.yml prod site",
		"VolantHostsDrifted   ",
		"VolantHostsFailing   ",
		"VolantHostsSilent   ",
		"VolantJobNotSucceeded   ",
		"VolantNoSuccess backup.yml prod backup",
		"VolantNoticesLost   ",
		"VolantPipelineStalled   ",
		"VolantProjectFailure   ",
		"VolantRunFailed backup.yml prod backup",
		"VolantRunFailed site.yml staging staging",
		"VolantScheduleLate   ",
		"VolantServerExpires   ",
		"VolantServerPaused   ",
	}
	var got []string
	firing := func(body []byte) bool {
		var answer struct {
			Data struct {
				Alerts []struct{ Labels, Annotations map[string]string }
			}
		}
		if err := json.Unmarshal(body, &answer); err != nil {
			t.Fatal(err)
		}
		got = nil
		for _, a := range answer.Data.Alerts {
			if summary := a.Annotations["summary"]; a.Labels["alertname"] == "VolantJobNotSucceeded" && !strings.HasPrefix(summary, "infra/site ") {
				t.Errorf("got the summary %q, want one that names infra/site", summary)
			}
			got = append(got, strings.Join([]string{a.Labels["alertname"], a.Labels["playbook"], a.Labels["inventory"], a.Labels["file"]}, " "))
		}
		slices.Sort(got)
		return len(got) >= len(want)
	}
	get(t, "http://"+server+"/api/v1/alerts", firing)
	if !slices.Equal(got, want) {
		t.Errorf("firing: %q\nwant %q", got, want)
	}
	for _, panel := range slices.Concat(dashboard(t, "volant-dashboard.json"), dashboard(t, "volant-server-dashboard.json")) {
		if strings.HasPrefix(panel.expr, "label_values(") { // Grafana's own
			continue
		}
		expr := strings.NewReplacer("$playbook", ".*", "$inventory", ".*", "$instance", ".*").Replace(panel.expr)
		// Some panels need two scrapes.
		body := get(t, "http://"+server+"/api/v1/query?query="+url.QueryEscape(expr), func(body []byte) bool {
			return bytes.Contains(body, []byte(`"metric":`))
		})
		if strings.Contains(expr, "volant_server_job_") && !bytes.Contains(body, []byte(`"volant_job":"infra/site"`)) {
			t.Errorf("%s must have a series for each job: %s", panel.name, body)
		}
	}
	// Prometheus renames scraped labels that collide with its own.
	collisions := `{__name__=~"volant_.+",exported_job!="",volant_job=""} or {__name__=~"volant_.+",exported_instance!=""}`
	body := get(t, "http://"+server+"/api/v1/query?query="+url.QueryEscape(collisions), func([]byte) bool { return true })
	if !bytes.Contains(body, []byte(`"result":[]`)) {
		t.Errorf("want no series that is identified only by a renamed label: %s", body)
	}
}

func TestAlertRulesPassTheirTests(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), program(t, "promtool"), "test", "rules", "testdata/alerts.yml", "testdata/alerts-lasting.yml").CombinedOutput()
	if err != nil {
		t.Errorf("expected the rules to pass their tests, got %v:\n%s", err, out)
	}
}
