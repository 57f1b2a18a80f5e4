package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestUnknownSettingsHavePlaceAndSuggestion(t *testing.T) {
	for _, c := range []struct {
		file, environ string
		want          []string // line, unknown name and suggestion
	}{
		{file: "[volant]\nagent = transient\nreach = any\n[vault]\nagent = 1\n[volent]\ncolor = 1\n"},
		{file: "[volant]\n\nagnet = transient\n", want: []string{"3 agnet agent"}},
		{file: "[volant]\nvolant_agent = none\n", want: []string{"2 volant_agent agent"}},
		{file: "[volant]\nagnet = resident\n", want: []string{"2 agnet agent"}},
		{file: "[volant]\nagnet = transient\nagent = resident\n", want: []string{"2 agnet agent"}},
		{file: "[volant]\nfrobnicate = hunter2\n", want: []string{"2 frobnicate "}},
		{file: "[vollant]\nagent = transient\n", want: []string{"1 vollant volant"}},
		{file: "[Volant]\nundo = false\n", want: []string{"1 Volant volant"}},
		{file: "[defaults]\nagent = transient\n", want: []string{"2  "}},
		{environ: "VOLANT_AGNET=transient", want: []string{"0 VOLANT_AGNET VOLANT_AGENT"}},
		{environ: "VOLANT_REPROT=hunter2", want: []string{"0 VOLANT_REPROT VOLANT_REPORT"}},
		{environ: "VOLANT_AGENT=none VOLANT_AGENT_HOME=/a VOLANT_JOB=a VOLANT_RECORD_FILE=a VOLANT_UNDO_YES=1 AGNET=none"},
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "ansible.cfg")
		if err := os.WriteFile(file, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, err := Load(Source{Getenv: func(string) (string, bool) { return "", false }, Dir: dir, Home: dir, File: file})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, u := range cfg.FindUnknown(strings.Fields(c.environ)) {
			got = append(got, fmt.Sprintf("%d %s %s", u.Pos.Line, u.Suggestion.Unknown, u.Suggestion.Meant))
			if strings.Contains(u.Msg, "hunter2") {
				t.Errorf("want no value in %q", u.Msg)
			}
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%q %s: unknown settings (-want +got):\n%s", c.file, c.environ, diff)
		}
	}
}
