package generated

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/lazyregexp"
	"volant/internal/testkit/testneed"
)

var behavior = flag.String("madeup.behavior", "", "the series of VOLANT_ANSIBLE_CORE, from 2.16 to 2.18, for TestOldValues")

// TestOldValues runs generated projects with an ansible-core before 2.19 and with that core_behavior.
func TestOldValues(t *testing.T) {
	if *behavior == "" {
		t.Skip("make check NAME=old-values runs it")
	}
	compareValues(t, *volant, *behavior, *seed, *runs)
}

func TestOldValuesOfTenProjects(t *testing.T) {
	t.Setenv("VOLANT_ANSIBLE_CORE", testneed.OldCore(t))
	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(harness.RemoveBuilt)
	compareValues(t, filepath.Join(bin, "volant"), "2.16", 1, 10)
}

// compareValues requires that Volant gives 98% of the values that ansible-core gives.
func compareValues(t *testing.T, program, series string, first uint64, count int) {
	work := filepath.Join(os.TempDir(), fmt.Sprintf("madeup-%08d", os.Getpid()))
	t.Cleanup(func() { _ = os.RemoveAll(work) })
	p, err := Start(t.Context(), program, work, "VOLANT_CORE_BEHAVIOR="+series)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Close() })
	if p.Answers = *answer; p.Answers != "" {
		if err := os.MkdirAll(p.Answers, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	var equal, all, further, differ int
	for s := first; s < first+uint64(count); s++ {
		project := forSeries(Generate(s), series)
		ours, err := p.Volant(t.Context(), project)
		if err != nil {
			t.Fatalf("seed %d: %v", s, err)
		}
		got := ours.values()
		ref, err := referenceFor(p, project, got)
		if err != nil {
			t.Fatalf("seed %d: %v", s, err)
		}
		want := ref.values()
		lacking, surplus := missing(want, got), missing(got, want)
		e, n := len(want)-len(lacking), len(want)
		equal, all = equal+e, all+n
		further += max(len(got)-n, 0)
		if len(lacking)+len(surplus) == 0 {
			continue
		}
		differ++
		t.Logf("seed %d: %d of %d values are equal; the first differences:\nansible-core:\n  %s\nvolant:\n  %s", s, e, n,
			strings.Join(lacking[:min(len(lacking), 2)], "\n  "), strings.Join(surplus[:min(len(surplus), 2)], "\n  "))
		if *record != "" {
			full := fmt.Sprintf("%s\n=== ansible-core\n%s\n=== volant\n%s", project, ref, ours)
			if err := os.WriteFile(filepath.Join(*record, fmt.Sprintf("%d.txt", s)), []byte(full), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	t.Logf("%s: %d of ansible-core's %d values are equal, and volant gives %d more; %d of %d projects differ, from seed %d", series, equal, all, further, differ, count, first)
	if equal*100 < all*98 || all == 0 {
		t.Error("want at least 98% of the values equal")
	}
}

// referenceFor returns ansible-core's outcome for a project. With the free strategy, the outcome
// varies between runs, so ansible-core runs up to three times while its values differ from got.
func referenceFor(p *Programs, project *Project, got []string) (Outcome, error) {
	ref, err := p.Reference(project)
	for range 2 {
		if err != nil || sameValues(ref.values(), got) {
			break
		}
		p.Forget(project)
		ref, err = p.Reference(project)
	}
	return ref, err
}

func sameValues(a, b []string) bool {
	return len(a) == len(b) && len(missing(a, b)) == 0
}

var (
	heading   = lazyregexp.New(`^(?:TASK|RUNNING HANDLER) \[(?s:.*?)\] \*`)
	status    = lazyregexp.New(`^(ok|changed|skipping|failed|fatal): \[([^\] ]*)`)
	entry     = lazyregexp.New(`(?m)^(?:PLAY |TASK \[|RUNNING HANDLER \[|included: |(?:ok|changed|skipping|failed|fatal): \[|\.\.\.ignoring|--- |NO MORE HOSTS|FAILED - RETRYING|\[\w+( WARNING)?\]: |Pausing for|\[(?:started|pause))`)
	omitToken = lazyregexp.New(`__omit_place_holder__[0-9a-f]{40}`)
)

// values returns one line for each value: the exit code, each file, and each result
// with its task's name, status, host, item and what it shows. A failure is one value for
// its task and host, without the message. Warnings are no values: older behaviors give those of
// 2.19.
func (o Outcome) values() []string {
	lines := []string{fmt.Sprint("exit code ", o.Code)}
	task := ""
	looped, failed := map[string]bool{}, map[string]bool{} // by host, in this task
	starts := entry.FindAllStringIndex(o.Stdout, -1)
	for i, at := range starts {
		text := o.Stdout[at[0]:]
		if i+1 < len(starts) {
			text = o.Stdout[at[0]:starts[i+1][0]]
		}
		if name := heading.FindString(text); name != "" {
			task = strings.TrimSuffix(name, " *")
			clear(looped)
			clear(failed)
		} else if m := status.FindStringSubmatch(text); m != nil {
			label, _, _ := strings.Cut(text, " => {")
			isItem := strings.Contains(label, "(item=")
			switch {
			case m[1] == "fatal" || m[1] == "failed":
				if !failed[m[2]] {
					lines = append(lines, task+" failed: "+m[2])
				}
				failed[m[2]] = true
			case isItem || !looped[m[2]]: // whether a loop has a summary depends on the version
				lines = append(lines, task+" "+resultValue(strings.TrimSpace(text)))
			}
			looped[m[2]] = looped[m[2]] || isItem
		}
	}
	for _, name := range slices.Sorted(maps.Keys(o.Files)) {
		lines = append(lines, fmt.Sprintf("file %s %q", name, o.Files[name]))
	}
	for i, line := range lines {
		line = strings.Replace(line, "(item=(censored due to no_log))", "(item=None)", 1)
		lines[i] = omitToken.ReplaceAllString(line, "OMIT")
	}
	return lines
}

func resultValue(text string) string {
	label, shown, _ := strings.Cut(text, " => {")
	var v map[string]any
	decoder := json.NewDecoder(strings.NewReader("{" + shown))
	decoder.UseNumber()
	if decoder.Decode(&v) != nil {
		return text
	}
	delete(v, "ansible_loop_var") // debug shows these names only before 2.19
	delete(v, "ansible_index_var")
	compact, _ := json.Marshal(v) // it was JSON
	return label + " " + string(compact)
}

// missing returns the values of a that b lacks.
func missing(a, b []string) []string {
	left := map[string]int{}
	for _, line := range b {
		left[line]++
	}
	var out []string
	for _, line := range a {
		left[line]--
		if left[line] < 0 {
			out = append(out, line)
		}
	}
	return out
}
