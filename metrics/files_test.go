package metrics

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// ended is a run that ended with code so long ago; changed is how many tasks
// changed something, on one host.
func ended(ago time.Duration, code, changed int) *Controller {
	c := sample()
	status := "ok"
	switch {
	case code != 0:
		status = "failed"
	case changed > 0:
		status = "changed"
	}
	at := time.Now().Add(-ago)
	c.RunStarted(at.Add(-time.Minute))
	c.RunEnded(at, time.Minute, code, map[string]int{status: 1}, changed)
	return c
}

// directory is one that the collector reads, with files of runs that differ in
// one thing each, several runs in one file, and a file of an earlier release.
func directory(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	write := func(file string, c *Controller, run Run) {
		t.Helper()
		if err := c.WriteFile(filepath.Join(dir, file+".prom"), run); err != nil {
			t.Fatal(err)
		}
	}
	site := Run{Playbook: "site.yml", Inventory: "prod"}
	write("site", ended(8*time.Hour, 0, 2), site)
	write("site", ended(time.Hour, 0, 3), Run{Playbook: "site.yml", Inventory: "prod", Check: true})
	write("site", ended(time.Minute, 0, 0), Run{Playbook: "ad hoc", Inventory: "prod", Limit: "web"})
	write("other-project", ended(time.Hour, 0, 0), site)
	write("staging", ended(time.Hour, 2, 0), Run{Playbook: "site.yml", Inventory: "staging"})
	write("web", ended(time.Hour, 0, 0), Run{Playbook: "site.yml", Inventory: "prod", Limit: "web"})
	write("backup", ended(30*time.Hour, 0, 0), Run{Playbook: "backup.yml", Inventory: "prod"})
	write("backup", ended(6*time.Hour, 4, 0), Run{Playbook: "backup.yml", Inventory: "prod"})
	write("check", ended(time.Hour, 0, 0), Run{Playbook: "site.yml", Inventory: "prod", Check: true})
	released, err := os.ReadFile("testdata/released.prom")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "released.prom"), released, 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

// series is what tells a series from all others.
func series(family string, m *dto.Metric) string {
	var labels []string
	for _, l := range m.Label {
		if l.GetValue() != "" {
			labels = append(labels, fmt.Sprintf("%s=%q", l.GetName(), l.GetValue()))
		}
	}
	slices.Sort(labels)
	return family + "{" + strings.Join(labels, ",") + "}"
}

// TestMergeRules holds the files of one directory to what node_exporter asks of
// them together: each parses, no series comes twice, a name has one type and one
// help text, there are no timestamps, and no names that the exporter has itself.
func TestMergeRules(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(directory(t), "*.prom"))
	if err != nil || len(files) != 7 {
		t.Fatalf("%v, %v", files, err)
	}
	from := map[string]string{}
	first := map[string]*dto.MetricFamily{}
	for _, file := range files {
		for name, f := range parsed(t, file) {
			if !strings.HasPrefix(name, "volant_") {
				t.Errorf("%s has %s", file, name)
			}
			if first[name] == nil {
				first[name] = f
			}
			if f.GetHelp() != first[name].GetHelp() || f.GetType() != first[name].GetType() {
				t.Errorf("%s: %s is %v, %q; elsewhere %v, %q", file, name, f.GetType(), f.GetHelp(), first[name].GetType(), first[name].GetHelp())
			}
			for _, m := range f.Metric {
				s := series(name, m)
				if from[s] != "" {
					t.Errorf("%s is in %s and %s", s, from[s], file)
				}
				from[s] = file
				if m.TimestampMs != nil {
					t.Errorf("%s has a timestamp", s)
				}
			}
		}
	}
}

func parsed(t *testing.T, file string) map[string]*dto.MetricFamily {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(f)
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	return families
}

// gauges are the values of a family of a file by the playbooks of its runs, with
// "check" behind those of check runs.
func gauges(t *testing.T, file, name string) map[string]float64 {
	t.Helper()
	out := map[string]float64{}
	for _, m := range parsed(t, file)[name].GetMetric() {
		id := identityOf(name, m)
		out[strings.TrimSuffix(id.playbook+" "+map[string]string{"true": "check"}[id.check], " ")] = m.GetGauge().GetValue()
	}
	return out
}

// TestOtherRuns: a file keeps what it holds of other runs, and when a run that
// fails now last succeeded.
func TestOtherRuns(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a.prom")
	released, err := os.ReadFile("testdata/released.prom")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, released, 0o600); err != nil {
		t.Fatal(err)
	}
	write := func(c *Controller, run Run) {
		t.Helper()
		if err := c.WriteFile(file, run); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(name string, want map[string]float64) {
		t.Helper()
		if got := gauges(t, file, name); !maps.Equal(got, want) {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
	site := Run{Playbook: "site.yml"}
	write(ended(72*time.Hour, 0, 0), site)
	write(ended(time.Hour, 0, 1), Run{Playbook: "site.yml", Check: true})
	expect("volant_run_success", map[string]float64{"site.yml": 1, "site.yml check": 1})
	good := gauges(t, file, lastSuccess)
	write(ended(time.Minute, 2, 0), site)
	expect("volant_run_success", map[string]float64{"site.yml": 0, "site.yml check": 1})
	expect(lastSuccess, good)
	write(ended(49*time.Hour, 1, 0), Run{Playbook: "mistyped.yml"})
	expect("volant_run_success", map[string]float64{"site.yml": 0, "site.yml check": 1, "mistyped.yml": 0})
	write(ended(0, 0, 0), site)
	expect("volant_run_success", map[string]float64{"site.yml": 1, "site.yml check": 1})
	for i := range otherRuns + 5 {
		c := NewController("1.2.3", 1)
		c.RunEnded(time.Now().Add(time.Duration(i-100)*time.Second), time.Second, 0, nil, 0)
		write(c, Run{Playbook: fmt.Sprintf("%d.yml", i)})
	}
	if got := gauges(t, file, "volant_run_success"); len(got) != otherRuns+1 || got["site.yml"] != 1 {
		t.Errorf("%d runs: %v", len(got), got)
	}
}

// TestLabels: a label takes any text and is bounded; different texts differ.
func TestLabels(t *testing.T) {
	long := strings.Repeat("host,", 100)
	a, b := label(long+"a"), label(long+"b")
	if a == b || len(a) > longestLabel || label("\xff") != "\uFFFD" || label("site.yml") != "site.yml" {
		t.Errorf("%q %q", a, b)
	}
	file := filepath.Join(t.TempDir(), "a.prom")
	if err := sample().WriteFile(file, Run{Playbook: "a\"b\\c\n\xff.yml"}); err != nil {
		t.Fatal(err)
	}
	if got := gauges(t, file, "volant_run_exit_code"); got["a\"b\\c\n\uFFFD.yml"] != 2 {
		t.Errorf("%v", got)
	}
	for path, want := range map[string]string{"/d/nightly.prom": "nightly", "/dev/stdout": "", "/d/nightly.prom.123": ""} {
		if got := (Run{}).labels(path)[5]; got != [2]string{"file", want} {
			t.Errorf("%s: %q", path, got)
		}
	}
}
