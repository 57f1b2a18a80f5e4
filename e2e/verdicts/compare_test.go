package verdicts

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/generated"
	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// pairing is the series of ansible-core, and Volant's core_behavior.
type pairing struct{ reference, behavior string }

// pairings are used in turn. Their number shares no factor with that of the seeds in a round.
var pairings = []pairing{
	{oldSeries, newSeries},
	{newSeries, oldSeries},
	{oldSeries, newSeries},
	{newSeries, oldSeries},
	{oldSeries, newSeries},
	{oldSeries, oldSeries},
	{newSeries, newSeries},
}

// comparisonTotals are the numbers that TestCompare prints.
type comparisonTotals struct {
	steps, differing, asDifference, asNotCompared, afterStop int
	falseSame, hidden, changedHosts, falseDifferences        counts
	differences, unjudged, results, notCompared, notReached  int
	planted, effective                                       counts // plantings under different series, and those with an effect

	unfinished []uint64 // the seeds whose real run ansible-core does not finish
}

// TestCompare requires that compare reports each task that really differs, and changes nothing.
func TestCompare(t *testing.T) {
	oldCore, newCore := testneed.OldCore(t), harness.Reference(t)
	// By default, ansible-core looks for results every millisecond, which costs more than the tasks
	// on a busy machine.
	config := filepath.Join(t.TempDir(), "ansible.cfg")
	must(t, os.WriteFile(config, []byte("[defaults]\ninternal_poll_interval = 0.02\n"), 0o600))
	bySeries := map[string]*engines{
		oldSeries: startEngines(t, oldCore, newCore, "ANSIBLE_CONFIG="+config),
		newSeries: startEngines(t, newCore, newCore, "ANSIBLE_CONFIG="+config),
	}
	all := readSamples(t, "plantings.txt")
	totals := &comparisonTotals{
		falseSame: counts{}, hidden: counts{}, changedHosts: counts{}, falseDifferences: counts{}, planted: counts{}, effective: counts{},
	}
	seeds := forSeeds(t, seedsPerRound(all, plantingsPerSeed), func(t *testing.T, seed uint64) {
		pair := pairings[(seed-1)%uint64(len(pairings))]
		c := &comparison{trial: newTrial(t, bySeries[pair.reference], "compare-truth", seed), pairing: pair, totals: totals}
		c.plantings = plantingsOf(all, seed)
		c.prepare(seed)
		reference := c.runAnsible()
		if reference.TimedOut() {
			c.keep, totals.unfinished = true, append(totals.unfinished, seed)
			t.Skipf("no verdict: ansible-core %s does not finish its real run of this project", c.reference)
		}
		c.truth = truth{ansible: reference, volant: c.runVolant(c.behavior)}
		c.judge(c.compare(seed%3 == 0))
	})
	if 100*len(totals.unfinished) > max(int(seeds), 100) {
		t.Errorf("expected that ansible-core finishes 99%% of the seeds, but it did not finish %v", totals.unfinished)
	}
	for name := range totals.planted {
		if totals.effective[name] == 0 && seeds >= seedsPerRound(all, plantingsPerSeed) {
			t.Errorf("expected that the real runs differ in the planting %s", name)
		}
	}
	totals.print(t, seeds)
}

func (n *comparisonTotals) print(t *testing.T, seeds uint64) {
	t.Helper()
	t.Logf("seeds: %d, with %d tasks on hosts in their real runs", seeds, n.steps)
	t.Logf("seeds without a verdict, because ansible-core does not finish: %d %v", len(n.unfinished), n.unfinished)
	t.Logf("outcome differed: %d (a difference: %d; listed as not compared: %d; listed after a failure of one engine: %d)",
		n.differing, n.asDifference, n.asNotCompared, n.afterStop)
	t.Logf(`false "same": %v`, n.falseSame)
	t.Logf("listed as not compared, although a check run shows the difference: %v", n.hidden)
	t.Logf("files that compare changed: %v", n.changedHosts)
	t.Logf("false differences: %v of %d; %d more are at tasks for which no real run shows a result", n.falseDifferences, n.differences, n.unjudged)
	t.Logf("not compared: %d of %d results (%d%%); tasks not reached: %d", n.notCompared, n.results, 100*n.notCompared/max(1, n.results), n.notReached)
}

// comparison is one seed of TestCompare.
type comparison struct {
	*trial
	pairing
	truth
	plantings []sample
	totals    *comparisonTotals
}

// prepare makes the project. For every fourth seed, it includes the files that a run writes.
func (c *comparison) prepare(seed uint64) {
	for attempt := 0; ; attempt++ {
		base := baseProject(seed, attempt)
		// Each task on each host costs a process of ansible-core, so there is one play, mostly on
		// one host.
		plays := base.Files[0].Doc.(*generated.List)
		plays.Items = plays.Items[:1]
		play := plays.Items[0].(*generated.Map).Set("hosts", "h1")
		if seed%4 == 3 {
			play.Set("hosts", "all")
		}
		if seed%2 == 0 {
			play.Set("ignore_errors", true) // or most hosts stop early
		}
		base.Args = append(base.Args, "--limit", "h1,h2,localhost")
		base.Text("host_vars/h2.yml", versionVariables)
		base.Files = slices.DeleteFunc(base.Files, func(f generated.File) bool { return f.Path == "host_vars/h1.yml" })
		base.Text("host_vars/h1.yml", versionVariables)
		c.project = withSamples(base, c.plantings...)
		c.reset()
		loaded := c.command(newSeries, append([]string{"playbook", "--syntax-check"}, c.project.Args...)...)
		if loaded.Code == 0 {
			break
		}
		if attempt == maxAttempts {
			c.t.Fatalf("expected a project that loads:\n%s", loaded)
		}
	}
	if seed%4 == 0 {
		c.runVolant(c.reference)
		for _, f := range c.listFiles() {
			if strings.HasPrefix(f.Path, "out/") {
				c.project.Files = append(c.project.Files, f.File)
			}
		}
	}
}

// listedFile is a file with the time of its last change.
type listedFile struct {
	generated.File
	Modified int64
}

// listFiles returns the files in the directory of the project, without Python's caches.
func (c *comparison) listFiles() []listedFile {
	var files []listedFile
	dir := os.DirFS(c.Dir())
	must(c.t, fs.WalkDir(dir, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.Name() == "__pycache__" {
			return fs.SkipDir
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		f := listedFile{File: generated.File{Path: path, Mode: info.Mode()}}
		if !entry.IsDir() {
			content, err := fs.ReadFile(dir, path)
			if err != nil {
				return err
			}
			f.Text, f.Modified = string(content), info.ModTime().UnixNano()
		}
		files = append(files, f)
		return nil
	}))
	return files
}

// location is an entry of a list in the report.
type location struct {
	Certain          bool
	Host, Task, File string
	Line             int
	Kind             string   // of a difference
	Reason           string   // why it was not compared
	Hosts            []string // of a task that was not reached; none means all
}

func (l location) place() string { return placeOf(l.Task, l.File+":"+strconv.Itoa(l.Line)) }

// covers reports whether the entry is about a step.
func (l location) covers(s step) bool {
	allHosts := l.Host == "" && len(l.Hosts) == 0
	return l.place() == s.place && (allHosts || l.Host == s.host || slices.Contains(l.Hosts, s.host))
}

// comparisonReport is the JSON output of compare.
type comparisonReport struct {
	Verdict     string
	Results     int
	Differences []location
	NotCompared []location `json:"not_compared"`
	NotReached  []location `json:"not_reached"`
}

func lists(entries []location, s step) bool {
	return slices.ContainsFunc(entries, func(l location) bool { return l.covers(s) })
}

// mentions reports whether an entry accounts for a step. One that only says that an engine may stop
// earlier counts only if an engine has stopped, because most later tasks have such an entry.
func (r *comparisonReport) mentions(s step, stopped bool) bool {
	notCompared := slices.ContainsFunc(r.NotCompared, func(l location) bool {
		return l.covers(s) && (stopped || !strings.HasPrefix(l.Reason, "The check runs match"))
	})
	// A task that is said to be skipped for certain can only run after an engine has stopped.
	notReached := slices.ContainsFunc(r.NotReached, func(l location) bool { return l.covers(s) && (stopped || !l.Certain) })
	return notCompared || notReached || lists(r.Differences, s)
}

// compare runs volant compare on a new copy of the project, and requires that it changes no file.
func (c *comparison) compare(runReadOnly bool) *comparisonReport {
	args := append([]string{"compare", "--format", "json", "--ansible", c.ansiblePlaybook()}, c.project.Args...)
	if runReadOnly {
		args = append(args, "--run-read-only")
	}
	c.reset()
	before := c.listFiles()
	o := c.command(c.behavior, args...)
	if after := c.listFiles(); !slices.Equal(before, after) {
		c.t.Errorf("expected that compare changes nothing (-before +after):\n%s", cmp.Diff(before, after))
		for _, f := range after {
			if !slices.Contains(before, f) {
				c.totals.changedHosts[filepath.Base(f.Path)]++
			}
		}
	}
	report := &comparisonReport{}
	if err := json.Unmarshal([]byte(o.Stdout), report); err != nil {
		c.t.Fatalf("expected a report: %v\n%s", err, o)
	}
	if len(report.Differences) > 0 && o.Code != 1 {
		c.t.Errorf("expected the exit code 1 for differences, got %d", o.Code)
	}
	if want := map[string]int{"different": 1, "error": 2, "incomplete": 3}[report.Verdict]; o.Code != want {
		c.t.Errorf("expected the exit code %d for the verdict %s, got %d", want, report.Verdict, o.Code)
	}
	return report
}

func (c *comparison) judge(report *comparisonReport) {
	differing := c.differing()
	if len(c.ansible.results) == 0 {
		c.t.Fatalf("expected that ansible-core runs the project:\n%s", c.ansible.Outcome)
	}
	if len(differing) == 0 && !maps.Equal(c.ansible.Files, c.volant.Files) {
		c.t.Errorf("expected a task that explains the different files:\n%s", cmp.Diff(c.ansible.Files, c.volant.Files))
	}
	if report.Verdict == "same" && len(differing) > 0 {
		c.t.Errorf(`false verdict "same": the real runs differ in %d steps`, len(differing))
	}
	steps := maps.Clone(c.ansible.byStep)
	maps.Copy(steps, c.volant.byStep)
	c.totals.steps += len(steps)
	c.totals.differing += len(differing)
	c.totals.results += report.Results
	c.totals.notCompared += len(report.NotCompared)
	c.totals.notReached += len(report.NotReached)
	if c.reference != c.behavior {
		for _, s := range c.plantings {
			c.totals.planted[s.name]++
		}
	}
	for _, s := range differing {
		c.totals.effective[originOf(c.plantings, s.place)]++
		c.judgeStep(s, report)
	}
	for _, d := range report.Differences {
		c.judgeDifference(d, differing)
	}
}

// judgeStep requires that the report accounts for a step whose real outcomes differ.
func (c *comparison) judgeStep(s step, report *comparisonReport) {
	name, stopped := originOf(c.plantings, s.place), c.stoppedBy(s) != nil
	evident := slices.ContainsFunc(c.plantings, func(p sample) bool { return p.name == name && p.has("evident") })
	details := fmt.Sprintf("%s (%s) on %s\n  ansible-core %s: %s\n  Volant as %s: %s",
		s.place, name, s.host, c.reference, c.ansible.byStep[s].outcome(), c.behavior, c.volant.byStep[s].outcome())
	switch {
	case lists(report.Differences, s):
		c.totals.asDifference++
	case !report.mentions(s, stopped):
		c.totals.falseSame[name]++
		c.t.Errorf(`false "same": expected an entry in the report for %s`, details)
	case stopped:
		c.totals.afterStop++
	case evident:
		c.totals.hidden[name]++
		c.t.Errorf(`expected a difference instead of "not compared" for %s`, details)
	default:
		c.totals.asNotCompared++
	}
}

// judgeDifference counts a reported difference as false if the task did the same in both real runs.
// The output of a run does not show arguments and keywords. They count as equal unless the task has
// a planted value and the series differ, so the number is an upper limit.
func (c *comparison) judgeDifference(d location, differing []step) {
	name := originOf(c.plantings, d.place())
	inputsDiffer := c.reference != c.behavior && hasPlantedValue(taskText(c.project, d.File, d.Line))
	if !c.reached(d.Host, d.place()) {
		c.totals.unjudged++
		return
	}
	c.totals.differences++
	if inputsDiffer || slices.ContainsFunc(differing, d.covers) {
		return
	}
	c.keep = true
	c.totals.falseDifferences[fmt.Sprintf("%s in %s", d.Kind, name)]++
	c.t.Logf("false difference: %s at %s (%s) on %s, with ansible-core %s and Volant as %s",
		d.Kind, d.place(), name, d.Host, c.reference, c.behavior)
}
