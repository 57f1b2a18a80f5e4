package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWatchKey(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "site.yml"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for job, want := range map[string]string{
		"{}":                        "&{true}",
		"{watch: true}":             "&{false}",
		"{watch: {}}":               "&{false}",
		"{watch: false}":            "<nil>",
		"{steps: [b]}":              "<nil>",
		"{steps: [b], watch: true}": "watch cannot be combined with steps",
		"{watch: always}":           "must be true, false or {root: true}",
		"{watch: {roots: true}}":    "roots",
	} {
		f, errs := Parse(dir, []byte("defaults: {playbook: site.yml, watch: {root: true}}\njobs: {b: {}, a: "+job+"}\n"))
		got := fmt.Sprint(errs)
		if len(errs) == 0 {
			got = fmt.Sprint(f.Jobs[0].Watch.Model())
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", job, got, want)
		}
	}
}
