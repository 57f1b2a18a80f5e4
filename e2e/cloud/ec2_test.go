// Package cloud compares real inventory plugins under Volant and ansible-core, against mocks of the
// clouds. For amazon.aws.aws_ec2 it also runs playbooks, with moto's instances as lab hosts.
package cloud

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

func TestMain(m *testing.M) { harness.Main(m) }

func TestEC2Inventory(t *testing.T) {
	harness.SystemTier(t)
	if !inPrivateNetwork(t) {
		return
	}
	f := newFleet(t)

	t.Run("inventory", f.compareInventories)
	t.Run("playbook", f.runPlaybook)
	t.Run("rollout", f.rollOut)
}

// fleet is a project whose inventory is in EC2.
type fleet struct {
	lab       *harness.Lab
	core      string            // the virtual environment with ansible-core, boto3 and moto
	project   string            // a copy of testdata/project
	addresses map[string]string // by host
}

func newFleet(t *testing.T) *fleet {
	t.Helper()
	f := &fleet{
		lab:       harness.NewLab(t, "systemd", "2"),
		core:      filepath.Join(harness.Reference(t), "..", "cloud"),
		project:   t.TempDir(),
		addresses: map[string]string{},
	}
	f.lab.Env = append(f.lab.Env, f.ansibleEnv()...)
	f.lab.Env = append(f.lab.Env, awsEnv...)
	startMoto(t, f.core)

	// The lab's inventory provides only the addresses of the instances and the login.
	static, err := os.ReadFile(f.lab.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	launch := []string{"testdata/launch.py"}
	for _, host := range regexp.MustCompile(`(\S+) ansible_host=(\S+)`).FindAllStringSubmatch(string(static), -1) {
		f.addresses[host[1]] = host[2]
		launch = append(launch, host[1]+"="+host[2])
	}
	harness.Must(t, awsEnv, filepath.Join(f.core, "bin", "python"), launch...)

	_, login, _ := strings.Cut(string(static), "[lab:vars]\n")
	login = regexp.MustCompile(`(?m)^(\w+)=`).ReplaceAllString(login, "$1: ")
	err = errors.Join(
		os.CopyFS(f.project, os.DirFS("testdata/project")),
		os.Mkdir(filepath.Join(f.project, "group_vars"), 0o755),
		os.WriteFile(filepath.Join(f.project, "group_vars", "aws_ec2.yml"), []byte(login), 0o644),
	)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *fleet) ansibleEnv() []string {
	return []string{"VOLANT_ANSIBLE_CORE=" + f.core, "ANSIBLE_COLLECTIONS_PATH=" + filepath.Join(f.core, "collections")}
}

// output is what a program has printed.
type output struct{ Stdout, Stderr string }

// run runs a program in the project, and expects it to succeed.
func (f *fleet) run(t *testing.T, program string, args ...string) output {
	t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = f.project, f.lab.Env, &stdout, &stderr
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, &stdout, &stderr)
	}
	return output{stdout.String(), stderr.String()}
}

func (f *fleet) volant() string { return filepath.Join(f.lab.Bin, "volant") }

func (f *fleet) compareInventories(t *testing.T) {
	for source, group := range map[string]string{"default.aws_ec2.yml": "aws_ec2", "fleet.aws_ec2.yml": "role_web_server"} {
		want := f.run(t, filepath.Join(f.core, "bin", "ansible-inventory"), "-i", source, "--list")
		if !strings.Contains(want.Stdout, group) || !strings.Contains(want.Stdout, f.addresses["h2"]) {
			t.Fatalf("%s: expected ansible-core to list the instances in %s, got %s", source, group, want)
		}
		got := f.run(t, f.volant(), "inventory", "-i", source, "--list")
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-ansible-core +volant):\n%s", source, diff)
		}
	}
}

func (f *fleet) runPlaybook(t *testing.T) {
	f.run(t, f.volant(), "playbook", "-i", "fleet.aws_ec2.yml", "site.yml", "-e", "release=playbook")
	f.expectRelease(t, "playbook")
}

func (f *fleet) rollOut(t *testing.T) {
	config := f.lab.File("server/server.yml", fmt.Sprintf("listen: 127.0.0.1:0\nprojects: {infra: {path: %q}}\n", f.project))
	data := filepath.Dir(config)
	secret := harness.ServerCommand(data, "secret", "set", "aws", "--projects", "infra")
	secret.Stdin = strings.NewReader("not-a-secret")
	if out, err := secret.CombinedOutput(); err != nil {
		t.Fatalf("setting the secret: %v\n%s", err, out)
	}

	// The server gets the credentials and the endpoint only from the job.
	cmd := harness.ServerCommand(data)
	cmd.Env = append(harness.ServerEnviron(t.TempDir()), f.ansibleEnv()...)
	server := harness.StartServer(t, cmd)
	user := harness.ServerLogin(t, &http.Client{}, server.URL+server.FirstLink(), "ana")
	testwait.Until(t, "the server has loaded the job", func() bool {
		return user.Get(server.URL+"/api/v2/jobs/infra/site").Err() == nil
	})

	var request struct {
		ID     int64
		Status string
	}
	if err := user.Call(server.URL+"/api/v2/jobs/infra/site/launch", "{}", &request); err != nil {
		t.Fatal(err)
	}
	path := fmt.Sprint(server.URL, "/api/v2/requests/", request.ID)
	finished := testwait.Poll(harness.Patience*time.Minute, func() bool {
		return user.Call(path, "", &request) == nil && request.Status == "finished"
	})
	if !finished {
		t.Fatalf("expected the request to finish, got %s", user.Get(path).Body)
	}

	var rollout struct {
		Status string
		Stages []struct{ Hosts []string }
	}
	path = strings.Replace(path, "requests", "pipelines", 1)
	if err := user.Call(path, "", &rollout); err != nil {
		t.Fatal(err)
	}
	if rollout.Status != "succeeded" || len(rollout.Stages) != 2 || len(rollout.Stages[0].Hosts) != 1 {
		t.Fatalf("expected two successful waves of one host, got %s", user.Get(path).Body)
	}
	f.expectRelease(t, "rollout")
}

// expectRelease checks that each host has the variables of its own instance, with the tag as text.
func (f *fleet) expectRelease(t *testing.T, release string) {
	t.Helper()
	for host, address := range f.addresses {
		got, _ := f.lab.Exec(host, "cat /home/*/instance")
		if want := release + " " + address + " {{ 6 * 7 }} datetime\n"; got != want {
			t.Errorf("%s: expected %q, got %q", host, want, got)
		}
	}
}
