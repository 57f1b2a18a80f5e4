package main

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/controller/cli"
	"volant/controller/engine/run"
	"volant/controller/server/model"
	"volant/internal/py/argparse"
	"volant/wire"
)

// sentWithOn runs a command line with --on against a server that refuses every launch. It returns
// the body of the launch, empty if there was none.
func sentWithOn(t *testing.T, env, files map[string]string, command string, args ...string) (body string, p *cli.Process, err error) {
	t.Helper()
	sent := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(model.ReleaseHeader, wire.Number)
		if r.Method == http.MethodGet {
			_, _ = io.WriteString(w, map[string]string{
				"/api/v2/jobs/infra/site": `{"prompts": [{"name": "word", "type": "text"}, {"name": "n", "type": "number"}, {"name": "b", "type": "bool"}, {"name": "l", "type": "multiselect"}]}`,
				"/api/v2/jobs/infra/open": `{"launch": {"inventories": ["e"], "ref": true, "skip_tags": true, "tags": true, "verbosity": true}}`,
			}[r.URL.Path])
			return
		}
		b, _ := io.ReadAll(r.Body)
		sent <- string(b)
		w.WriteHeader(http.StatusConflict)
	}))
	defer server.Close()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	args = append([]string{"--on", server.URL}, args...)
	p = &cli.Process{
		App: newApp(), Name: "volant " + command, Command: command, Args: args, Dir: dir, Home: dir, Stdout: io.Discard, Stderr: &strings.Builder{},
		Getenv: func(name string) (string, bool) { v, ok := env[name]; return v, ok },
	}
	err = commands[command].Run(t.Context(), p, args)
	select {
	case body = <-sent:
	default:
	}
	return body, p, err
}

func isUsageError(err error) bool {
	e, ok := errors.AsType[*cli.Exit](err)
	return ok && e.Code == run.CodeUsage
}

// TestEveryOptionWithOn expects each option of the real parsers to be forwarded or refused. A new
// option fails it until it is listed here.
func TestEveryOptionWithOn(t *testing.T) {
	const shared = `--private-key --user --connection --timeout --ssh-common-args --sftp-extra-args --scp-extra-args --ssh-extra-args --ask-pass
		--connection-password-file --become-method --ask-become-pass --become-password-file --inventory --list-hosts --flush-cache --vault-id
		--ask-vault-password --vault-password-file --module-path --metrics-file --report --profile --unsupported --revert-on-lockout --locked `
	tables := map[string]struct {
		target    string
		forwarded map[string]string // what the request has; "" for options of the local display
		refused   string
	}{
		"playbook": {
			"infra/site",
			map[string]string{
				"--limit": `"limit":"a=7"`, "--check": `"check":true`, "--extra-vars": `"answers":{"a":"7"}`, "--reason": `"reason":"a=7"`,
				"--ignore-windows": `"force":true`, "--verbose": "", "--grouped": "",
			},
			shared + "--ref --tags --skip-tags --start-at-task --step --syntax-check --list-tasks --list-tags --force-handlers --become --become-user --forks --diff --resume" +
				" --verify --drain --undrain",
		},
		"adhoc": {
			"infra/web",
			map[string]string{
				"--limit": `"limit":"a=7"`, "--check": `"check":true`, "--reason": `"reason":"a=7"`, "--ignore-windows": `"force":true`, "--verbose": "", "--grouped": "",
				"--module-name": `"module":"a=7"`, "--args": `"args":"a=7"`, "--become": `"become":true`, "--become-user": `"become_user":"a=7"`,
				"--diff": `"diff":true`, "--forks": `"forks":7`, "--task-timeout": `"timeout_seconds":7`, "--one-line": `"one_line":true`,
			},
			shared + "--extra-vars --poll --background --tree --playbook-dir --args-file",
		},
	}
	for command, table := range tables {
		_, p, _ := sentWithOn(t, nil, nil, command, table.target)
		for _, o := range p.Grammar.Options {
			long := o.Names[slices.IndexFunc(o.Names, func(n string) bool { return strings.HasPrefix(n, "--") })]
			if o.Kind == argparse.Help || o.Kind == argparse.Version || long == "--on" {
				continue
			}
			for _, name := range o.Names {
				args := []string{table.target, name}
				switch {
				case o.Kind != argparse.Value:
				case o.Int:
					args = append(args, "7")
				case long == "--revert-on-lockout":
					args = append(args, "90s")
				case len(o.Choices) > 0:
					args = append(args, o.Choices[0])
				default:
					args = append(args, "a=7")
				}
				body, _, err := sentWithOn(t, nil, nil, command, args...)
				switch want, forwarded := table.forwarded[long]; {
				case forwarded:
					if body == "" || !strings.Contains(body, want) {
						t.Errorf("%s %s: want a request with %s, got %q and %v", command, name, want, body, err)
					}
				case !slices.Contains(strings.Fields(table.refused), long):
					t.Errorf("%s %s: want it listed as forwarded or as refused", command, long)
				case body != "" || !isUsageError(err) || !strings.Contains(err.Error(), long+" cannot be used with --on"):
					t.Errorf("%s %s: want it refused, got the request %q and %v", command, name, body, err)
				}
			}
		}
	}
}

// TestValuesWithOn expects values, arguments and settings that the server cannot honor to be refused.
func TestValuesWithOn(t *testing.T) {
	files := map[string]string{"vars.yml": "word: yes please\nb: true\n", "hosts": "web1\n"}
	for _, c := range []struct{ line, env, cfg, want string }{ // "|" separates arguments; no want: refused
		{line: "playbook|infra/site|infra/other"},
		{line: "playbook|infra/"},
		{line: "playbook|infra/.."},
		{line: "playbook|infra/site|--syntax"},
		{line: "playbook|infra/site|--tags="},
		{line: "playbook|infra/site|--limit|"},
		{line: "playbook|infra/site|-l| , "},
		{line: "playbook|infra/site|-l|web|-l| "},
		{line: "playbook|infra/site|-l|@hosts"},
		{line: "playbook|infra/site|-l|web:!@hosts"},
		{line: "playbook|infra/site|-l|web\xff"},
		{line: "playbook|infra/site|-e|word"},
		{line: "playbook|infra/site|-e|word={{ x }}"},
		{line: `playbook|infra/site|-e|{"word": ["a"]}`},
		{line: `playbook|infra/site|-e|{"word": null}`},
		{line: `playbook|infra/site|-e|{"word": false}`},
		{line: "playbook|infra/site", env: "ANSIBLE_RUN_TAGS=a"},
		{line: "playbook|infra/site", env: "ANSIBLE_SKIP_TAGS=a"},
		{line: "playbook|infra/site", env: "ANSIBLE_INVENTORY=staging"},
		{line: "playbook|infra/site", cfg: "[tags]\nskip = a"},
		{line: "adhoc|infra/web|--limit="},
		{line: "adhoc|infra/ "},
		{line: "adhoc|infra/web|infra/db"},
		{line: "adhoc|infra/web|-f|0"},
		{line: "adhoc|infra/web|--task-timeout=-1"},
		{line: "adhoc|infra/web", env: "ANSIBLE_BECOME_USER=joe"},
		{line: "playbook|infra/open|--tags=a,"},
		{line: "playbook|infra/open|--ref="},
		{line: "playbook|infra/open|-i|a|-i|b"},
		{line: `playbook|infra/site|-e|{"l": ["{{ x }}"]}`},
		{line: `playbook|infra/site|-e|{"l": ["a", 2]}`, want: `{"answers":{"l":"[\"a\",\"2\"]"}}`},
		{line: "playbook|infra/site|-vv", want: `{}`},
		{line: "playbook|infra/open|-t|a,b|-t|c|--skip-tags|d|-i|e|--ref|f|-vvvvv", want: `{"ref":"f","tags":["a","b","c"],"skip_tags":["d"],"verbosity":4,"inventory":"e"}`},
		{line: "playbook|infra/site|-CD", want: `{"check":true}`},
		{line: "playbook|infra/site", env: "ANSIBLE_RUN_TAGS=all", cfg: "[defaults]\ninventory = hosts", want: `{}`},
		{line: `playbook|infra/site|-e|@vars.yml|-e|{"n": 1.5}`, want: `{"answers":{"b":"True","n":"1.5","word":"yes please"}}`},
		{line: `playbook|infra/site|-e|{word: !unsafe "{{ x }}"}`, want: `{"answers":{"word":"{{ x }}"}}`},
		{line: "adhoc|infra/web", env: "ANSIBLE_MODULE_ARGS=id", want: `{"pattern":"web","module":"command","args":"id"}`},
	} {
		name, text, _ := strings.Cut(c.env, "=")
		files["ansible.cfg"] = c.cfg
		args := strings.Split(c.line, "|")
		body, _, err := sentWithOn(t, map[string]string{name: text}, files, args[0], args[1:]...)
		if body != c.want || c.want == "" && !isUsageError(err) {
			t.Errorf("%+v: got the request %q and %v", c, body, err)
		}
	}
	// An empty variable in a script must not start a local run.
	for _, command := range []string{"playbook", "adhoc"} {
		if _, _, err := sentWithOn(t, nil, nil, command, "--on", "", "infra/site"); err == nil || !strings.Contains(err.Error(), "--on: ") {
			t.Errorf("%s --on '': want an error about the address, got %v", command, err)
		}
	}
}

func TestOnMentionsLocalSettingsOnlyOutsideAProject(t *testing.T) {
	for other, want := range map[string]bool{"site.yml": true, "volant.yml": false} {
		files := map[string]string{"ansible.cfg": "[defaults]\ninventory = hosts", other: ""}
		_, p, _ := sentWithOn(t, nil, files, "playbook", "infra/site")

		stderr := p.Stderr.(*strings.Builder).String()
		if got := strings.Contains(stderr, "are not sent"); got != want {
			t.Errorf("beside %s: got the note = %t, want %t:\n%s", other, got, want, stderr)
		}
	}
}

func TestRollbackIgnoresWindowsUnderBothNames(t *testing.T) {
	for _, option := range []string{"--ignore-windows", "--force"} {
		body, _, err := sentWithOn(t, nil, nil, "rollback", "infra/site", option, "--reason", "outage")
		if !strings.Contains(body, `"force":true`) {
			t.Errorf("%s: sent %q, want force; error: %v", option, body, err)
		}
	}
}
