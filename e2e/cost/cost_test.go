package cost

import (
	"encoding/json"
	"flag"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
)

var update = flag.Bool("update", false, "rewrite the baselines in testdata")

func TestMain(m *testing.M) { harness.Main(m) }

const (
	allowedRise = 0.05
	// attempts is how often a workload runs for a baseline, and at most for a comparison.
	attempts = 5
	// maxSpread is how far the runs of a baseline may be from their median.
	maxSpread = 0.02
)

// counts are the counters of one run, by name.
type counts map[string]int

// risen returns the names of the counters that are at least allowedRise above the baseline.
func (c counts) risen(baseline counts) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(c)) {
		if c[name] > baseline[name] && float64(c[name]) >= float64(baseline[name])*(1+allowedRise) {
			names = append(names, name)
		}
	}
	return names
}

// compare fails if a counter is too high in each of several runs. An overloaded machine can add to a
// count, for example by a retransmission, whereas a change of the program adds to it in every run.
func compare(t *testing.T, measure func() counts) {
	t.Helper()
	file := filepath.Join("testdata", filepath.Base(t.Name())+".json")
	if *update {
		writeBaseline(t, file, measure)
		return
	}
	var baseline counts
	readJSON(t, file, &baseline)
	least := measure()
	if got, want := slices.Sorted(maps.Keys(least)), slices.Sorted(maps.Keys(baseline)); !slices.Equal(got, want) {
		t.Fatalf("expected the counters %q of %s, got %q", want, file, got)
	}
	for run := 1; run < attempts && len(least.risen(baseline)) > 0; run++ {
		t.Logf("measuring again after %v", least)
		for name, n := range measure() {
			least[name] = min(least[name], n)
		}
	}
	t.Log(least)
	for _, name := range least.risen(baseline) {
		t.Errorf("%s: expected less than 5%% above %d, got %d. If that is intended, run make cost-baseline.", name, baseline[name], least[name])
	}
}

// writeBaseline stores the median of each counter. It fails if most runs are not close to that.
func writeBaseline(t *testing.T, file string, measure func() counts) {
	t.Helper()
	runs := map[string][]int{}
	for range attempts {
		for name, n := range measure() {
			runs[name] = append(runs[name], n)
		}
	}
	baseline := counts{}
	for name, values := range runs {
		t.Log(name, values)
		slices.Sort(values)
		baseline[name] = values[attempts/2]
		if spread := values[attempts-2] - values[1]; float64(spread) > maxSpread*float64(baseline[name]) {
			t.Errorf("%s: expected runs within 2%% of each other, got %v", name, values)
		}
	}
	if t.Failed() {
		return
	}
	text, err := json.MarshalIndent(baseline, "", "  ")
	if err == nil {
		err = os.WriteFile(file, append(text, '\n'), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestRiseOfFivePercentCounts(t *testing.T) {
	baseline := counts{"equal": 100, "below": 100, "at": 100, "fell": 100, "still none": 0, "first": 0}
	now := counts{"equal": 100, "below": 104, "at": 105, "fell": 50, "still none": 0, "first": 1}
	if got, want := now.risen(baseline), []string{"at", "first"}; !slices.Equal(got, want) {
		t.Errorf("expected %q to have risen, got %q", want, got)
	}
}

func TestCost(t *testing.T) {
	harness.SystemTier(t)
	t.Run("version", func(t *testing.T) {
		c := newController(t, "")
		compare(t, func() counts { return c.count("version") })
	})
	t.Run("host", testHost)
	t.Run("fleet", testFleet)
}

// testHost counts runs on a converged systemd host.
func testHost(t *testing.T) {
	lab := harness.NewLab(t, "systemd", "1")
	c := newController(t, lab.Dir)
	if err := os.CopyFS(filepath.Join(c.dir, "roles"), os.DirFS("testdata/roles")); err != nil {
		t.Fatal(err)
	}
	c.write("inventory.ini", strings.ReplaceAll(readText(t, lab.Inventory()), lab.Dir, "/mnt/lab"))
	for _, w := range []struct{ name, playbook string }{{"roles", "testdata/roles.yml"}, {"python", "../../bench/community.yml"}} {
		t.Run(w.name, func(t *testing.T) {
			c := c.in(t)
			args := []string{"playbook", "-i", "inventory.ini", c.playbook(w.playbook)}
			for range 3 { // to converge, to store the requests for read-ahead, and to start the Python servers
				c.volant(args...)
			}
			compare(t, func() counts {
				stop := traceHost(t, lab)
				n := c.count(args...)
				maps.Copy(n, stop())
				if w.name == "python" {
					delete(n, "host: files opened") // most are imports, which depend on the release of Python
				}
				n["round trips"] = c.roundTrips(args...)
				return n
			})
		})
	}
}

// testFleet counts check runs on simulated hosts.
func testFleet(t *testing.T) {
	for _, form := range []string{"same", "different"} {
		t.Run(form, func(t *testing.T) {
			c := newController(t, "")
			playbook := c.playbook("../../bench/fleet/" + form + ".yml")
			c.write(form+".conf.j2", readText(t, "../../bench/fleet/"+form+".conf.j2"))
			c.write("vars.ini", "[all:vars]\nfleet_dir=/mnt/work/files\nansible_python_interpreter=/usr/bin/python3\n[empty]\n")
			c.write("files/empty", "")
			c.volant("playbook", "-i", "s00000,", "-i", "vars.ini", "-c", "local", playbook)
			c.simulate(200)
			args := []string{"playbook", "-i", "inventory.ini", "-i", "vars.ini", "--check", playbook}
			// With all hosts, answers that were read ahead expire on a busy machine and take round trips of their own.
			t.Run(form+"-ten-hosts", func(t *testing.T) {
				c, args := c.in(t), append(slices.Clone(args), "--limit", "all[0:9]")
				c.volant(args...) // stores the requests for read-ahead
				compare(t, func() counts { return counts{"round trips": c.roundTrips(args...)} })
			})
			c.volant(args...)
			compare(t, func() counts { return c.count(args...) })
		})
	}
}

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func readJSON(t *testing.T, path string, into any) {
	t.Helper()
	if err := json.Unmarshal([]byte(readText(t, path)), into); err != nil {
		t.Fatalf("reading %s: %v", path, err)
	}
}
