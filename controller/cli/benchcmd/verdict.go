package benchcmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

const volantName = "volant"

var errOneEngine = errors.New("nothing was compared: that takes volant and a configuration of ansible-core")

// recapLine is one host's line of a recap.
var recapLine = lazyregexp.New(`^(\S+)\s+: ((?:\w+=\d+\s*)+)$`)

// implicitTask is the banner of a task that the playbook does not list, and that tags do not deselect.
var implicitTask = lazyregexp.New(`^TASK \[(Gathering Facts|(.* : )?Validating arguments against arg spec )`)

// taskResult is the line of a task that the recap counts as ok. An include has none.
var taskResult = lazyregexp.New(`^(ok: \[|changed: \[|\.\.\.ignoring$)`)

// readableOutput overrides the settings that would hide from readRun which tasks ran.
var readableOutput = []string{"ANSIBLE_NOCOLOR=1", "ANSIBLE_NOCOWS=1", "ANSIBLE_STDOUT_CALLBACK=default", "ANSIBLE_DISPLAY_OK_HOSTS=true"}

// benchRun is how one run ended.
type benchRun struct {
	exit      int
	recap     []string // sorted
	succeeded bool     // a task of the playbook has succeeded on a host
}

func readRun(output string, exit int) benchRun {
	r := benchRun{exit: exit}
	listed := false // the current task is one of the playbook
	for line := range strings.SplitSeq(output, "\n") {
		if m := recapLine.FindStringSubmatch(line); m != nil {
			r.recap = append(r.recap, m[1]+": "+strings.Join(strings.Fields(m[2]), " "))
		}
		if strings.HasPrefix(line, "TASK [") {
			listed = !implicitTask.MatchString(line)
		}
		if listed && taskResult.MatchString(line) {
			r.succeeded = true
		}
	}
	slices.Sort(r.recap)
	return r
}

func (r *benchResult) ranTasks() bool {
	return slices.ContainsFunc(r.runs, func(run benchRun) bool { return run.succeeded })
}

// deviation returns the index of the first run whose recap is not that of the last run, or -1.
func (r *benchResult) deviation() int {
	return slices.IndexFunc(r.runs, func(run benchRun) bool { return !slices.Equal(run.recap, r.Recap) })
}

func runName(index int) string {
	if index == 0 {
		return "warm-up run"
	}
	return fmt.Sprint("run ", index)
}

func hasBothEngines(results []benchResult) bool {
	return len(results) > 1 && results[0].Name == volantName
}

// compareBench fills in the ratios and whether the recaps are equal. It returns nil only if both
// engines ran tasks, and every run succeeded with the same recap.
//
// Equal recaps of the warm-up runs are not enough: engines that rewrite each other's files have those.
// Nor can the first warm-up be exempt: a change that only Volant makes looks like converging a new host.
func compareBench(results []benchResult) error {
	var problems []error
	for i := range results {
		r := &results[i]
		if results[0].Median > 0 {
			r.Ratio = r.Median / results[0].Median
		}
		failed, deviation := slices.IndexFunc(r.runs, func(run benchRun) bool { return run.exit != 0 }), r.deviation()
		ranTasks, equal := r.ranTasks(), slices.Equal(r.Recap, results[0].Recap)
		r.Same = hasBothEngines(results) && ranTasks && equal && deviation < 0
		var problem string
		switch {
		case failed >= 0:
			problem = fmt.Sprintf("its %s failed with the exit code %d", runName(failed), r.runs[failed].exit)
		case !ranTasks:
			problem = "nothing was compared, because it ran no task"
		case !equal:
			problem = "the recaps differ, so the timings are not comparable"
		case deviation == 0 && i == 0:
			problem = "the recap of its warm-up run differs from the later ones: the hosts were not converged, or the engines give different results"
		case deviation == 0:
			problem = "the recap of its warm-up run differs from the later ones: it changed what " + results[i-1].Name + " had left"
		case deviation > 0:
			problem = "the recaps of its timed runs differ, so the timings are not comparable"
		default:
			continue
		}
		problems = append(problems, errors.New(r.Name+": "+problem))
	}
	if !hasBothEngines(results) {
		problems = append(problems, errOneEngine)
	}
	return errors.Join(problems...)
}
