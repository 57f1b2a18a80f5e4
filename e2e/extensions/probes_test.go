package extensions

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// probes is the project in testdata/probes, whose plugins print what they are given.
type probes struct {
	*harness.Lab
	core string
}

func newProbes(l *harness.Lab, core string) probes {
	l.T.Helper()
	config := filepath.Join(l.Home, "ansible.cfg")
	if err := os.RemoveAll(config); err != nil {
		l.T.Fatal(err)
	}
	if err := os.CopyFS(l.Home, os.DirFS("testdata/probes")); err != nil {
		l.T.Fatal(err)
	}
	l.Env = append(l.Env, "ANSIBLE_CONFIG="+config, "PROBE_LOG="+filepath.Join(l.Home, "log"),
		"VOLANT_ANSIBLE_CORE="+core, "VOLANT_CORE_BEHAVIOR=auto", "LC_ALL=C.UTF-8")
	if isOldCore(core) {
		l.Env = append(l.Env, "VOLANT_CORE_BEHAVIOR=2.16")
	}
	return probes{l, core}
}

func isOldCore(core string) bool { return filepath.Base(core) == "core-2.16" }

// documented are the attributes that differ, with the text by which the manual says so.
var documented = []struct {
	attribute   string // with the kind of plugin, as in attributes.txt
	place       string // the beginning of the places in which it differs
	onlyOldCore bool
	manual      string
}{
	{"callback task.connection", "item ", false, "Before 2.21, `task.connection` is the keyword"},
	{"callback stats.ok", "", true, "counts it as `ok`"},
	{"callback stats.summarize", "", true, "counts it as `ok`"},
	{"callback task.listen", "", true, "`task.listen`, `task.module_defaults` and"},
	{"callback task.module_defaults", "", true, "`task.listen`, `task.module_defaults` and"},
	{"callback task.resolved_action", "ok site.yml:18", true, "`resolved_action` of an include"},
	{"callback task.resolved_action", "task site.yml:18", true, "`resolved_action` of an include"},
	{"action task.module_defaults", "", true, "`_task.module_defaults` is not"},
	{"action task_vars[environment]", "", true, "`task_vars` are rendered"},
	{"action task_vars[of_role]", "", true, "`task_vars` are rendered"},
	{"lookup task_vars[environment]", "", true, "`task_vars` are rendered"},
	{"lookup task_vars[of_role]", "", true, "`task_vars` are rendered"},
}

// undocumented returns the places in which the manual allows no difference in an attribute.
func undocumented(t *testing.T, core, attribute string, places []string) []string {
	t.Helper()
	for _, d := range documented {
		if d.attribute != attribute || (d.onlyOldCore && !isOldCore(core)) {
			continue
		}
		manual, err := os.ReadFile("../../docs/develop/plugin-api.md")
		if err != nil || !strings.Contains(string(manual), d.manual) {
			t.Errorf("want %q in plugin-api.md; error: %v", d.manual, err)
		}
		places = slices.DeleteFunc(slices.Clone(places), func(place string) bool { return strings.HasPrefix(place, d.place) })
	}
	return places
}

// engines returns the commands that run a playbook with ansible-core and with Volant.
func (p probes) engines() [2][]string {
	return [2][]string{{filepath.Join(p.core, "bin", "ansible-playbook")}, {"volant", "playbook"}}
}

// readings are the values that a probe printed, by place and attribute.
type readings map[string]map[string]json.RawMessage

// readings runs site.yml with an engine, and returns what the probes printed, by their kind.
func (p probes) readings(engine []string, args ...string) map[string]readings {
	p.T.Helper()
	log := p.File("log", "")
	args = slices.Concat(engine[1:], args, []string{
		"-i", "hosts.yml", "-i", p.Inventory(), "-i", p.File("lab.ini", "[targets]\nh1\n"), "-i", "probe.yml", "site.yml",
		"-e", "of_extra=extra", "--skip-tags", "unwanted", "--limit", "targets", "--forks", "3",
	})
	out, code := p.RunEnv(append(slices.Clone(p.Env), "ANSIBLE_CALLBACKS_ENABLED=test.probes.probe"), 2*time.Minute, engine[0], args...)
	p.Want(out, code, 0, "PLAY RECAP")
	if strings.Contains(out, "WARNING") {
		p.T.Errorf("%s: want no warning, got:\n%s", engine[0], out)
	}
	text, err := os.ReadFile(log)
	if err != nil {
		p.T.Fatal(err)
	}
	found := map[string]readings{}
	for line := range strings.Lines(strings.ReplaceAll(string(text), p.Home, "HOME")) {
		var record struct {
			Kind, Place string
			Values      map[string]json.RawMessage
		}
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			p.T.Fatal(err, line)
		}
		if found[record.Kind] == nil {
			found[record.Kind] = readings{}
		}
		found[record.Kind][record.Place] = record.Values
	}
	return found
}

// listedAttributes returns the attributes in attributes.txt by the kind of plugin.
func listedAttributes(t *testing.T) map[string][]string {
	t.Helper()
	text, err := os.ReadFile("testdata/probes/attributes.txt")
	if err != nil {
		t.Fatal(err)
	}
	listed := map[string][]string{}
	for line := range strings.Lines(string(text)) {
		if kind, attribute, ok := strings.Cut(strings.TrimSpace(line), " "); ok && kind != "#" {
			listed[kind] = append(listed[kind], attribute)
		}
	}
	return listed
}

// compareProbes requires that each attribute has the same value under both engines, in each place.
func compareProbes(t *testing.T, core string, args ...string) {
	t.Helper()
	p := newProbes(harness.BecomeLab(t, "1"), core)
	want, got := p.readings(p.engines()[0], args...), p.readings(p.engines()[1], args...)
	if isOldCore(core) { // It has no event for the inclusion of a role.
		delete(got["callback"], "include site.yml:18")
	}
	for kind, attributes := range listedAttributes(t) {
		t.Run(kind, func(t *testing.T) {
			places := slices.Sorted(maps.Keys(want[kind]))
			if diff := cmp.Diff(places, slices.Sorted(maps.Keys(got[kind]))); diff != "" {
				t.Fatalf("the probe ran in other places (-ansible-core +volant):\n%s", diff)
			}
			for _, attribute := range attributes {
				printed := slices.ContainsFunc(places, func(place string) bool { return want[kind][place][attribute] != nil })
				if !printed && !isOldCore(core) {
					t.Errorf("no probe printed %s", attribute)
				}
				compareAttribute(t, attribute, undocumented(t, core, kind+" "+attribute, places), want[kind], got[kind])
			}
		})
	}
}

func compareAttribute(t *testing.T, attribute string, places []string, want, got readings) {
	t.Helper()
	var differences []string
	for _, place := range places {
		ours, theirs := got[place][attribute], want[place][attribute]
		if !bytes.Equal(ours, theirs) {
			differences = append(differences, fmt.Sprintf("%s: ansible-core %s, Volant %s", place, theirs, ours))
		}
	}
	if len(differences) > 0 {
		t.Errorf("%s differs in %d places:\n%s", attribute, len(differences), strings.Join(differences, "\n"))
	}
}

// TestProbes compares what plugins of each kind read on the engine's objects with ansible-core.
func TestProbes(t *testing.T) {
	compareProbes(t, harness.Reference(t))
}

// TestProbesWithOptions does the same with options that the tasks inherit from the command line.
func TestProbesWithOptions(t *testing.T) {
	testneed.SystemTier(t)
	compareProbes(t, harness.Reference(t), "--check", "--diff", "--become", "--user", "operator", "--tags", "of_play", "-v")
}

func TestProbesOldest(t *testing.T) { compareProbes(t, testneed.OldCore(t)) }

func TestProbesNewest(t *testing.T) { compareProbes(t, testneed.NewestCore(t)) }
