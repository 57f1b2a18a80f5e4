package waves

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/server/model"
	"volant/internal/transaction"
)

func percent(p float64) model.WaveSize { return model.WaveSize{Amount: model.Amount{Percent: p}} }
func count(n int) model.WaveSize       { return model.WaveSize{Amount: model.Amount{Hosts: n}} }

// describe returns a line for each stage, or for the error.
func describe(stages []model.Stage, err error) (lines []string) {
	for _, s := range stages {
		lines = append(lines, strings.TrimSpace(s.Name+": "+strings.Join(s.Hosts, " ")+" "+s.Message))
	}
	if err != nil {
		lines = append(lines, err.Error())
	}
	return lines
}

func TestSplitReturnsExpectedWaves(t *testing.T) {
	canary, approve, all := model.WaveSize{Canary: true}, model.WaveSize{Approve: "leads"}, percent(100)
	changed := map[string][]string{"a1": {"x"}, "a2": {"x", "y"}, "a10": {"x"}, "b1": {"x"}, "b2": {"z"}, "b3": {"x"}, "c1": {"x"}, "n1": {"x"}}
	domain := map[string]string{"a1": "a", "a2": "a", "a10": "a", "b1": "b", "b2": "b", "b3": "b", "c1": "zone_c"}
	for _, tt := range []struct {
		name string
		r    model.Rollout
		want string
	}{
		{"one wave", model.Rollout{Waves: []model.WaveSize{all}}, "All hosts: a1 a2 a10 b1 b2 b3 c1 n1"},
		{
			"cumulative sizes",
			model.Rollout{Waves: []model.WaveSize{percent(1), count(3), percent(50), all}},
			"1%: a1|First 3 hosts: a2 a10|50%: b1|Remaining hosts: b2 b3 c1 n1",
		},
		{
			"no empty waves or repeated approvals",
			model.Rollout{Waves: []model.WaveSize{canary, approve, percent(10), approve, count(99), approve, all}},
			"Canary: a2 b2|Approval by leads:|First 99 hosts: a1 a10 b1 b3 c1 n1",
		},
		{
			"bounded canaries",
			model.Rollout{Waves: []model.WaveSize{canary, all}, MaxCanaries: 1},
			"Canary: a2 The canaries do not cover 1 of 3 changed tasks, because max_canaries is 1.|Remaining hosts: a1 a10 b1 b2 b3 c1 n1",
		},
		{
			"one domain at a time",
			model.Rollout{Waves: []model.WaveSize{canary, percent(40), all}, By: "zone"},
			"Canary, zone a: a2|Canary, zone b: b2|Zone a, 40%: a1|Zone a: a10|Zone b: b1 b3|Zone_c: c1|No zone: n1",
		},
		{
			"two of each domain",
			model.Rollout{Waves: []model.WaveSize{count(1), all}, By: "zone", MaxPerDomain: 2},
			"First host: a1|Remaining hosts, part 1 of 2: a2 a10 b1 b2 c1 n1|Remaining hosts, part 2 of 2: b3",
		},
		{"incomplete", model.Rollout{Waves: []model.WaveSize{count(1)}}, "The waves do not reach all hosts. They must end with 100%."},
	} {
		got := describe(Split(tt.r, Fleet{Changed: changed, Domain: domain}))
		if diff := cmp.Diff(strings.Split(tt.want, "|"), got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
	r := model.Rollout{Waves: []model.WaveSize{approve, canary, all}, By: "zone"}
	if stages, err := Split(r, Fleet{}); stages != nil || err != nil {
		t.Errorf("without changes: got %v, %v, want no stages", stages, err)
	}
	if _, err := Split(r, Fleet{Changed: changed}); err == nil {
		t.Error("without domains: got no error, want one")
	}
}

func TestSplitProperties(t *testing.T) {
	for seed := range uint64(300) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		changed, domain := map[string][]string{}, map[string]string{"other": "0"}
		for i := range 1 + rnd.IntN(60) {
			h := fmt.Sprint("h", i)
			for range 1 + rnd.IntN(3) {
				changed[h] = append(changed[h], fmt.Sprint(rnd.IntN(8)))
			}
			if rnd.IntN(10) > 0 {
				domain[h] = fmt.Sprint(rnd.IntN(4))
			}
		}
		share := 1 + rnd.IntN(99)
		r := model.Rollout{MaxCanaries: 1 + rnd.IntN(8), Waves: []model.WaveSize{{Canary: true}, {Approve: "a"}, percent(float64(share)), {Approve: "b"}, percent(100)}}
		if rnd.IntN(3) > 0 {
			r.By, r.MaxPerDomain = "zone", rnd.IntN(4)
		}
		stages, err := Split(r, Fleet{Changed: changed, Domain: domain})
		again, _ := Split(r, Fleet{Changed: changed, Domain: domain})
		expect := func(ok bool, what string) {
			if !ok {
				t.Fatalf("seed %d: want %s, got %+v, %v", seed, what, stages, err)
			}
		}
		expect(err == nil && cmp.Equal(stages, again), "the same stages twice")
		expect(stages[len(stages)-1].Kind == model.StageWave, "a wave at the end")
		var done, first []string
		for _, s := range stages {
			if s.Team == "b" {
				expect(len(done) == max(len(first), share*len(changed)/100), "the share before the second approval")
			}
			expect((len(s.Hosts) > 0) == (s.Kind == model.StageWave), "hosts in waves only")
			done = append(done, s.Hosts...)
			if strings.HasPrefix(s.Name, "Canary") {
				first = append(first, s.Hosts...)
			}
			per := map[string]int{}
			for _, h := range s.Hosts {
				per[domain[h]]++
				expect(r.By == "" || r.MaxPerDomain == 0 && len(per) == 1 || per[domain[h]] <= r.MaxPerDomain, "waves within the limits of domains")
			}
		}
		slices.Sort(done)
		expect(slices.Equal(done, slices.Sorted(maps.Keys(changed))), "each changing host once")
		tasksOf := func(hosts []string) (tasks []string) {
			for _, h := range hosts {
				tasks = append(tasks, changed[h]...)
			}
			slices.Sort(tasks)
			return slices.Compact(tasks)
		}
		covered := slices.Equal(tasksOf(first), tasksOf(done))
		expect(covered == (stages[0].Message == ""), "a message exactly if a task is not covered")
		expect(covered && len(first) <= r.MaxCanaries || len(first) == r.MaxCanaries, "canaries that cover every task or reach their limit")
	}
}

func TestSplitLargeFleet(t *testing.T) {
	changed, domain := map[string][]string{}, map[string]string{}
	for i := range 100_000 {
		h := fmt.Sprint("h", i)
		changed[h], domain[h] = []string{"all", fmt.Sprint(i % 500)}, fmt.Sprint(i%10)
	}
	r := model.Rollout{Waves: []model.WaveSize{{Canary: true}, percent(100)}, MaxCanaries: 100, By: "zone", MaxPerDomain: 100}
	if stages, err := Split(r, Fleet{Changed: changed, Domain: domain}); len(stages) != 101 {
		t.Errorf("got %d stages, %v, want 101", len(stages), err)
	}
	r.MaxPerDomain = 1
	if _, err := Split(r, Fleet{Changed: changed, Domain: domain}); err == nil {
		t.Errorf("got no error, want one for more than %d stages", MaxStages)
	}
}

func TestInvalidDomainsAreRefused(t *testing.T) {
	listed := map[string][]string{"one": {"a"}, "two": {"a", "b"}, "odd": {"a\x1b[2J"}}
	for hosts, want := range map[string]string{"one none": "map[one:a]", "none": "none of its hosts", "one two": "several failure domains", "odd": "printable"} {
		if got := fmt.Sprint(domains("zone", listed, strings.Fields(hosts))); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", hosts, got, want)
		}
	}
}

func TestCanariesCoverPackageVersions(t *testing.T) {
	changed := map[string][]string{"a": {"1"}, "b": {"1"}, "c": {"1"}, "d": {"1"}}
	packages := map[string][]transaction.Change{
		"a": {{Name: "lib", Old: "1", New: "2"}},
		"b": {{Name: "lib", Old: "0", New: "2"}, {Name: "shop", Old: "1.5", New: "1.6"}},
		"c": {{Name: "shop", Old: "1.4", New: "1.6"}},
		"d": {{Name: "shop", Old: "1.5", New: "1.7"}},
	}
	for limit, want := range map[int]string{
		1: "[b]The canaries do not cover 1 package change (shop 1.7), because max_canaries is 1.",
		5: "[b d]",
	} {
		r := model.Rollout{Waves: []model.WaveSize{{Canary: true}, percent(100)}, MaxCanaries: limit}
		stages, err := Split(r, Fleet{Changed: changed, Packages: packages})
		if err != nil || fmt.Sprint(stages[0].Hosts, stages[0].Message) != want {
			t.Errorf("expected %s, got %+v, %v", want, stages, err)
		}
	}
}

func TestLeadingHostsComeFirst(t *testing.T) {
	changed := map[string][]string{"a1": {"x", "y"}, "a2": {"x"}, "b1": {"x"}, "b2": {"once"}}
	domain := map[string]string{"a1": "a", "a2": "a", "b1": "b", "b2": "b"}
	f := Fleet{Changed: changed, Domain: domain, Leaders: []string{"held", "b2"}}
	for _, r := range []model.Rollout{
		{Waves: []model.WaveSize{count(1), percent(100)}},
		{Waves: []model.WaveSize{{Canary: true}, percent(100)}, MaxCanaries: 1},
		{Waves: []model.WaveSize{{Canary: true}, percent(100)}, By: "zone"},
		{Waves: []model.WaveSize{percent(100)}, By: "zone"},
		{Waves: []model.WaveSize{percent(100)}, By: "zone", MaxPerDomain: 1},
	} {
		stages, err := Split(r, f)
		if err != nil || !slices.Contains(stages[0].Hosts, "b2") || !First(r, f)["b2"] {
			t.Errorf("%+v: got %+v, %v; want b2 in the first wave", r, stages, err)
		}
	}
}

// shop has a balancer, two application hosts and a database. Each role has a task of its own.
func shop() Fleet {
	return Fleet{
		Changed: map[string][]string{
			"balancer": {"patch", "haproxy", "reboot"}, "db": {"patch", "postgres", "reboot"},
			"web1": {"patch", "reboot"}, "web2": {"patch", "reboot"},
		},
		Members: map[string][]string{"app": {"web1", "web2"}, "lb": {"balancer"}, "data": {"db"}, "converged": nil},
		Sole:    []string{"balancer", "db"},
	}
}

func TestWavesOfGroups(t *testing.T) {
	canary, all := model.WaveSize{Canary: true}, percent(100)
	canaryOf := func(pattern string) model.WaveSize { return model.WaveSize{Canary: true, Pattern: pattern} }
	hosts := func(pattern string) model.WaveSize { return model.WaveSize{Pattern: pattern} }
	for _, tt := range []struct {
		name  string
		waves []model.WaveSize
		edit  func(*model.Rollout, *Fleet)
		want  string
	}{
		{
			"the default spares single hosts",
			[]model.WaveSize{canary, all},
			nil,
			"Canary: web1 The canaries do not cover changes that only the single host of a group gets: balancer, db.|Remaining hosts: balancer db web2",
		},
		{
			"a single host tests what only another single host shares",
			[]model.WaveSize{canary, all},
			func(_ *model.Rollout, f *Fleet) { f.Changed["db"] = f.Changed["balancer"] },
			"Canary: balancer web1|Remaining hosts: db web2",
		},
		{
			"only a single host changes",
			[]model.WaveSize{canary, all},
			func(_ *model.Rollout, f *Fleet) { f.Changed = map[string][]string{"db": {"postgres"}} },
			"Canary: db",
		},
		{
			"in the order given",
			[]model.WaveSize{hosts("converged"), canaryOf("converged"), hosts("data"), canaryOf("app"), hosts("app"), all},
			nil,
			"Hosts of data: db|Canary of app: web1|Hosts of app: web2|Remaining hosts: balancer",
		},
		{
			"numbers count earlier waves and follow the patterns",
			[]model.WaveSize{hosts("data"), percent(50), hosts("app"), hosts("lb"), all},
			nil,
			"Hosts of data: db|50%: web1|Hosts of app: web2|Hosts of lb: balancer",
		},
		{
			"failure domains divide a pattern",
			[]model.WaveSize{hosts("app"), all},
			func(r *model.Rollout, f *Fleet) {
				r.By, f.Domain = "zone", map[string]string{"web1": "b", "web2": "a"}
			},
			"Hosts of app, zone a: web2|Hosts of app, zone b: web1|No zone: balancer db",
		},
		{
			"run_once before the changes of a wave",
			[]model.WaveSize{canaryOf("app"), all},
			func(_ *model.Rollout, f *Fleet) {
				f.Leaders, f.LeadersBefore = []string{"db"}, map[string]int{"db": 1, "web1": 1, "web2": 1}
			},
			"Canary of app: db web1 The wave includes db for a run_once task that precedes its changes.|Remaining hosts: balancer web2",
		},
		{
			"run_once after the changes of a wave",
			[]model.WaveSize{hosts("data"), canaryOf("app"), all},
			func(_ *model.Rollout, f *Fleet) {
				f.Leaders, f.LeadersBefore = []string{"web2"}, map[string]int{"web1": 1, "web2": 1}
			},
			"Hosts of data: db|Canary of app: web2|Remaining hosts: balancer web1",
		},
		{
			"a pattern without hosts",
			[]model.WaveSize{count(9), hosts("ap"), all},
			nil,
			`The pattern "ap" of a wave matches no host of the inventory. Nothing was changed.`,
		},
	} {
		r, f := model.Rollout{Waves: tt.waves}, shop()
		if tt.edit != nil {
			tt.edit(&r, &f)
		}
		if diff := cmp.Diff(strings.Split(tt.want, "|"), describe(Split(r, f))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestSingleHostsNeitherReplaceCanariesNorConflictWithThem(t *testing.T) {
	r := model.Rollout{Waves: []model.WaveSize{{Canary: true}, percent(100)}}
	if stages, err := Split(r, shop()); err != nil || !slices.Equal(stages[0].Substitutes, []string{"web2"}) {
		t.Errorf("expected web2 as the substitute, got %+v, %v", stages, err)
	}
	if diff := cmp.Diff(map[string]bool{"web1": true, "web2": false}, First(r, shop())); diff != "" {
		t.Errorf("the hosts whose versions are compared (-want +got):\n%s", diff)
	}
}
