package record

import "testing"

func TestFindingsOfUnitsAndPackagesHaveADiff(t *testing.T) {
	for result, want := range map[string]string{
		`{"name":"cron","state":"started","enabled":true,"status":{"ActiveState":"inactive","UnitFileState":"enabled"}}`: "-cron: inactive\n+cron: started\n",
		`{"name":"cron","state":"started","enabled":true,"status":{"ActiveState":"active","UnitFileState":"disabled"}}`:  "-cron: disabled\n+cron: enabled\n",
		`{"name":"cron","state":"started","status":{"ActiveState":"active"}}`:                                            "", // a restart
		`{"results":["Installed: tree-2.1.0-1.x86_64"]}`:                                                                 "+Installed: tree-2.1.0-1.x86_64\n",
		`{"status":200,"msg":"ActiveState"}`:                                                                             "",
	} {
		f := &Finding{Hosts: []string{"h1"}}
		NewBuilder(&Summary{}).change(f, []*Result{{Host: "h1", Outcome: string(Changed), Result: []byte(result)}})
		if f.Diff != want {
			t.Errorf("%s: expected the diff %q, got %q", result, want, f.Diff)
		}
	}
}
