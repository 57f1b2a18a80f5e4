package jobs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestScheduleOptions(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "site.yml"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	const job = "jobs:\n  site:\n    playbook: site.yml\n    vars: {a: 1, b: 1}\n    secrets: {db: db}\n" +
		"    prompts: {pin: {type: secret}, size: {choices: [s, m]}}\n    schedules: "
	for schedules, want := range map[string]string{
		"{at: 2027-01-15 02:00}":                       "zone is required",
		"{at: 2027-02-30 02:00, zone: UTC}":            "not a date",
		"{at: 2027-01-15 02:00, zone: UTC, every: 1h}": "cannot be combined",
		"{at: 9999-12-31 23:59, zone: UTC}":            "after the year 2999",
		"{every: 1h, limit: ''}":                       "limit is empty",
		"{every: 1h, limit: 'web,&@hosts'}":            "cannot refer to a file",
		"{every: 1h, limit: web, catch_up: 1d}":        "catch_up",
		"{every: 1h, vars: {pin: 1}}":                  "is a secret",
		"{every: 1h, vars: {db: 1}}":                   "is a secret",
		"{every: 1h, vars: {size: xl}}":                "invalid value",
		"{every: 1h, vars: {size: }}":                  "invalid value",
		"{every: 1h, limit: '\u00a0'}":                 "limit is empty",
		"{every: 1h, name: a/b}":                       "the name",
		"[{every: 1h, name: a}, {every: 2h, name: a}]": "same name",
		"[{every: 1h, name: a}, {every: 1h, name: b}]": "same times",
	} {
		if _, errs := Parse(dir, []byte(job+schedules)); len(errs) != 1 || !strings.Contains(Line(errs[0]), want) || !strings.Contains(Line(errs[0]), ":7:") {
			t.Errorf("%s: got %v, want %q in line 7", schedules, errs, want)
		}
	}
	f, errs := Parse(dir, []byte(job+"[{at: 2020-01-15 02:00:00, zone: UTC, vars: {b: yes, size: m}}]"))
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	j := f.Jobs[0]
	if with := j.With(&j.Schedules[0]); with.Vars["a"] != 1 || with.Vars["b"] != true || with.Prompts["size"].Default != "m" || j.Vars["b"] != 1 || j.Prompts["size"].Default != nil {
		t.Errorf("got %+v from %+v, want the schedule's values in a copy", with, j)
	}
}
