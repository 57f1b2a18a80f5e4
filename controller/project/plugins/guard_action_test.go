package plugins

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"volant/actions"
	"volant/controller/project/lang/playbook"
	"volant/controller/project/lang/template"
	"volant/controller/project/lang/trust"
	"volant/internal/py/value"
	"volant/internal/testkit/testneed"
	"volant/stage"
)

// fakeRun is a task on a host that takes what it is sent.
type fakeRun struct {
	actions.Controller
	actions.Host
	scope *template.Scope
	vars  mixed
	dir   string
	sent  []string
	task  *playbook.Task
	login *value.Dict // variables of the connection
}

func (f *fakeRun) Basedir() string { return f.dir + "/play" }

func (f *fakeRun) PluginScope() (*template.Scope, func(bool)) { return f.scope, func(bool) {} }

func (f *fakeRun) PluginSetDiff(bool) {}

func (f *fakeRun) PluginTask() (task *playbook.Task, connection, shell string) {
	f.task = cmp.Or(f.task, &playbook.Task{Pos: value.Pos{File: f.Basedir() + "/site.yml"}, Parent: &playbook.Block{Play: &playbook.Play{}}})
	return f.task, "ssh", "sh"
}

func (f *fakeRun) PluginKeywords() (written playbook.Keywords, resolved *value.Dict, untrusted []any) {
	return nil, value.NewDict(0), nil
}

func (f *fakeRun) PluginLogin([]string) (keywords, variables *value.Dict, untrusted []any, err error) {
	keywords = value.DictOf("password", nil, "become_pass", nil, "private_key_file", nil, "timeout", int64(10),
		"ssh_common_args", "-ossh_common_args", "ssh_extra_args", "-ossh_extra_args")
	variables = value.DictOf("ansible_ssh_args", "-ossh_args")
	if f.login != nil {
		variables.Update(f.login)
	}
	return keywords, variables, nil, nil
}

func (f *fakeRun) Open(path string, _ bool) (actions.Source, error) {
	b, err := os.ReadFile(path)
	f.sent = append(f.sent, string(b))
	return actions.Source{File: stage.BytesFile("", "", b)}, err
}

func (f *fakeRun) Module(_ context.Context, name string, args *value.Dict, _ ...stage.File) (actions.Result, error) {
	path, _ := args.Str("path")
	f.sent = append(f.sent, name+" "+path)
	return value.DictOf("changed", true), nil
}

func (f *fakeRun) Raw(_ context.Context, cmd, _ string, _ ...stage.File) (actions.Result, error) {
	f.sent = append(f.sent, cmd)
	out := ""
	if tmp := regexp.MustCompile(`echo (ansible-tmp-[\w.-]+)=`).FindStringSubmatch(cmd); tmp != nil {
		out = tmp[1] + "=/tmp/" + tmp[1]
	}
	return value.DictOf("rc", int64(0), "stdout", out, "stderr", ""), nil
}

func (f *fakeRun) Get(_ context.Context, _ string, sink stage.Sink) error { return sink.Close(nil) }

// run runs an action whose arguments named in marked hold a host's text.
func (g *guarded) run(t *testing.T, action string, args, host *value.Dict, marked ...string) (string, error) {
	t.Helper()
	v := mixed{vars{value.DictOf("inventory_hostname", "h1", "sends_own", trust.Keep(g.dir+"/data/own.txt"))}, map[string]any{}}
	for k, e := range host.All() {
		v.host[k.(string)] = e
	}
	hosts := value.DictOf("h1", value.DictOf("inventory_hostname", "h1", "ansible_host", "192.0.2.1"))
	for _, name := range []string{"localhost", "127.0.0.1", "::1"} {
		hosts.Set(name, value.NewDict(0))
	}
	v.d.Set("ansible_facts", value.NewDict(0))
	v.d.Set("ansible_playbook_python", trust.Keep(g.h.opt.Python))
	v.d.Set("ansible_python_interpreter", trust.Keep(g.h.opt.Python))
	v.d.Set("hostvars", hosts)
	v.d.Set("groups", value.DictOf("all", value.ListOf("h1")))
	v.d.Set("ansible_rsync_path", trust.Keep(g.dir+"/rsync"))
	e := template.New(template.Options{Plugins: g.h, Lookups: g.h.Lookup})
	f := &fakeRun{vars: v, dir: g.dir, scope: e.Scope(t.Context(), v, template.ScopeOptions{Basedir: g.dir + "/play"})}
	spec, ok := g.h.Action(action)
	if !ok {
		t.Fatalf("no action %s", action)
	}
	task := &actions.Task{Action: action, Args: args, RawArgs: value.NewDict(0), Hostname: "h1", Marked: func(arg string) bool {
		return strings.Contains(" "+strings.Join(marked, " ")+" ", " "+arg+" ")
	}}
	res, err := spec.Run(t.Context(), &actions.Run{Task: task, Host: f, Controller: f})
	return fmt.Sprint(value.Repr(res), f.sent), err
}

// checkAction expects want in an action's output, or a refusal if want is empty.
func checkAction(t *testing.T, what, out string, err error, want string) {
	t.Helper()
	if want == "" && (err == nil || !strings.Contains(err.Error(), "was named by a managed host")) {
		t.Errorf("%s: %v; want a refusal: %s", what, err, out)
	}
	if want != "" && (err != nil || !strings.Contains(out, want)) {
		t.Errorf("%s: %v; want %s: %s", what, err, want, out)
	}
}

// TestActionsThatRead: an action plugin reads and sends what the operator named, and nothing that a
// host named.
func TestActionsThatRead(t *testing.T) {
	g := guardedProject(t)
	own, secret := g.dir+"/data/own.txt", g.dir+"/private/secret.txt"
	none := value.NewDict(0)
	for way, want := range map[string]string{
		"needle": "text of own.txt", "transfer": "text of own.txt", "read": "text of own.txt", "fetch": "{", "remote": "file " + own,
		"local": "'exists': True", "local command": "text of own.txt",
	} {
		out, err := g.run(t, "ansible.legacy.sends", value.DictOf("src", own, "way", way, "more", secret), none, "more")
		checkAction(t, way+" beside a host's data", out, err, want)
		out, err = g.run(t, "ansible.legacy.sends", value.DictOf("src", trust.Keep(own), "way", way, "more", secret), none, "src", "more")
		checkAction(t, way+" of a name known as the operator's", out, err, want)
		if way == "fetch" {
			if err := os.WriteFile(own, []byte("text of own.txt"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		refusal := ""
		if way == "remote" {
			refusal = "file " + secret
		}
		out, err = g.run(t, "ansible.legacy.sends", value.DictOf("src", secret, "way", way), none, "src")
		checkAction(t, way+" of a host's name", out, err, refusal)
		out, err = g.run(t, "ansible.legacy.sends", value.DictOf("way", way), value.DictOf("sends_src", secret))
		checkAction(t, way+" of a host's variable", out, err, refusal)
	}
	out, err := g.run(t, "ansible.legacy.sends", value.DictOf("src", "near.txt", "way", "needle"), none, "src")
	checkAction(t, "a name below the searched directories", out, err, "text of near.txt")
	out, err = g.run(t, "ansible.legacy.sends", value.DictOf("src", "../../private/secret.txt", "way", "needle"), none, "src")
	checkAction(t, "a name above them", out, err, "")
}

// TestCollectionActionsReadOnlyOperatorPaths is TestActionsThatRead for ansible.posix.
func TestCollectionActionsReadOnlyOperatorPaths(t *testing.T) {
	testneed.Programs(t, "ssh", "rsync")
	g := guardedProject(t)
	if len(g.h.opt.Collections) == 0 {
		t.Skip("no collections: set VOLANT_TEST_COLLECTIONS")
	}
	own, secret := g.dir+"/data/own.txt", g.dir+"/private/secret.txt"
	none := value.NewDict(0)
	// In place of rsync: it prints its arguments.
	if err := os.WriteFile(g.dir+"/rsync", []byte("#!/bin/sh\necho \"$@\"\n"), 0o700); err != nil { //nolint:gosec // it is run
		t.Fatal(err)
	}
	for _, c := range []struct {
		args   *value.Dict
		marked string
		want   string
	}{
		{value.DictOf("src", own, "dest", secret), "dest", own},
		{value.DictOf("src", secret, "dest", own), "src", ""},
		{value.DictOf("src", own, "dest", "/srv", "rsync_timeout", "soon"), "", "unable to convert to int"},
		{value.DictOf("src", own, "dest", "/srv", "use_ssh_args", true), "", "-ossh_args -ossh_common_args -ossh_extra_args"},
		{value.DictOf("src", secret, "dest", own, "mode", "pull"), "src", own},
		{value.DictOf("src", own, "dest", secret, "mode", "pull"), "dest", ""},
		{value.DictOf("src", own, "dest", "/srv", "rsync_opts", value.ListOf("--rsh="+secret)), "rsync_opts", ""},
	} {
		out, err := g.run(t, "ansible.posix.synchronize", c.args, none, c.marked)
		checkAction(t, "synchronize "+value.Repr(c.args), out, err, c.want)
	}
	out, err := g.run(t, "ansible.posix.patch", value.DictOf("src", own, "dest", secret), none, "dest")
	checkAction(t, "patch", out, err, "text of own.txt")
	out, err = g.run(t, "ansible.posix.patch", value.DictOf("src", secret, "dest", own), none, "src")
	checkAction(t, "patch", out, err, "")
}
