package property

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/report/record"
	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
	"volant/wire"
)

var hostCount = flag.Uint64("property.hosts", uint64(len(events))+1, "number of seeds of TestUndoKeepsTheInvariants")

// TestUndoKeepsTheInvariants applies random roles to a host. Then services write data, people edit files and later
// runs deploy again, and the first run is undone. If the host is left alone, it is overridden.
func TestUndoKeepsTheInvariants(t *testing.T) {
	testneed.SystemTier(t)
	testneed.Programs(t, "apt-get", "dpkg-scanpackages", "useradd")
	box := newSandbox(t)
	shell(t, "rm -rf /run/systemd") // the services are init scripts
	box.Start(t, baseSystem)
	for seed := *firstSeed; seed < *firstSeed+*hostCount; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			box.Fresh(t)
			h := newHistory(t, seed)
			h.undo()
			h.stopsOnlyForCauses()
			if h.result.Refused() {
				h.leavesAlone()
				h.undo("--override")
			}
			h.keepsData()
			h.leavesNoThirdState()
			h.keepsNeeds()
			h.keepsAccess()
			h.limitsDisruption()
			h.reportsTheTruth()
		})
	}
}

// history is one run, what happened afterward, and its undo.
type history struct {
	*harness.Lab
	roles  []string
	events []event
	id     string
	// The states before the run, after it, before the undo and after it.
	before, applied, changed, undone map[string]string
	preview, result                  record.Undone
	options                          []string // of the undo
	code                             int
	starts                           []string // of services, by the undo
}

func newHistory(t *testing.T, seed uint64) *history {
	random := rand.New(rand.NewPCG(seed, 1)) //nolint:gosec // repeatable
	h := &history{Lab: harness.NewLab(t, "process", "1")}
	// The events take turns, so that a few seeds cover all of them. One seed of each round has none.
	if turn := int(seed % uint64(len(events)+1)); turn < len(events) {
		h.events = append(h.events, events[turn])
		if other := events[random.IntN(len(events))]; other.role != events[turn].role {
			h.events = append(h.events, other)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(roles)) {
		if random.IntN(2) == 0 || slices.ContainsFunc(h.events, func(e event) bool { return e.role == name }) || name == "banner" {
			h.roles = append(h.roles, name)
		}
	}
	random.Shuffle(len(h.roles), func(i, j int) { h.roles[i], h.roles[j] = h.roles[j], h.roles[i] })
	t.Logf("roles %q, events %+v", h.roles, h.events)
	tasks := ""
	for _, name := range h.roles {
		tasks += roles[name]
	}
	h.before = hostState(t)
	h.play(tasks)
	h.id, _, _ = h.run("last", "--check")
	h.applied = hostState(t)
	for _, e := range h.events {
		shell(t, e.script)
		if e.tasks != "" {
			h.play(e.tasks)
		}
	}
	h.changed = hostState(t)
	return h
}

func (h *history) play(tasks string) {
	out, code := h.Playbook("- hosts: all\n  gather_facts: false\n  tasks:" + tasks + handlers)
	h.Want(out, code, 0)
}

// run runs volant undo, and returns the ID of the undone run, the host's result and the exit code.
func (h *history) run(args ...string) (string, record.Undone, int) {
	out, code := h.Run(2*time.Minute, "volant", append([]string{"undo", "--json"}, args...)...)
	var got report
	_, text, _ := strings.Cut("\n"+out, "\n{")
	if err := json.NewDecoder(strings.NewReader("{" + text)).Decode(&got); err != nil || len(got.Hosts) != 1 {
		h.T.Fatalf("expected the JSON result of one host: %v\n%s", err, out)
	}
	return got.Run, got.Hosts[0], code
}

func (h *history) undo(options ...string) {
	t := h.T
	h.options = append([]string{h.id}, options...)
	shell(t, ": >/srv/state/starts")
	_, h.preview, _ = h.run(append(h.options, "--check")...)
	if diff := cmp.Diff(h.changed, hostState(t)); diff != "" {
		t.Fatalf("expected the preview to change nothing (-before +after):\n%s", diff)
	}
	_, h.result, h.code = h.run(h.options...)
	h.undone, h.starts = hostState(t), strings.Fields(shell(t, "cat /srv/state/starts"))
	t.Logf("%s:\n%s", h.result.State, strings.Join(reportLines(h.result), "\n"))
}

func reportLines(r record.Undone) (lines []string) {
	for _, it := range r.Items {
		lines = append(lines, fmt.Sprintf("%s %s: %s %s %s", it.Change.Kind, it.Change.Name, it.Status, it.Action, it.Reason))
	}
	return lines
}

func (h *history) has(role string) bool { return slices.Contains(h.roles, role) }

// subjects returns everything that existed at some time.
func (h *history) subjects() []string {
	all := maps.Clone(h.before)
	for _, state := range []map[string]string{h.applied, h.changed, h.undone} {
		maps.Copy(all, state)
	}
	return slices.Sorted(maps.Keys(all))
}

// stopsOnlyForCauses expects a refusal exactly if the history has a cause.
func (h *history) stopsOnlyForCauses() {
	var want []wire.UndoCause
	for _, name := range h.roles {
		want = append(want, roleCauses[name])
	}
	for _, e := range h.events {
		want = append(want, e.cause)
	}
	want = slices.DeleteFunc(want, func(cause wire.UndoCause) bool { return cause == "" })

	missing := slices.ContainsFunc(want, func(cause wire.UndoCause) bool { return !slices.Contains(h.result.Causes, cause) })
	if missing || h.result.Refused() != (len(want) > 0) {
		h.T.Errorf("expected the causes %q, got %s with %q", want, h.result.State, h.result.Causes)
	}
}

func (h *history) leavesAlone() {
	if diff := cmp.Diff(h.changed, h.undone); diff != "" || len(h.starts) > 0 || h.code != 2 {
		h.T.Errorf("expected exit code 2 and no change, got %d, starts of %q and (-before +after):\n%s", h.code, h.starts, diff)
	}
	if diff := cmp.Diff(reportLines(h.preview), reportLines(h.result)); diff != "" {
		h.T.Errorf("expected the refusal of the preview (-preview +undo):\n%s", diff)
	}
	for _, e := range h.events {
		if e.role == "app" && e.tasks != "" && !strings.Contains(strings.Join(reportLines(h.result), "\n"), "the later run ") {
			h.T.Error("expected the refusal to name the later run")
		}
	}
}

// keepsData expects that what the run did not change stays, also with an override.
func (h *history) keepsData() {
	for _, name := range h.subjects() {
		if h.applied[name] == h.before[name] && h.undone[name] != h.changed[name] {
			h.T.Errorf("expected %s, which the run did not change, to stay %s, got %q", name, h.changed[name], h.undone[name])
		}
	}
}

func (h *history) leavesNoThirdState() {
	for _, name := range h.subjects() {
		now := h.undone[name]
		leftover := strings.HasSuffix(now, `"packaged\n"`) && h.undone["package "+path.Base(path.Dir(name))] == ""
		if now != h.before[name] && now != h.changed[name] && !leftover {
			h.T.Errorf("expected %s to be %q or %q, got %q", name, h.before[name], h.changed[name], now)
		}
	}
}

func (h *history) keepsNeeds() {
	shell(h.T, `for s in web app; do test ! -f /srv/state/$s || /etc/init.d/$s works; done
test -f /srv/state/web
test -z "$(find /etc/app /srv/app /var/lib/app /var/lib/db -nouser 2>/dev/null)"
dpkg --audit`)

	// An override removes the new time daemon, and cannot bring back the old one.
	if !h.has("clock") {
		shell(h.T, `dpkg-query -W -f '${db:Status-Status} ${Provides}\n' | grep -x 'installed time-daemon'`)
	}
}

func (h *history) keepsAccess() {
	for _, name := range []string{"user bob", "password bob", "file /etc/sudoers.d/bob", "file /home/ops/.ssh/authorized_keys"} {
		if h.undone[name] != h.changed[name] {
			h.T.Errorf("expected %s to stay %q, got %q", name, h.changed[name], h.undone[name])
		}
	}
}

func (h *history) limitsDisruption() {
	const conf = "file /etc/web/web.conf"
	var want []string
	if h.undone[conf] != h.changed[conf] {
		want = []string{"web"}
	}
	if !slices.Equal(h.starts, want) {
		h.T.Errorf("expected the undo to start %q, got %q", want, h.starts)
	}
	h.run(h.options...)
	if got := strings.Fields(shell(h.T, "cat /srv/state/starts")); !slices.Equal(got, h.starts) {
		h.T.Errorf("expected a second undo to start nothing, got %q after %q", got, h.starts)
	}
	if diff := cmp.Diff(h.undone, hostState(h.T)); diff != "" {
		h.T.Errorf("expected a second undo to change nothing (-first +second):\n%s", diff)
	}
}

func (h *history) reportsTheTruth() {
	if diff := cmp.Diff(reportLines(h.preview), reportLines(h.result)); diff != "" {
		h.T.Errorf("expected the undo to carry out its preview (-preview +undo):\n%s", diff)
	}
	remains, problems := map[string]bool{}, false
	for _, it := range h.result.Items {
		if it.Status != wire.UndoRestored && it.Status != wire.UndoUnchanged {
			remains[string(it.Change.Kind)+" "+it.Change.Name] = true
			problems = problems || !it.Harmless
		}
	}
	for _, name := range h.subjects() {
		byRun := h.applied[name] != h.before[name]
		if differs := h.undone[name] != h.before[name]; byRun && differs != remains[name] {
			h.T.Errorf("expected %s to be reported as remaining exactly if it differs: reported %t, differs %t", name, remains[name], differs)
		}
	}
	if problems != (h.code != 0) || problems == (h.result.State == record.HostUndone) {
		h.T.Errorf("expected exit code 0 and the result undone exactly if only notes remain, got %d and %s", h.code, h.result.State)
	}
	if problems && len(h.events) == 0 && !h.has("clock") && !h.has("departure") && !h.has("rotation") {
		h.T.Error("expected everything to be undone")
	}
}
