// Package strategytest runs a playbook in the process of a test, on hosts that the test provides.
package strategytest

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/engine/strategy"
	"volant/controller/engine/task"
	"volant/controller/link/reach"
	"volant/controller/project/config"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/compile"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/vars"
	"volant/controller/project/lang/yaml"
	"volant/controller/report/events"
)

// Run writes an inventory and a playbook into dir and runs them. It returns the exit code and the
// output, in which dir is replaced by DIR. Each change edits the options before the run.
func Run(ctx context.Context, t *testing.T, dir, hosts, site string, s task.Transports, change ...func(*strategy.Options)) (int, string, error) {
	t.Helper()
	for name, text := range map[string]string{"hosts": hosts, "site.yml": site, "ansible.cfg": "[defaults]\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cfg, err := config.Load(config.Source{Getenv: func(string) (string, bool) { return "", false }, Dir: dir, Home: dir, File: filepath.Join(dir, "ansible.cfg")})
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	display := events.NewDisplay(&out, &out, nil)
	files := &yaml.Files{Sink: display}
	opt := inventory.Options{Config: cfg, Files: files, Sink: display, Dir: dir}
	inv, err := inventory.Load(ctx, []string{filepath.Join(dir, "hosts")}, opt)
	if err != nil {
		t.Fatal(err)
	}
	engine := template.New(template.Options{Sink: display})
	store := vars.New(vars.Options{Config: cfg, Inventory: inv, Dirs: inventory.NewVarsDirs(opt, inventory.AtTask), Files: files, Engine: engine, Sink: display, Basedir: dir})
	names := &compile.Catalog{Files: files, Lookups: engine.HasLookup}
	loader := &playbook.Loader{Files: files, Render: vars.NewRenderer(ctx, store, engine), Plugins: names, Sink: display}
	o := strategy.Options{Shared: task.Shared{
		Config: cfg, Store: store, Engine: engine, Loader: loader, Names: names, Files: files,
		Bus:       events.NewBus(events.NewScreen(display), events.NewDefault(display, events.DefaultOptions{ShowOK: true, ShowSkipped: true})),
		Transport: s, Login: reach.Login{Connection: "ssh"},
	}}
	for _, c := range change {
		c(&o)
	}
	r := strategy.New(o)
	code, err := r.Run(ctx, func(int) (*playbook.Playbook, error) { return loader.Load(filepath.Join(dir, "site.yml")) }, 1)
	return code, strings.ReplaceAll(out.String(), dir, "DIR"), err
}

// Lines returns the lines of out that begin with one of the prefixes.
func Lines(out string, prefixes ...string) []string {
	var got []string
	for l := range strings.SplitSeq(out, "\n") {
		for _, p := range prefixes {
			if strings.HasPrefix(l, p) {
				got = append(got, strings.TrimRight(l, " *"))
			}
		}
	}
	return got
}

// messages returns the values of the msg lines that debug printed.
func messages(out string) (got []string) {
	for _, l := range Lines(out, `    "msg": `) {
		got = append(got, strings.Trim(strings.TrimPrefix(l, `    "msg": `), `"`))
	}
	return got
}

// WantMessages checks that a run has ended without an error, and what its debug tasks have printed.
func WantMessages(t *testing.T, out string, err error, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, messages(out)); diff != "" || err != nil {
		t.Errorf("error %v, messages differ (-want +got):\n%s\n%s", err, diff, out)
	}
}
