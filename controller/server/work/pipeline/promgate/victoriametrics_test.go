package promgate

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"volant/internal/freeport"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

func TestWithVictoriaMetrics(t *testing.T) {
	testneed.SystemTier(t)
	testneed.Programs(t, "victoria-metrics")
	address := freeport.Address(t).String()
	cmd := exec.CommandContext(t.Context(), "victoria-metrics", "-httpListenAddr="+address, "-storageDataPath="+t.TempDir(), "-loggerLevel=ERROR")
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // it was killed
	post := func(path, body string) bool {
		r, err := http.Post("http://"+address+path, "text/plain", strings.NewReader(body))
		return err == nil && r.Body.Close() == nil && r.StatusCode/100 == 2
	}
	if !testwait.Poll(testwait.Timeout, func() bool { return post("/health", "") }) {
		t.Fatal("expected VictoriaMetrics to start")
	}
	now := time.Now()
	if !post("/api/v1/import/prometheus", sampleLines(t, now, time.Millisecond)) || !post("/internal/force_flush", "") {
		t.Fatal("expected VictoriaMetrics to store the samples")
	}
	config := configure(t, "", "url: 'http://"+address+"'")
	check := func(c verdict, ago time.Duration) {
		t.Helper()
		r := judgeNow(t, config, gate(c.query), c.hosts, now.Add(-ago))
		expect(t, c.query+" for "+c.hosts, r, c.want)
	}
	for _, c := range append([]verdict{
		{"errors", "nan", "inconclusive: nan has no series"},
		{"errors{", "web1", "inconclusive: Querying Prometheus failed"},
	}, verdicts...) {
		check(c, ago)
	}
	check(verdict{"errors * 1", "silent", "inconclusive: silent has no recent sample"}, time.Hour)
	r := Evaluate(t.Context(), config, "infra", gate("rate(errors[5m])"), []string{"slow"}, now.Add(-2*ago), now.Add(-ago))
	expect(t, "a range", r, "waiting: The query reads back 6m15s")
	// These samples are younger than the 30 seconds that VictoriaMetrics hides by default.
	check(verdict{"errors * 1", "web1", "passed"}, 3*time.Second)
}
