package extensions

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
	"volant/internal/testkit/kubetest"
)

var actionsOutput = flag.String("actions.output", "", "a directory in which TestCommunityActions saves the output of both engines")

// unrunnableActions are the action plugins of the community package that no test runs, each with
// the reason.
var unrunnableActions = map[string]string{}

// actionsOfModules are the action plugins that run for a module of another name: by the prefix of
// a network module, by the routing of its collection, or as the base class of such an action.
var actionsOfModules = map[string][]string{
	"ansible.netcommon.grpc_get":          {"ansible.netcommon.grpc"},
	"ansible.netcommon.netconf_get":       {"ansible.netcommon.netconf"},
	"arista.eos.eos_command":              {"arista.eos.eos"},
	"cisco.ios.ios_command":               {"cisco.ios.ios", "ansible.netcommon.network"},
	"cisco.iosxr.iosxr_command":           {"cisco.iosxr.iosxr"},
	"cisco.nxos.nxos_command":             {"cisco.nxos.nxos"},
	"f5networks.f5_modules.bigip_command": {"f5networks.f5_modules.bigip"},
	"junipernetworks.junos.junos_command": {"junipernetworks.junos.junos"},
	"vyos.vyos.vyos_command":              {"vyos.vyos.vyos"},
}

// TestCommunityActions runs every action plugin of the community package, and those of ARA, with
// ansible-core and with Volant. The projects are in testdata/actions.
func TestCommunityActions(t *testing.T) {
	if *communityVenv == "" {
		t.Skip("needs the community package: make check NAME=plugins")
	}
	if !harness.InPrivateNetwork(t) {
		return
	}
	s := &actionSuite{}

	var halves sync.WaitGroup // which take about the same time
	halves.Go(func() {
		t.Run("synchronize", s.synchronize)
		t.Run("containers", s.containers)
		t.Run("host", s.disposableHost)
		t.Run("kubernetes", s.kubernetes)
		t.Run("sops", s.sops)
	})
	halves.Go(func() {
		t.Run("utils", s.utils)
		t.Run("devices", s.devices)
		t.Run("generated", s.generated)
		t.Run("ara", s.ara)
	})
	halves.Wait()

	t.Run("none is left out", s.expectAllRan)
}

// actionSuite compares the engines, and records which actions have run.
type actionSuite struct{ ran sync.Map }

// actionCase is a script that must print the same with both engines.
type actionCase struct {
	project string             // the directory in testdata/actions, if any
	prepare func(*harness.Lab) // runs before the script, once for each engine
	script  string
	want    []string // texts that the script prints
}

// taskBanner matches a task that has no name, and the start of its first result.
var taskBanner = regexp.MustCompile(`(?m)^TASK \[(?:\w+ : )?([\w.]+)\] \*+\n(\w*)`)

// varyingValues differ between any two runs: addresses, ports, times, ids and temporary files.
var varyingValues = regexp.MustCompile(strings.Join([]string{
	`\b10\.\d+\.\d+\.\d+\b`, `127\.0\.0\.1:\d{4,}`,
	`\d{4}-\d\d-\d\dT?`, `\d+:\d\d:\d\d(\.\d+)?`, `"(mtime|elapsed|duration)": [\d.]+`,
	`[0-9a-f]{8}-[0-9a-f-]{27}`, `"resourceVersion": "\d+"`, `0x[0-9a-f]{8,}`,
	`/tmp/tmp\w+`, `"src": "[^"]*/\.source"`,
}, "|"))

// errorsLast makes a script print its standard error at the end. ansible-core buffers standard
// output, so the order of the two is arbitrary.
const errorsLast = "exec 2>errors; trap 'cat errors' EXIT\n"

func (s *actionSuite) compare(t *testing.T, c actionCase) {
	t.Helper()
	outputs := map[string][]string{}
	for _, engine := range []string{"ansible-core", "volant"} {
		t.Run(engine, func(t *testing.T) {
			l := actionProject(t, c.project, engine)
			if c.prepare != nil {
				c.prepare(l)
			}
			out, code := l.Run(10*time.Minute, "/bin/bash", "-ec", errorsLast+c.script)
			out = varyingValues.ReplaceAllString(strings.ReplaceAll(out, l.Home, ""), "*")
			if *actionsOutput != "" {
				name := filepath.Join(*actionsOutput, strings.ReplaceAll(t.Name(), "/", "."))
				if err := os.WriteFile(name, []byte(out), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			l.Want(out, code, 0, c.want...)
			outputs[engine] = strings.Split(out, "\n")
		})
	}
	if len(outputs) < 2 {
		return // one has failed, or -run has left it out
	}

	if diff := cmp.Diff(outputs["ansible-core"], outputs["volant"]); diff != "" {
		t.Errorf("-ansible-core +volant:\n%s", diff)
	}
	for _, task := range taskBanner.FindAllStringSubmatch(strings.Join(outputs["volant"], "\n"), -1) {
		if task[2] != "skipping" {
			for _, name := range append([]string{task[1]}, actionsOfModules[task[1]]...) {
				s.ran.Store(name, true)
			}
		}
	}
}

// actionProject adds a directory of testdata/actions to the community project, and puts an engine
// and the programs of scripts/plugins.sh on the PATH.
func actionProject(t *testing.T, project, engine string) *harness.Lab {
	t.Helper()
	l := communityProject(t)
	if project != "" {
		harness.Must(t, nil, "cp", "-r", "testdata/actions/"+project+"/.", l.Home)
		runShell(l, "find . -exec touch -d 2020-01-01 {} +") // rsync reports whether times differ
	}
	path := []string{*communityVenv + "/bin", installed("kubernetes/bin"), installed("sops/bin"), installed("docker/bin"), "/usr/bin:/bin:/usr/sbin"}
	if engine == "volant" {
		useShims(l)
		path = slices.Insert(path, 0, l.Home+"/shims")
	}
	l.Env = append(l.Env, "PATH="+strings.Join(path, ":"))
	return l
}

// installed returns the path of something that scripts/plugins.sh has installed.
func installed(name string) string { return filepath.Join(*communityVenv, "..", name) }

func (s *actionSuite) kubernetes(t *testing.T) {
	s.compare(t, actionCase{
		project: "kubernetes",
		prepare: func(l *harness.Lab) {
			cluster := kubetest.Start(l.T, installed("kubernetes/bin"))
			l.Env = append(l.Env, "CONFIG="+cluster.Kubeconfig)
			l.File("password", "vault-secret")
			runShell(l, `cp "$CONFIG" plain; ansible-vault encrypt --vault-password-file password --output roles/app/files/kubeconfig plain`)
		},
		script: `ansible-playbook -v -i hosts --vault-password-file password -e plain_kubeconfig=$PWD/plain site.yml
			kubectl --kubeconfig plain -n shop get configmaps,deployments -o jsonpath='{range .items[*]}{.metadata.name} {.data}{.spec.replicas}{"\n"}{end}'
			echo "decrypted copies: $(grep -rlF -- "$(grep -o 'token: .*' plain)" . | grep -vx ./plain)."`,
		want: []string{
			`from-chart {"greeting":"hello"}`, `from-file {"origin":"role","patched":"shop"}`, "\nshop 3\n", `"origin": "preview"`,
			"shop-cache", "decrypted copies: .",
		},
	})
}

func (s *actionSuite) utils(t *testing.T) {
	s.compare(t, actionCase{
		project: "utils",
		script:  "ansible-playbook -v -i hosts site.yml",
		want:    []string{"+            8443", `"eth1": {"up": false}`, `"links[1].STATE": "down"`, "'up' was expected", "ignored=3"},
	})
}

func (s *actionSuite) sops(t *testing.T) {
	s.compare(t, actionCase{
		project: "sops",
		script: `. prepare.sh
			ANSIBLE_VARS_ENABLED=host_group_vars,community.sops.sops ansible-playbook -v -i hosts site.yml
			sops decrypt written.sops.yml`,
		want: []string{"lookup from the role", "filter from the role", "from load_vars", `"expression": "one"`, "\nwritten: from the group", "ignored=1"},
	})
}

func (s *actionSuite) ara(t *testing.T) {
	s.compare(t, actionCase{
		project: "ara",
		script: `export ARA_LOG_LEVEL=ERROR
			eval "$(python -m ara.setup.env | grep ANSIBLE_)"
			ansible-playbook -i hosts site.yml
			python -c 'import sqlite3; print(*sqlite3.connect(".ara/server/ansible.sqlite").execute("SELECT name FROM labels ORDER BY name"))'
			ara playbook list --long -f value -c status -c tasks -c results -c records
			ara record list -f value -c key -c type
			for id in 1 2; do ara record show -f value -c value $id; done
			ara task list --long -f value -c status -c name -c action -c lineno
			ara result list -f value -c status`,
		want: []string{"running with 2 records", "released", "\nproduction\n"},
	})
}

// devices runs the plugins that need a device or a service. Each gets as far as the mocks allow.
func (s *actionSuite) devices(t *testing.T) {
	for playbook, want := range map[string][]string{
		"network":    {"Current privilege level is 15", "switch configured ip domain name mock.example"},
		"apis":       {"/restconf/data/system"},
		"windows":    {`"script": "Get-Date"`},
		"controller": {"True False True -----BEGIN PRIVATE KEY-----"},
	} {
		t.Run(playbook, func(t *testing.T) {
			s.compare(t, actionCase{
				project: "devices",
				prepare: startMocks,
				script: `sed -i "s/SWITCH_PORT/$SWITCH_PORT/; s/WEB_PORT/$WEB_PORT/" inventory.yml
					ansible-playbook -v -i inventory.yml ` + playbook + ".yml; grep configured received || true",
				want: want,
			})
		})
	}
}

// generated runs the plugins of two collections that have one for each operation of an API. Each
// validates its arguments, and then fails for lack of an argument or of the vendor's library.
func (s *actionSuite) generated(t *testing.T) {
	// The errors of cisco.meraki have an obj. ansible-core prints its value below the message, and
	// Volant does not, so only the messages and results are compared.
	const withoutDetails = ` >all; grep -E '^(TASK|\[|fatal:|ok:|changed:|one )' all`
	for collection, c := range map[string]struct{ args, filter string }{
		"cisco.dnac":   {"{dnac_host: 127.0.0.1, dnac_port: 9, dnac_password: not-a-secret}", ""},
		"cisco.meraki": {"{meraki_base_url: 'http://127.0.0.1:9', meraki_api_key: not-a-key}", withoutDetails},
	} {
		playbook := "- hosts: all\n  gather_facts: false\n  ignore_errors: true\n  tasks:\n"
		for _, names := range actionPlugins(t) {
			if strings.HasPrefix(names[0], collection+".") {
				playbook += fmt.Sprintf("    - %s: %s\n", names[0], c.args)
			}
		}
		t.Run(collection, func(t *testing.T) {
			s.compare(t, actionCase{
				prepare: func(l *harness.Lab) { l.File("site.yml", playbook) },
				script:  "ansible-playbook -i hosts site.yml" + c.filter,
				want:    []string{"SDK is not installed"},
			})
		})
	}
}

func (s *actionSuite) expectAllRan(t *testing.T) {
	plugins := actionPlugins(t)
	files, ran := 0, 0
	for _, names := range plugins {
		files += len(names)
		hasRun := slices.ContainsFunc(names, func(name string) bool {
			_, found := s.ran.Load(name)
			return found
		})
		if hasRun {
			ran++
		}
		if reason := unrunnableActions[names[0]]; hasRun == (reason != "") {
			t.Errorf("expected %s either to run or to have a reason why it cannot, got ran=%t and %q", names[0], hasRun, reason)
		}
	}
	t.Logf("%d files have %d distinct action plugins, of which %d ran", files, len(plugins), ran)
}

// actionPlugins returns the names of each action plugin of the community package. A plugin has
// several names if a collection has copies of its file.
func actionPlugins(t *testing.T) [][]string {
	t.Helper()
	files, _ := filepath.Glob(*communityVenv + "/lib/*/site-packages/ansible_collections/*/*/plugins/action/[a-z]*.py")
	if len(files) == 0 {
		t.Fatal("the package has no action plugins")
	}

	copies := map[string][]string{}
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		_, name, _ := strings.Cut(strings.TrimSuffix(file, ".py"), "ansible_collections/")
		name = strings.NewReplacer("/plugins/action/", ".", "/", ".").Replace(name)
		key := fmt.Sprint(filepath.Dir(file), sha256.Sum256(source))
		copies[key] = append(copies[key], name)
	}
	return slices.SortedFunc(maps.Values(copies), slices.Compare)
}
