package extensions

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// TestRunnerEvents compares a run's events with those that ansible-runner 2.4.1 wrote for
// the same playbook with ansible-core (testdata/runner/events.jsonl).
func TestRunnerEvents(t *testing.T) {
	l := harness.NewLab(t, "process", "1")
	for _, name := range []string{"site.yml", "more.yml", "hosts"} {
		b, err := os.ReadFile(filepath.Join("testdata/runner", name))
		if err != nil {
			t.Fatal(err)
		}
		l.File(name, string(b))
	}
	out, code := l.RunEnv(append(slices.Clone(l.Env), "VOLANT_RECORD_RESULTS=all"), time.Minute, "volant", "playbook", "-i", "hosts", "site.yml")
	l.Want(out, code, 2, "failed=1")
	out, code = l.Run(time.Minute, "volant", "runs", "events", "last", "--format", "runner")
	l.Want(out, code, 0)
	theirs, err := os.ReadFile("testdata/runner/events.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	want, got := runnerEvents(t, string(theirs)), runnerEvents(t, strings.ReplaceAll(out, l.Home+"/", ""))
	for i := range want {
		if i >= len(got) || want[i] != got[i] {
			t.Fatalf("event %d of ansible-runner and of the record:\n%s\n%s", i, want[i], strings.Join(got[min(i, len(got)):min(i+1, len(got))], ""))
		}
	}
	if len(got) > len(want) {
		t.Errorf("more events: %v", got[len(want):])
	}
}

// volatileKeys are keys whose values differ from run to run.
var volatileKeys = []string{"uuid", "playbook_uuid", "play_uuid", "task_uuid", "start", "end", "delta", "duration", "exception", "_ansible_no_log", "discovered_interpreter_python", "ansible_facts"}

// runnerEvents are events without what differs from run to run. Those of one task are in
// the order of hosts: ansible-core works on some hosts at once.
func runnerEvents(t *testing.T, text string) []string {
	t.Helper()
	var out, notified []string
	from := 0
	flush := func() {
		slices.Sort(out[from:])
		from = len(out)
	}
	for line := range strings.Lines(text) {
		var e struct {
			Event  string         `json:"event"`
			Stdout string         `json:"stdout"`
			Parent string         `json:"parent_uuid"`
			Data   map[string]any `json:"event_data"`
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(err, line)
		}
		strip(e.Data)
		data, err := json.Marshal(e.Data)
		if err != nil {
			t.Fatal(err)
		}
		host, _ := e.Data["host"].(string)
		shown := fmt.Sprintf("%s %s %s %q parent %t", host, e.Event, data, regexp.MustCompile(`"(start|end|delta)": "[^"]*"`).ReplaceAllString(e.Stdout, ""), e.Parent != "")
		switch {
		case e.Event == "playbook_on_notify": // ansible-core says so when the handler's turn comes
			notified = append(notified, host+" "+fmt.Sprint(e.Data["handler"]))
			continue
		case host == "":
			flush()
			out = append(out, shown)
			from = len(out)
			continue
		}
		out = append(out, shown)
	}
	flush()
	slices.Sort(notified)
	return append(out, notified...)
}

func strip(v any) {
	switch v := v.(type) {
	case map[string]any:
		for _, k := range volatileKeys {
			delete(v, k)
		}
		for _, e := range v {
			strip(e)
		}
	case []any:
		for _, e := range v {
			strip(e)
		}
	}
}
