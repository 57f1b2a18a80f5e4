package extensions

import (
	"encoding/json"
	"math"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

type profile struct {
	Total     float64
	Breakdown map[string]float64
	Items     []profileItem
	Advice    []struct{ Topic string }
}

type profileItem struct {
	Part, Name string
	Calls      int
	Seconds    float64
}

// runProfile runs a playbook, and checks that the parts of its profile add up to the time of the command.
func runProfile(l *harness.Lab, args ...string) (p profile, out string) {
	t := l.T
	t.Helper()
	begin := time.Now()
	out, code := l.Run(time.Minute, "volant", append([]string{"playbook", "--profile=json"}, args...)...)
	wall := time.Since(begin).Seconds()
	l.Want(out, code, 0)
	out = out[strings.LastIndex(strings.TrimSpace(out), "\n")+1:]
	if err := json.Unmarshal([]byte(out), &p); err != nil {
		t.Fatalf("expected the profile in the last line: %v\n%s", err, out)
	}
	var parts, items float64
	for _, seconds := range p.Breakdown {
		parts += seconds
	}
	for _, i := range p.Items {
		items += i.Seconds
	}
	// The time that no part explains grows with the load of the machine.
	limit := func(seconds float64) float64 {
		return harness.LatencyLimit(time.Duration(seconds * float64(time.Second))).Seconds()
	}
	if math.Abs(parts-p.Total) > 1e-4 || math.Abs(items-p.Total) > 1e-4 || p.Total > wall || wall-p.Total > limit(0.3*wall) {
		t.Errorf("parts %f s, items %f s, total %f s; expected each to be the command's %f s", parts, items, p.Total, wall)
	}
	if rest := p.Breakdown["other"] + p.Breakdown["scheduling"]; rest > limit(p.Total/10) {
		t.Errorf("other and scheduling take %f s, expected at most a tenth:\n%s", rest, out)
	}
	return p, out
}

// want checks that an item has at least the given time, and the given calls unless those are 0.
// Since the parts add up, no other item has that time too.
func (p profile) want(t *testing.T, items ...profileItem) {
	t.Helper()
	for _, want := range items {
		var got profileItem
		for _, i := range p.Items {
			if i.Part == want.Part && i.Name == want.Name {
				got.Calls, got.Seconds = got.Calls+i.Calls, got.Seconds+i.Seconds
			}
		}
		if got.Seconds <= want.Seconds || want.Calls > 0 && got.Calls != want.Calls {
			t.Errorf("%s %q: %d calls in %f s, expected %+v\n%+v", want.Part, want.Name, got.Calls, got.Seconds, want, p.Items)
		}
	}
}

func profileSite(t *testing.T) string {
	testneed.Programs(t, "/usr/bin/python3", "timeout", "flock")
	site, err := filepath.Abs("testdata/profile/site.yml")
	if err != nil {
		t.Fatal(err)
	}
	return site
}

// The programs of Python modules and shells are sampled, so these tests expect only half of their time.

func TestProfileFindsEachSleep(t *testing.T) {
	t.Parallel()
	p, out := runProfile(harness.ProjectWith(t, nil), "-i", "h,", "-c", "local", profileSite(t))
	p.want(t,
		profileItem{"programs", "sleep", 1, 0.15},
		profileItem{"programs", "timeout", 1, 0.1},
		profileItem{"programs", "(no_log)", 1, 0.05},
		profileItem{"python_modules", "child", 1, 0.05},
		profileItem{"host_python_start", "interpreter", 1, 0},
		profileItem{"lookups", "pipe", 1, 0.2},
		profileItem{"python_filters", "slow", 2, 0.2},
		profileItem{"filters", "upper", 1, 0},
		profileItem{"python_start", "loading plugins", 0, 0},
	)
	if strings.Contains(out, "flock") {
		t.Errorf("expected no_log to hide the program:\n%s", out)
	}
	if len(p.Advice) != 3 {
		t.Errorf("expected three pieces of advice, got %v", p.Advice)
	}
}

func TestProfileOfRemoteHosts(t *testing.T) {
	harness.ReleaseTier(t)
	l, site := harness.BecomeLab(t, "2"), profileSite(t)
	l.File("ansible.cfg", "[defaults]\ncallbacks_enabled = late\ncallback_plugins = "+filepath.Join(filepath.Dir(site), "extra")+"\n")
	p, _ := runProfile(l, "-i", l.Inventory(), site, "--tags", "all,more")
	p.want(t,
		profileItem{"install", "", 2, 0},
		profileItem{"network", "", 0, 0},
		profileItem{"programs", "sleep", 0, 0.15},
		profileItem{"programs", "timeout", 4, 0.25},
		profileItem{"python_filters", "slow", 4, 0.2},
		profileItem{"python_actions", "nap", 2, 0.1},
		profileItem{"python_callbacks", "late", 0, 0.1},
		profileItem{"become", "sudo", 2, 0.3},
		profileItem{"pauses", "retry delay", 2, 1},
		profileItem{"pauses", "async poll", 0, 1},
		profileItem{"pauses", "pause", 1, 1},
		profileItem{"facts", "setup", 2, 0},
	)

	l.File("ansible.cfg", "[defaults]\n")
	for _, strategy := range []string{"linear", "free"} {
		one := l.File("one.yml", "- {hosts: all, strategy: "+strategy+", gather_facts: false, tasks: [{command: sleep 1}]}\n")
		p, _ = runProfile(l, "-i", l.Inventory(), one, "--forks", "1")
		p.want(t, profileItem{"forks", "forks", 0, 0.9}, profileItem{"programs", "sleep", 2, 1})
	}

	fresh := l.File("fresh.yml", "- {hosts: h1, gather_facts: false, tasks: [{child: }]}\n")
	l.Env = append(l.Env, "VOLANT_FAST_PATHS=off", "ANSIBLE_LIBRARY="+filepath.Join(filepath.Dir(site), "library"))
	p, _ = runProfile(l, "-i", l.Inventory(), fresh)
	p.want(t, profileItem{"programs", "timeout", 1, 0.1}, profileItem{"python_modules", "child", 1, 0.05})
	if len(p.Advice) == 0 || p.Advice[0].Topic != "fast_paths" {
		t.Errorf("expected the advice to turn fast paths on, got %v", p.Advice)
	}
}
