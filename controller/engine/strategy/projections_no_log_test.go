package strategy_test

import (
	"strings"
	"testing"
)

func TestFailedProjectionOfNoLogTaskHidesItsError(t *testing.T) {
	_, out, err := run(t.Context(), t, "a\n", play+`
    - {command: one, no_log: true, register: {plain: "{}[_task.result.stdout]"}, ignore_errors: true}
    - {command: two, no_log: true, loop: [1], register: {looped: "[{}[_task.result.stdout]]"}, ignore_errors: true}
    - {command: three, register: {open: "{}[_task.result.stdout]"}, ignore_errors: true}
    - debug: {msg: later}
    - debug: {var: plain}
    - debug: {var: looped}
    - debug: {var: open}
`, &scripted{answer: saying}, behaving("2.22"))
	_, later, _ := strings.Cut(out, `"later"`)
	if err != nil || strings.Contains(later, "did one") || strings.Contains(later, "did two") || !strings.Contains(later, "did three") {
		t.Errorf("error %v, want later tasks to show only the output of the task without no_log:\n%s", err, out)
	}
}
