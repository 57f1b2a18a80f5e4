package jobs

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/model"
)

func TestHealthPlaybooks(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"site.yml", "v.yml", "d.yml", "u.yml"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const defaults = "defaults: {verify: v.yml, drain: d.yml, undrain: u.yml}\n"
	for keys, c := range map[string]struct {
		want    model.HealthPlaybooks
		mistake string
	}{
		"":                       {want: model.HealthPlaybooks{Verify: "v.yml", Drain: "d.yml", Undrain: "u.yml"}},
		`drain: "", undrain: ""`: {want: model.HealthPlaybooks{Verify: "v.yml"}},
		`undrain: ""`:            {mistake: "drain requires undrain"},
		`drain: ""`:              {mistake: "undrain requires drain"},
		"verify: no.yml":         {mistake: "The verify playbook no.yml of the job site does not exist."},
		"drain: ../d.yml":        {mistake: "is outside the project"},
	} {
		f, errs := Parse(dir, []byte(defaults+"adhoc:\njobs:\n  all: {steps: [site]}\n  site: {playbook: site.yml, "+keys+"}\n"))
		if c.mistake != "" {
			if len(errs) != 1 || !strings.Contains(Line(errs[0]), c.mistake) {
				t.Errorf("%s: expected %q, got %v", keys, c.mistake, errs)
			}
			continue
		}
		if len(errs) > 0 || f.Jobs[2].Health() != c.want {
			t.Fatalf("%s: expected %+v, got %+v, %v", keys, c.want, f.Jobs[2].Health(), errs)
		}
		for _, other := range f.Jobs[:2] {
			if paths := other.Health().HealthPaths(); len(paths) > 0 {
				t.Errorf("expected %s to ignore the defaults, got %q", other.Name, paths)
			}
		}
	}
}
