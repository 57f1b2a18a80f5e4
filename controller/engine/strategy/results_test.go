package strategy_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/engine/strategy"
	"volant/controller/project/compat"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
	"volant/wire"
)

// echoing answers ping with the JSON in its argument, in which ' stands for ".
func echoing(_ context.Context, _ string, t *wire.Task) (*value.Dict, error) {
	data, _ := t.Args.Str("data")
	v, err := pyjson.DecodeString(strings.ReplaceAll(data, "'", `"`))
	if err != nil {
		return nil, err
	}
	res := v.(*value.Dict)
	res.Set("_ansible_parsed", true)
	return res, nil
}

func behaving(version string) func(*strategy.Options) {
	return func(o *strategy.Options) { o.Behavior = compat.Of(version) }
}

// The .txt files have lines of the output of ansible-playbook for the same playbook.
func TestResultsMatchAnsibleCore(t *testing.T) {
	for _, tc := range []struct{ playbook, version, recorded string }{
		{"results", "2.19", "2.19"},
		{"results", "2.20", "2.19"}, // the two versions agree
		{"results", "2.21", "2.21"},
		{"results", "2.22", "2.22"},
		{"projections", "2.22", "2.22"},
	} {
		t.Run(tc.playbook+"-"+tc.version, func(t *testing.T) {
			site, err := os.ReadFile(filepath.Join("testdata", tc.playbook+".yml"))
			if err != nil {
				t.Fatal(err)
			}
			want, err := os.ReadFile(filepath.Join("testdata", tc.playbook+"-"+tc.recorded+".txt"))
			if err != nil {
				t.Fatal(err)
			}
			_, out, err := run(t.Context(), t, "h1\nother\n", string(site), &scripted{answer: echoing}, behaving(tc.version))
			if err != nil {
				t.Fatal(err)
			}
			got := lines(out, `    "msg": "r`, "FAILED - RETRYING", "[ERROR]", "[WARNING]", "ok: [h1] => (item=a", "h1  ")
			if diff := cmp.Diff(strings.Split(strings.TrimSpace(string(want)), "\n"), got); diff != "" {
				t.Errorf("output differs from ansible-core's (-want +got):\n%s", diff)
			}
		})
	}
}
