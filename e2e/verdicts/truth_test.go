package verdicts

import (
	"slices"
	"strings"
	"testing"

	"volant/e2e/generated"
)

// truth is the two real runs of a project.
type truth struct{ ansible, volant *run }

// differing returns the steps whose outcomes differ.
func (tr truth) differing() []step {
	var steps []step
	for _, r := range slices.Concat(tr.ansible.results, tr.volant.results) {
		differs := tr.ansible.byStep[r.step].outcome() != tr.volant.byStep[r.step].outcome()
		if differs && !slices.Contains(steps, r.step) {
			steps = append(steps, r.step)
		}
	}
	return steps
}

// reached reports whether a run has a result of the task on the host.
func (tr truth) reached(host, place string) bool {
	first := step{host: host, place: place}
	return tr.ansible.byStep[first] != nil || tr.volant.byStep[first] != nil
}

// stoppedBy returns the failure that kept one run from a step of the other, or nil. A failure
// counts only if it was not ignored, the other run does not have it, and it is one of these:
//   - It is on the same host, at or after the last step before s that both runs share, and before
//     the next such step. The host then left its block or its play.
//   - The host shares no later step, the recap counts it as failed, and this is its last failure.
//     Only always sections and handlers came after it.
//   - The host shares no later step, another host failed, and no task was started after that.
//
// An earlier task that ended the run by notifying a missing handler counts too.
// A step that only the failing run has, such as one in a rescue section, is never explained.
func (tr truth) stoppedBy(s step) *result {
	has, lacks := tr.ansible, tr.volant
	if has.byStep[s] == nil {
		has, lacks = lacks, has
	}
	if lacks.byStep[s] != nil {
		return nil
	}
	at := slices.Index(has.results, has.byStep[s])
	for _, r := range has.results[:at] {
		if lacks.abortedAt != "" && r.place == lacks.abortedAt && lacks.byStep[r.step] == nil {
			return r
		}
	}

	from, to := 0, len(lacks.results)
	for i, r := range has.results {
		shared := slices.Index(lacks.results, lacks.byStep[r.step])
		switch {
		case r.host != s.host || shared < 0:
		case i < at:
			from = shared
		default:
			to = min(to, shared)
		}
	}
	continues := to < len(lacks.results)
	lastOfHost := true
	for i, r := range slices.Backward(lacks.results[:to]) {
		if !r.stops() {
			continue
		}
		final := !continues && lacks.failedHosts[r.host]
		var stopped bool
		if r.host == s.host {
			stopped = i >= from || (final && lastOfHost)
			lastOfHost = false
		} else {
			stopped = final && r.heading == lacks.results[len(lacks.results)-1].heading
		}
		if stopped && !has.byStep[r.step].stops() {
			return r
		}
	}
	return nil
}

// runOf returns the run of one host. Each word is a task; "!" marks a failure, and "?" an ignored
// one.
func runOf(tasks string, hostFailed bool) *run {
	var out strings.Builder
	for word := range strings.FieldsSeq(tasks) {
		name := strings.TrimRight(word, "!?")
		out.WriteString("TASK [" + name + "] ***\ntask path: " + projectDir + name + "\n")
		switch word[len(name):] {
		case "!":
			out.WriteString("fatal: [h1]: FAILED! => {}\n")
		case "?":
			out.WriteString("fatal: [h1]: FAILED! => {}\n...ignoring\n")
		default:
			out.WriteString("ok: [h1] => {}\n")
		}
	}
	if hostFailed {
		out.WriteString("PLAY RECAP ***\nh1 : ok=1 changed=0 unreachable=0 failed=1\n")
	}
	return parseRun(generated.Outcome{Stdout: out.String()})
}

func TestOnlyAFailureThatStoppedTheHostExplainsAStep(t *testing.T) {
	for _, c := range []struct {
		name, ansible, volant string
		hostFailed            bool   // under Volant
		want                  string // the failure that explains x
	}{
		{"the rest of the play", "a b x", "a b!", true, "b"},
		{"the rest of a block", "a x c", "a! rescue c", false, "a"},
		{"after an always section", "a always x", "a! always", true, "a"},
		{"a rescue section", "a c", "a! x c", false, ""},
		{"an ignored failure", "a x c", "a? c", false, ""},
		{"a failure that was rescued earlier", "a b x", "a! b", false, ""},
		{"a later failure", "a x b", "a b!", true, ""},
		{"a failure of both runs", "a! x", "a!", true, ""},
		{"a step that both runs have", "a x", "a! x?", false, ""},
	} {
		got := ""
		tr := truth{ansible: runOf(c.ansible, false), volant: runOf(c.volant, c.hostFailed)}
		if r := tr.stoppedBy(step{host: "h1", place: "x"}); r != nil {
			got = r.place
		}
		if got != c.want {
			t.Errorf("%s: expected the explanation %q, got %q", c.name, c.want, got)
		}
	}
}

func TestMissingHandlerExplainsOnlyTheStepsAfterItsTask(t *testing.T) {
	stdout := runOf("a", false).Stdout + "TASK [b] ***\ntask path: " + projectDir + "b\n"
	aborted := parseRun(generated.Outcome{Stdout: stdout, Stderr: missingHandler})
	tr := truth{ansible: runOf("before a b after", false), volant: aborted}
	for place, want := range map[string]bool{"before": false, "b": false, "after": true} {
		if got := tr.stoppedBy(step{host: "h1", place: place}) != nil; got != want {
			t.Errorf("%s: expected explained = %t, got %t", place, want, got)
		}
	}
}
