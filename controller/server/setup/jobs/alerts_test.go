package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestInvalidAlertsAreRejected(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.yml"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	job := func(alerts string) string { return "jobs: {a: {playbook: a.yml, alerts: " + alerts + "}}" }
	for text, want := range map[string]string{
		job("{match: {a: b}, cooldown: 0s}"):   "[]",
		job("true"):                            "must be a mapping",
		job("{}"):                              "alerts.match must have",
		job("{match: {a: ''}}"):                "alerts.match must have",
		job("{match: {__name__: b}}"):          "do not start with __",
		job("{match: {a: b}, hosts: 1}"):       "hosts",
		job("{match: {a: b}, host_label: ''}"): "host_label must",
		job("{match: {a: b}, max_hosts: 0}"):   "from 1 to 1000",
		job("{match: {a: b}, cooldown: 8d}"):   "at most 7d",
		"defaults: {alerts: {match: {a: b}}}\njobs: {a: {playbook: a.yml}}":      "cannot be a default",
		"jobs: {a: {playbook: a.yml}, b: {steps: [a], alerts: {match: {a: b}}}}": "cannot be combined with steps",
	} {
		if _, errs := Parse(dir, []byte(text)); !strings.Contains(fmt.Sprint(errs), want) {
			t.Errorf("%s: got %v, want %q", text, errs, want)
		}
	}
}
