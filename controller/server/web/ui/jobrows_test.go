package ui

import (
	"strings"
	"testing"

	"volant/controller/server/setup/jobs"
)

func TestJobRowsOfPipelines(t *testing.T) {
	f, errs := jobs.Parse(".", []byte(`jobs:
  release: {steps: [site, {approve: leads}, site], on_failure: site}
  site:
    playbook: jobrows_test.go
    rollout: {waves: [canary, 2, {approve: ops}, 100%], by: zone, max_failures: 1.5%, gates: {name: up, query: up, min: 1}}
`))
	if errs != nil {
		t.Fatal(errs)
	}
	for i, want := range []string{
		"Steps=site, approval by leads, site;Step on failure=site;",
		"Held to a plan=yes;Waves=canary, 2, approval by ops, 100%;Failure domain=zone;Failure budget=1.5%;Gate up=up, min 1, host label instance;On failure=halt;",
	} {
		rows, err := jobRows(f.Jobs[i])
		got := ""
		for _, row := range rows {
			got += row[0] + "=" + row[1] + ";"
		}
		if err != nil || !strings.Contains(got, want) {
			t.Errorf("got %s, %v, want %s", got, err, want)
		}
	}
}
