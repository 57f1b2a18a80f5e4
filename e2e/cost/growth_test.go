package cost

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"volant/e2e/harness"
)

// TestCostPerHostDoesNotGrow runs the forms of bench/growth on three fleets. A further host must
// cost the same between the larger two as between the smaller two, which leaves out the start.
func TestCostPerHostDoesNotGrow(t *testing.T) {
	harness.SystemTier(t)
	const (
		allowedGrowth  = 1.2
		allowedPerPeer = 4
		rounds         = 2
	)
	sizes := []int{20, 40, 120}
	c := newController(t, "")
	if err := os.CopyFS(filepath.Join(c.dir, "growth"), os.DirFS("../../bench/growth")); err != nil {
		t.Fatal(err)
	}
	c.simulate(sizes[2])
	var hosts []string
	for line := range strings.Lines(readText(t, filepath.Join(c.dir, "inventory.ini"))) {
		if strings.HasPrefix(line, "s0") {
			hosts = append(hosts, line)
		}
	}
	forms, _ := filepath.Glob("../../bench/growth/*.yml")
	if len(forms) == 0 || len(hosts) != sizes[2] {
		t.Fatalf("expected forms and %d hosts, got %q and %d", sizes[2], forms, len(hosts))
	}

	type workload struct{ command, form string }
	workloads := []workload{{"plan", "peers"}, {"plan", "table"}}
	for _, path := range forms {
		workloads = append(workloads, workload{"playbook", strings.TrimSuffix(filepath.Base(path), ".yml")})
	}

	for _, w := range workloads {
		form := w.form
		t.Run(w.command+" "+form, func(t *testing.T) {
			c := c.in(t)
			c.run("growth/prepare.sh", "/mnt/bin/volant", form, strconv.Itoa(rounds), "inventory.ini", form)
			count := func(size int) (n counts) {
				c.write("some.ini", strings.Join(hosts[:size], "")+"[all:vars]\nansible_python_interpreter=/usr/bin/python3\n")
				c.run("VOLANT_DEBUG_COUNTS=counts.json", "VOLANT_READ_AHEAD=false", "/mnt/bin/volant", w.command,
					"-i", "some.ini", "--vault-password-file", form+"/password", form+"/site.yml")
				readJSON(t, filepath.Join(c.dir, "counts.json"), &n)
				return n
			}
			count(1) // fills the caches
			small, medium, large := count(sizes[0]), count(sizes[1]), count(sizes[2])
			before := float64(medium["allocations"]-small["allocations"]) / float64(sizes[1]-sizes[0])
			after := float64(large["allocations"]-medium["allocations"]) / float64(sizes[2]-sizes[1])
			t.Logf("%.0f allocations per host, and then %.0f", before, after)

			if form == "others" { // its output has a line for each pair of hosts
				perPeer := (after - before) / float64(rounds*(sizes[2]-sizes[0]))
				if perPeer > allowedPerPeer {
					t.Errorf("expected at most %d allocations per peer, got %.1f", allowedPerPeer, perPeer)
				}
				return
			}
			// Here each host renders a variable of each other, which must be detected.
			wantGrowth := form == "labels"
			if grows := after > before*allowedGrowth; grows != wantGrowth {
				t.Errorf("expected growth of the allocations per host to be %v, got %.0f and then %.0f", wantGrowth, before, after)
			}
		})
	}
}
