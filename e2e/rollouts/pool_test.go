package rollouts

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/server/model"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// TestJobsKeepAHostInService has the host h2 drained by another job, and then down.
func TestJobsKeepAHostInService(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	if !harness.InPrivateNetwork(t) { // the baseline of a process host would have the ports of other tests
		return
	}
	l := harness.NewLab(t, "process", "2")
	root := filepath.Dir(l.File("hosts/log", ""))
	proxy := l.File("proxy", "test ! -e "+root+"/down || exit 1\nexec 3<>/dev/tcp/$1/$2\ncat <&3 &\ncat >&3\nkill $!\n")
	s := plainSite(l, map[string]string{
		"volant.yml": `defaults: {drain: drain.yml, undrain: undrain.yml}
jobs:
  site: {playbook: site.yml, inventory: hosts, rollout: {waves: [1, 100%]}}
  patch: {playbook: patch.yml, inventory: hosts, limit: h2, rollout: {waves: [100%]}}
`,
		"site.yml":    onEachHost(root, "template: {src: app.j2, dest: 'ROOT/HOST'}"),
		"patch.yml":   onEachHost(root, "command: test -e ROOT/HOST.repaired"),
		"drain.yml":   onEachHost(root, "shell: echo {{ inventory_hostname }} >>"+root+"/log"),
		"undrain.yml": onEachHost(root, "ping:"),
	})
	// Behind a proxy, every connection to h2 passes through it.
	s.commit(map[string]string{"hosts": strings.Replace("\n"+read(t, l.Inventory()), "\nh2 ", `
h2 ansible_ssh_extra_args='-o ProxyCommand="bash `+proxy+` %h %p"' `, 1)})
	request := func(path, body string) string {
		t.Helper()
		var created struct{ ID int64 }
		s.call("jobs/infra/"+path, body, &created)
		return fmt.Sprint("/api/v2/pipelines/", created.ID)
	}
	expect := func(release, drains string) {
		t.Helper()
		got := read(t, filepath.Join(root, "h1")) + ": " + strings.Join(strings.Fields(read(t, filepath.Join(root, "log"))), " ")
		if want := release + ": " + drains; got != want {
			t.Fatalf("expected the release of h1 and the drained hosts to be %q, got %q", want, got)
		}
		l.File("hosts/log", "")
	}
	isRefused := func(path, cause string) {
		t.Helper()
		p, body := s.await(path, model.PipelineHalted)
		if !strings.Contains(p.Message, "draining h1 would leave no host in service: "+cause) || !strings.Contains(p.Message, "--no-drain") {
			t.Fatalf("expected a refusal because %s, got %s", cause, body)
		}
	}
	s.await(s.rollOut("v1"), model.PipelineSucceeded)
	expect("v1", "h1 h2")

	patch := request("patch/launch", "{}")
	s.await(patch, model.PipelineHalted)
	s.control(patch, "cancel")
	path := s.rollOut("v2")
	isRefused(path, "h2 is still drained")
	expect("v1", "h2")

	l.File("hosts/h2.repaired", "")
	s.await(request("patch/launch", "{}"), model.PipelineSucceeded)
	s.control(path, "resume")
	s.await(path, model.PipelineSucceeded)
	expect("v2", "h2 h1 h2")

	down := l.File("hosts/down", "")
	path = request("site/rollback", `{"skip_unreachable":true}`)
	isRefused(path, "h2 is unreachable")
	s.control(path, "cancel")
	s.await(path, model.PipelineCanceled)
	expect("v2", "")

	s.shows("/jobs/infra/site/rollback", "Do not drain hosts")
	s.await(request("site/rollback", `{"skip_unreachable":true,"no_drain":true}`), model.PipelineSucceeded)
	expect("v1", "")

	// The option does not carry over to the host that returns.
	if err := os.Remove(down); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "h2 to get the earlier release", func() bool { return read(t, filepath.Join(root, "h2")) == "v1" })
	expect("v1", "h2")
}
