package property

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/e2e/harness"
)

var (
	packageSeeds   = flag.Uint64("property.package-runs", 2, "number of seeds with packages")
	packageProfile = flag.String("property.profile", "default", "profile of the hosts with packages")
)

// packageHosts are two equal hosts. h1 gets plans, and h2 gets volant playbook.
type packageHosts struct {
	*harness.Lab
	repository *harness.Repository
	isDNF      bool
}

// TestApplyInstallsOnlyPlannedVersions plans generated package tasks, publishes newer versions and
// applies the plan. The package database is the truth.
func TestApplyInstallsOnlyPlannedVersions(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	h := &packageHosts{Lab: harness.ProfileLab(t, *packageProfile, 2), isDNF: harness.HasDNF(*packageProfile)}
	if h.isDNF {
		h.repository = h.DNFRepository("h1", "h2")
		h.onBoth("echo metadata_expire=0 >>/etc/yum.repos.d/test.repo")
	} else {
		h.repository = h.AptRepository("h1", "h2")
		h.onBoth("rm -f /etc/apt/sources.list /var/lib/apt/lists/*_*")
	}
	for seed := *firstSeed; seed < *firstSeed+*packageSeeds; seed++ {
		t.Logf("seed %d", seed)
		h.try(seed)
	}
}

func (h *packageHosts) pick(apt, dnf string) string {
	if h.isDNF {
		return dnf
	}
	return apt
}

func (h *packageHosts) onBoth(command string) {
	h.MustExec("h1", command)
	h.MustExec("h2", command)
}

func (h *packageHosts) volant(args ...string) string {
	h.T.Helper()
	out, code := h.Run(3*time.Minute, "volant", args...)
	h.Want(out, code, 0)
	return out
}

// versions returns the version of each installed package.
func (h *packageHosts) versions(host string) map[string]string {
	versions := map[string]string{}
	for line := range strings.Lines(h.MustExec(host, h.pick(`dpkg-query -W -f '${db:Status-Status} ${Package} ${Version}\n'`, `rpm -qa --qf 'installed %{NAME} %{EVR}\n'`))) {
		if words := strings.Fields(line); len(words) == 3 && words[0] == "installed" {
			versions[words[1]] = words[2]
		}
	}
	return versions
}

func (h *packageHosts) manual(host string) string {
	return h.MustExec(host, h.pick("apt-mark showmanual", "dnf -q --disablerepo='*' repoquery --userinstalled --qf '%{name}'"))
}

// publish adds a version of some of the packages. Each may need those before it.
func (h *packageHosts) publish(r *rand.Rand, names []string, version string, percent int) {
	var packages []harness.Package
	for i, name := range names {
		requires := slices.DeleteFunc(slices.Clone(names[:i]), func(string) bool { return r.IntN(3) > 0 })
		if r.IntN(100) < percent {
			packages = append(packages, harness.Package{Name: name, Version: version, Requires: requires})
		}
	}
	h.repository.Publish(packages...)
}

func (h *packageHosts) newPlay(r *rand.Rand, names []string) string {
	name, module := func() string { return names[r.IntN(len(names))] }, h.pick("apt", "dnf")
	tasks := []string{module + ": {update_cache: true}"}
	for range 1 + r.IntN(3) {
		choices := []string{
			fmt.Sprintf("%s: {name: [%s, %s]}", module, name(), name()),
			fmt.Sprintf("{package: {name: '{{ item }}', state: latest}, loop: [%s, %s]}", name(), name()),
			module + ": {name: '*', state: latest}",
			h.pick("apt: {upgrade: dist}", "dnf: {name: '*', state: latest, update_only: true}"),
		}
		tasks = append(tasks, choices[r.IntN(len(choices))])
	}
	return "[{hosts: all, become: true, gather_facts: false, tasks: [" + strings.Join(tasks, ", ") + "]}]"
}

func (h *packageHosts) try(seed uint64) {
	t, r := h.T, rand.New(rand.NewPCG(seed, 1)) //nolint:gosec // repeatable
	var names []string
	for i := range 4 {
		names = append(names, fmt.Sprintf("seed%d%c", seed, 'a'+i))
	}
	h.publish(r, names, "1", 100)
	h.onBoth(h.pick("apt-get update && apt-get install -y ", "dnf install -y ") + names[1+r.IntN(3)])
	h.publish(r, names, "2", 70)
	play := h.newPlay(r, names)
	h.File("site.yml", play)
	h.volant("playbook", "-i", h.Inventory(), "site.yml", "--limit", "h2")

	before := h.versions("h1")
	output := h.volant("plan", "-i", h.Inventory(), "site.yml", "--limit", "h1", "--out", "site.plan", "--format", "json")
	var document struct{ Resources []plan.Resource }
	check(t, json.NewDecoder(strings.NewReader(output[strings.Index(output, "{\n"):])).Decode(&document))
	h.publish(r, names, "3", 100)
	h.volant("apply", "site.plan")

	after := h.versions("h1")
	for name, version := range after {
		planned := func(p plan.Resource) bool {
			return p.Name == name && p.OldVersion == before[name] && p.NewVersion == version
		}
		if version != before[name] && !slices.ContainsFunc(document.Resources, planned) {
			t.Fatalf("expected the plan to show %s %s -> %s for\n%s\ngot %+v", name, before[name], version, play, document.Resources)
		}
	}
	if !maps.Equal(after, h.versions("h2")) || h.manual("h1") != h.manual("h2") {
		t.Fatalf("expected the versions and marks of volant playbook for\n%s\nwant %v, manual: %s\ngot %v, manual: %s", play, h.versions("h2"), h.manual("h2"), after, h.manual("h1"))
	}
	h.onBoth(h.pick("apt-get purge -y ", "dnf --disablerepo='*' remove -y ") + strings.Join(names, " "))
}
