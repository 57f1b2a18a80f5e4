package property

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/change/plan"
	"volant/e2e/harness"
)

var (
	firstSeed = flag.Uint64("property.seed", 1, "first seed")
	seedCount = flag.Uint64("property.runs", 32, "number of seeds")
	stepCount = flag.Int("property.length", 8, "steps in each play; a step is a task, a pair of tasks, a block or an include")
	shrink    = flag.Bool("property.shrink", false, "remove tasks from a failing play for as long as it fails in the same way")
)

// What is expected of each play.
const (
	playSucceeds   = "volant playbook succeeds"
	planSucceeds   = "volant plan succeeds"
	planOnlyReads  = "the plan changes nothing"
	neverStale     = "a fresh plan is not stale"
	neverRefused   = "a fresh plan is not refused"
	applySucceeds  = "volant apply succeeds"
	sameState      = "apply ends in the state that volant playbook reaches"
	noFalseError   = "the plan shows no error for a task that succeeds"
	staleAfterEdit = "a plan is stale after a hotfix that it would overwrite, or a new commit"
	allVisible     = "the plan shows every change with its resource"
)

// TestApplyMakesOnlyVisibleChangesAndFinishes plans and applies generated plays on new hosts, on
// converged hosts, and after edits by hand.
func TestApplyMakesOnlyVisibleChangesAndFinishes(t *testing.T) {
	harness.SystemTier(t)
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))} //nolint:gosec // repeatable
			p := newProject(t, g.newPlay(*stepCount))
			start, edits := g.newState(p.root), g.drift(p.root)
			for _, phase := range []string{"new", "converged", "edited"} {
				if phase == "edited" {
					start = start.with(edits)
				}
				result := p.try(start)
				if result.violated != "" {
					t.Fatalf("on %s hosts, expected that %s\nmake check NAME=plan-property SEED=%d RUNS=1 LENGTH=%d SHRINK=true\n%s",
						phase, result.violated, seed, *stepCount, p.describe(start, result))
				}
				start = result.converged
			}
		})
	}
}

// project has a play for hosts with the connection local. Each host has a directory below root.
type project struct {
	*harness.Lab
	*play
	root    string
	commits []string // of the repository: the planned one and a later one
}

func newProject(t *testing.T, generated *play) *project {
	t.Helper()
	root := filepath.Join(harness.OpenTempDir(t), "hosts")
	p := &project{play: generated, root: root, Lab: harness.ProjectWith(t, map[string]string{
		"ansible.cfg":        "[defaults]\ngathering = explicit\ninterpreter_python = auto_silent\ninventory = hosts.ini\n",
		"hosts.ini":          strings.Join(hosts, "\n"),
		"group_vars/all.yml": "ansible_connection: local\ndir: " + root + "/{{ inventory_hostname }}\n",
	})}
	p.writeSources()
	return p
}

// result is the outcome of a play on one state.
type result struct {
	violated  string // the first expectation that does not hold
	evidence  string
	plan      string // as text
	converged state  // after volant playbook
}

// try runs the play with volant playbook, and from the same state with volant plan and volant apply.
func (p *project) try(start state) (r result) {
	t := p.T
	violated := func(expectation, evidence string) result {
		r.violated, r.evidence = expectation, evidence
		return r
	}
	for name, text := range p.files() {
		p.File(name, text)
	}
	start.write(t, p.root)
	output, code := p.Run(time.Minute, "volant", "playbook", "site.yml")
	if code != 0 {
		return violated(playSucceeds, output)
	}
	r.converged = readState(t, p.root)

	start.write(t, p.root)
	applied := &run{play: p.play, root: p.root, before: readState(t, p.root)}
	var err error
	applied.resources, r.plan, err = p.plan()
	if err != nil {
		return violated(planSucceeds, err.Error())
	}
	changed := applied.before.changed(readState(t, p.root))
	if len(changed) > 0 {
		return violated(planOnlyReads, strings.Join(changed, "\n"))
	}

	if problems := applied.falseErrors(); len(problems) > 0 {
		return violated(noFalseError, strings.Join(problems, "\n"))
	}
	if output := p.applyAfterEdit(applied.resources); output != "" {
		return violated(staleAfterEdit, output)
	}

	applied.output, code = p.Run(time.Minute, "volant", "apply", "site.plan")
	applied.after = readState(t, p.root)
	diff := cmp.Diff(r.converged.listing(p.root), applied.after.listing(p.root))
	hidden := applied.hidden()
	switch {
	case strings.Contains(applied.output, "The plan is stale"):
		return violated(neverStale, applied.output)
	case strings.Contains(applied.output, "Refused by the plan"):
		return violated(neverRefused, applied.output)
	case code != 0:
		return violated(applySucceeds, applied.output)
	case diff != "":
		return violated(sameState, "-playbook +apply:\n"+diff+applied.output)
	case len(hidden) > 0:
		return violated(allVisible, strings.Join(hidden, "\n"))
	}
	return r
}

// plan saves site.plan, and returns its resources and its text.
func (p *project) plan() ([]resource, string, error) {
	cmd := exec.CommandContext(p.T.Context(), filepath.Join(p.Bin, "volant"), "plan", "site.yml", "--out", "site.plan", "--format", "json")
	var stderr bytes.Buffer
	cmd.Env, cmd.Dir, cmd.Stderr = p.Env, p.Home, &stderr
	output, runErr := cmd.Output()
	var document struct {
		plan.Report
		Resources []resource
	}
	err := json.Unmarshal(output, &document)
	if err != nil {
		return nil, "", fmt.Errorf("reading the plan: %w\n%s%s", err, output, &stderr)
	}
	var text strings.Builder
	check(p.T, plan.Text(&text, &document.Report))
	if runErr != nil {
		return nil, text.String(), fmt.Errorf("%w\n%s", runErr, &stderr)
	}
	return document.Resources, text.String(), nil
}

// minimize omits each task without which the same expectation is violated.
func (p *project) minimize(start state, r result) result {
	for progress := true; progress; {
		progress = false
		for _, t := range p.all {
			before := p.files()
			if t.omitted {
				continue
			}
			t.omitted = true
			if maps.Equal(before, p.files()) { // it is inside an omitted task
				continue
			}
			smaller := p.try(start)
			t.omitted = smaller.violated == r.violated
			if t.omitted {
				r, progress = smaller, true
			}
		}
	}
	return r
}

// describe returns the project, the initial state, the plan and the evidence of a failure.
func (p *project) describe(start state, r result) string {
	if *shrink && r.violated != playSucceeds {
		r = p.minimize(start, r)
	}
	var b strings.Builder
	files := p.files()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(&b, "# %s\n%s\n", name, files[name])
	}
	fmt.Fprintf(&b, "# initial state\n%s\n\n# plan\n%s\n# result\n%s", strings.Join(start.listing(p.root), "\n"), r.plan, r.evidence)
	return strings.ReplaceAll(b.String(), p.root, "ROOT")
}
