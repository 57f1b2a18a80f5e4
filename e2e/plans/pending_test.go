package plans

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/controller/change/plan"
	"volant/e2e/harness"
	"volant/internal/jobenv"
)

// comingAndGoing has the hosts h1 to h4. They are local, unless the file of variables says that they are offline.
type comingAndGoing struct{ *harness.Lab }

func newComingAndGoing(t *testing.T, playbook string) comingAndGoing {
	t.Helper()
	return comingAndGoing{harness.ProjectWith(t, map[string]string{"hosts": "h[1:4]\n", "site.yml": playbook})}
}

// connection is a variable of a play. A host is offline while a file has its name, because its proxy ends at once.
const connection = `vars: {ansible_ssh_common_args: -o ProxyCommand=/bin/false,
    ansible_connection: "{{ 'ssh' if (playbook_dir ~ '/off/' ~ inventory_hostname) is exists else 'local' }}"}`

func (c comingAndGoing) off(hosts ...string) {
	for _, host := range hosts {
		c.File("off/"+host, "")
	}
}

func (c comingAndGoing) volant(args string, wantCode int, env ...string) string {
	c.T.Helper()
	out, code := c.RunEnv(slices.Concat(c.Env, env, []string{jobenv.HostsComeAndGo + "=true"}), time.Minute, "volant", strings.Fields(args)...)
	c.Want(out, code, wantCode)
	return out
}

func (c comingAndGoing) expectMade(want string) {
	c.T.Helper()
	paths, _ := filepath.Glob(filepath.Join(c.Home, "h?")) // the pattern is valid
	for i := range paths {
		paths[i] = filepath.Base(paths[i])
	}
	if got := strings.Join(paths, " "); got != want {
		c.T.Errorf("expected changes on %q, got them on %q", want, got)
	}
}

const makeFile = "{copy: {dest: '{{ playbook_dir }}/{{ inventory_hostname }}', content: '{{ ansible_play_batch | length if batch | default(false) else 0 }}'}}"

func TestOfflineHostsStopNoOthers(t *testing.T) {
	t.Parallel()
	c := newComingAndGoing(t, "- {hosts: all, serial: [1, 100%], any_errors_fatal: true, gather_facts: false,\n  "+connection+", tasks: ["+makeFile+"]}\n")
	c.File("first.yml", "- {hosts: h1, gather_facts: false,\n  "+connection+", tasks: [ping: {}]}\n")
	c.off("h1")
	c.volant("playbook -i hosts first.yml site.yml -e batch=1", 0)
	c.expectMade("h2 h3 h4")
	if out, _ := c.Run(time.Minute, "/bin/cat", "h2", "h3"); out != "12" {
		t.Errorf("expected h2 to be alone in its batch, in place of h1; got batches of %q", out)
	}
	if out := c.volant("playbook -i hosts site.yml --list-hosts", 0, jobenv.Probe+"=true"); !strings.Contains(out, "h2\nh3\nh4") || strings.Contains(out, "h1") {
		t.Errorf("expected the hosts that answer, got:\n%s", out)
	}
	c.off("h2", "h3", "h4")
	c.volant("playbook -i hosts site.yml", 4)
}

func TestPlanOutlastsHostsThatComeAndGo(t *testing.T) {
	t.Parallel()
	c := newComingAndGoing(t, "- {hosts: all, gather_facts: false,\n  "+connection+", tasks: [{ping: {}}, "+makeFile+", {command: touch once, run_once: true}]}\n")
	c.off("h4")
	c.volant("plan -i hosts site.yml --out site.plan", 0)
	p, err := plan.Read(filepath.Join(c.Home, "site.plan"))
	if err != nil {
		t.Fatal(err)
	}
	if r := p.Report; !slices.Equal(r.Pending, []string{"h4"}) || len(r.Hosts) != 3 || r.Failures != nil || !slices.Equal(r.RunOnceHosts, []string{"h1"}) {
		t.Errorf("expected h4 to be pending and h1 to run the command, got %+v", r)
	}

	c.off("h2")
	if out := c.volant("apply site.plan --limit h1,h2,h3", 6, jobenv.RequiredHosts+"=h2"); !strings.Contains(out, "run_once on h2") {
		t.Errorf("expected a stale plan without a required host, got:\n%s", out)
	}
	c.File("hosts", "h1 volant_seen=now\nh2\nh5\n")
	c.volant("apply site.plan --limit !all", 0)
	c.expectMade("")
	c.volant("apply site.plan --limit h1,h2,h3", 0, jobenv.RequiredHosts+"=h1")
	c.expectMade("h1")
}

// The server renews volant_seen every few minutes, also for a job without converge.
func TestVariablesOfEnrollmentCountOnlyWhereTasksUseThem(t *testing.T) {
	t.Parallel()
	const play = "- {hosts: all, gather_facts: false, connection: local,\n" +
		"  tasks: [copy: {dest: '{{ playbook_dir }}/out', content: '{{ volant_address }}'}]}\n"
	l := harness.ProjectWith(t, map[string]string{"hosts": "h1 volant_seen=1 volant_address=a\n", "site.yml": play})
	volant := func(args string, wantCode int) {
		t.Helper()
		out, code := l.Run(time.Minute, "volant", strings.Fields(args)...)
		l.Want(out, code, wantCode)
	}
	volant("plan -i hosts site.yml --out site.plan", 0)

	l.File("hosts", "h1 volant_seen=2 volant_address=b\n")
	volant("apply site.plan", 6)
	l.File("hosts", "h1 volant_seen=2 volant_address=a\n")
	volant("apply site.plan", 0)
}
