package setupcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/bootstrap"
	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/project/union"
)

func TestAdviseNamesTheCoreThatRunsUse(t *testing.T) {
	home := t.TempDir()
	older := filepath.Join(home, "older", "ansible")
	for _, dir := range []string{"modules", "module_utils"} {
		if err := os.MkdirAll(filepath.Join(older, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range map[string]string{"release.py": "__version__ = '2.19.15'\n", "module_utils/basic.py": ""} {
		if err := os.WriteFile(filepath.Join(older, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	getenv := func(name string) (string, bool) {
		v, ok := map[string]string{"VOLANT_ANSIBLE_CORE": older}[name]
		return v, ok
	}
	app := &cli.App{Agents: func() (none bootstrap.Binaries) { return none }}
	s, err := cli.Configure(&cli.Process{App: app, Stdout: &out, Stderr: &out, Getenv: getenv, Dir: home, Home: home}, 0)
	if err != nil {
		t.Fatal(err)
	}
	advise(s, &union.Core{Path: filepath.Join(home, "new"), Version: "2.22.0"})
	got := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"will not use ansible-core 2.22.0", "`core_behavior = auto` means 2.19", "To use 2.22.0", "`ansible_core = " + coreDir(s) + "`"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in: %s", want, got)
		}
	}
}

func TestReplacementNoticeSaysWhoIsAffected(t *testing.T) {
	shared := replacementNotice(run.SystemCore, "2.19.15", "2.16")
	for _, want := range []string{"ansible-core 2.19.15 in " + run.SystemCore + " with 2.16", "all users", "`volant setup --core 2.19.15`"} {
		if !strings.Contains(shared, want) {
			t.Errorf("want %q in: %s", want, shared)
		}
	}
	if own := replacementNotice("/home/ana/core", "2.19.15", "2.16"); strings.Contains(own, "all users") {
		t.Errorf("want no word of other users in: %s", own)
	}
}
