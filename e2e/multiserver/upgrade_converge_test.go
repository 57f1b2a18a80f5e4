package multiserver

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"volant/internal/testkit/testwait"
)

// listingInterval is how often a server lists a dynamic inventory. It is also how long a server of
// this build leaves the rows of a job to a server of 0.4.0.
const listingInterval = 30 * time.Second

// webPlaybook takes a directory. It writes a version and a secret, and logs the runs of each host.
const webPlaybook = `- hosts: web
  gather_facts: false
  connection: local
  tasks:
    - copy: {content: "{{ version }} {{ token }}", dest: "%[1]s/{{ inventory_hostname }}.conf"}
    - shell: echo {{ volant_run_trigger }} >> %[1]s/{{ inventory_hostname }}.runs
`

// webJob takes a version and further keys.
const webJob = "  web: {playbook: web.yml, inventory: web.sh, secrets: {token: token}, vars: {version: %s}, %s}\n"

// converges reports whether a program has the job key converge, which came with ephemeral hosts.
func converges(program string) bool {
	help, err := exec.Command(program, "agent", "enroll", "--help").CombinedOutput()
	return err == nil && strings.Contains(string(help), "--ephemeral")
}

// addWebFiles adds the playbook and the dynamic inventory of webJob to a project.
func (u *upgrade) addWebFiles(project string) {
	u.write(project, "web.yml", fmt.Sprintf(webPlaybook, u.work))
	u.write(project, "web.sh", "#!/bin/sh\ncat "+u.work+"/web.json\n")
	u.must(os.Chmod(filepath.Join(project, "web.sh"), 0o700))
}

// replace writes a file in the working directory that servers may be reading.
func (u *upgrade) replace(name, text string) {
	u.write(u.work, name+".new", text)
	u.must(os.Rename(filepath.Join(u.work, name+".new"), filepath.Join(u.work, name)))
}

func (u *upgrade) setWebHosts(hosts ...string) {
	inventory, err := json.Marshal(map[string]any{"web": hosts, "_meta": map[string]any{"hostvars": struct{}{}}})
	u.must(err)
	u.replace("web.json", string(inventory))
}

// commitWeb commits a version of shop/web, and waits until some servers have it.
func (u *upgrade) commitWeb(version, keys string, readers ...*Node) {
	u.t.Helper()
	u.write(u.repository, "volant.yml", "jobs:\n"+fmt.Sprintf(webJob, version, keys+", description: "+version))
	u.git("add", ".")
	u.git("commit", "--quiet", "--message", version)
	for _, n := range readers {
		n.post(u.client, "/jobs/shop", url.Values{})
		n.awaitText("/api/v1/jobs", `"`+version+`"`)
	}
}

// releaseWeb commits a version of shop/web, and runs it on a server.
func (u *upgrade) releaseWeb(runner *Node, version, keys string) {
	u.t.Helper()
	u.commitWeb(version, keys, u.Nodes...)
	u.runOn(runner)
	u.Ends(runner.Ask("shop/web"), "changed")
	u.runOnAll()
}

func (u *upgrade) runOnAll() {
	for _, n := range u.Nodes {
		u.must(n.call("/api/v1/servers/"+n.id+"/undrain", "{}", nil))
	}
}

func (n *Node) awaitText(path, text string) {
	n.t.Helper()
	var body string
	if !testwait.Poll(testwait.Timeout, func() bool {
		body = n.client.Get("http://" + n.address + path).Body
		return strings.Contains(body, text)
	}) {
		n.t.Fatalf("expected %s in %s, got %s", text, path, body)
	}
}

// awaitContent waits until hosts have a content, and count as converged.
func (u *upgrade) awaitContent(content string, hosts ...string) {
	u.t.Helper()
	for _, host := range hosts {
		var row string
		if !testwait.Poll(testwait.Timeout, func() bool {
			u.must(u.db.QueryRow("SELECT coalesce(max(body), '') FROM convergences WHERE host = $1", host).Scan(&row))
			return u.read(u.work, host+".conf") == content && strings.Contains(row, `"state":"converged"`)
		}) {
			u.t.Fatalf("expected %s to converge to %q, got %q, the row %s and the requests %+v", host, content, u.read(u.work, host+".conf"), row, u.requests("TRUE"))
		}
	}
}

// expectRuns checks what has started the runs of a host.
func (u *upgrade) expectRuns(host, triggers string) {
	u.t.Helper()
	if got := strings.Join(strings.Fields(u.read(u.work, host+".runs")), " "); got != triggers {
		u.t.Errorf("expected %s to have runs by %q, got %q", host, triggers, got)
	}
}

// expectFewWrites watches the rows of convergence for longer than either server rests. A trigger
// counts the writes, because a row that is deleted and inserted again starts with its first
// version.
func (u *upgrade) expectFewWrites(when string) {
	u.t.Helper()
	_, err := u.db.Exec(`DROP TABLE IF EXISTS test_writes;
		CREATE TABLE test_writes (host text);
		CREATE OR REPLACE FUNCTION test_count() RETURNS trigger LANGUAGE plpgsql
			AS 'BEGIN INSERT INTO test_writes VALUES (coalesce(NEW.host, OLD.host)); RETURN NULL; END';
		CREATE TRIGGER test_count AFTER INSERT OR UPDATE OR DELETE ON convergences FOR EACH ROW EXECUTE FUNCTION test_count()`)
	u.must(err)
	started := time.Now()
	time.Sleep(listingInterval + 10*time.Second) // nothing is expected to happen
	_, err = u.db.Exec("DROP TRIGGER test_count ON convergences")
	u.must(err)

	var writes int
	u.must(u.db.QueryRow("SELECT coalesce(max(n), 0) FROM (SELECT count(*) AS n FROM test_writes GROUP BY host) AS counts").Scan(&writes))
	u.t.Logf("%s: at most %d writes to a row in %.0f s", when, writes, time.Since(started).Seconds())

	// In each interval, this build may write a row once, and the released one may revert that.
	intervals := int(time.Since(started)/listingInterval) + 2
	if limit := 2 * intervals; writes > limit {
		u.t.Errorf("%s: expected at most %d writes to a row of convergence, got %d", when, limit, writes)
	}
}

// expectLeftToCurrent makes a request while only the released server takes any. That one must pass
// it over, and run a later request of another job.
func (u *upgrade) expectLeftToCurrent(current *Node, otherJob string, request func() int64) {
	u.t.Helper()
	u.runOn(u.first)
	id := request()
	u.succeedsOn(u.first, u.submit(u.first, otherJob), "answered")
	if q := u.Request(id); q.state != "waiting" {
		u.t.Fatalf("expected the released server to leave the request alone, got %+v", q)
	}

	u.runOnAll()
	if q := u.Ends(id, "changed"); q.Server != current.id {
		u.t.Errorf("expected server %s to run %+v", current.id, q)
	}
}

// shareConvergence has both servers decide about a job that both can read.
func (u *upgrade) shareConvergence() {
	current := u.pair()[1]
	u.addWebFiles(u.repository)
	u.setWebHosts("a")
	u.releaseWeb(u.first, "v1", "converge: true")
	u.setWebHosts("a", "b", "c")
	u.awaitContent("v1 first", "a", "b", "c")
	u.expectFewWrites("after arrivals")
	u.expectRuns("a", "user")
	u.expectRuns("b", "convergence")
	u.expectRuns("c", "convergence")

	// Only a run on this build records the secret.
	u.releaseWeb(current, "v2", "converge: true")
	u.replace("token", "second")
	current.awaitText("/api/v2/hosts/a", "The secret token changed")
	u.expectFewWrites("after a changed secret")
	current.awaitText("/api/v2/hosts/a", `{"name":"a","status":"pending_changes"`)
	u.expectRuns("a", "user user")

	u.runOn(u.first)
	u.Ends(u.first.Ask("shop/web"), "changed")
	u.runOnAll()
	u.awaitContent("v2 second", "a", "b", "c")

	// That run has recorded no inputs. The check that shows them waits until all servers record
	// them.
	u.first.Server.Stop(syscall.SIGTERM)
	current.awaitText("/api/v2/hosts/a", `{"name":"a","status":"in_sync"`)
	u.expectRuns("a", "user user user")
}

// shareRollback rolls back a revision that a schedule applies, and leaves the released server alone
// with that.
func (u *upgrade) shareRollback() {
	current := u.pair()[1]
	u.addWebFiles(u.repository)
	u.setWebHosts("a", "b")
	u.releaseWeb(u.first, "v1", "converge: true")
	u.releaseWeb(u.first, "v2", "converge: true, schedules: [{every: 1m}]")
	current.awaitText("/servers", "A server of 0.4.0 or older is up")
	u.expectLeftToCurrent(current, "infra/site", func() int64 {
		var request struct{ ID int64 }
		u.must(current.call("/api/v2/jobs/shop/web/rollback", "{}", &request))
		return request.ID
	})
	u.awaitContent("v1 first", "a", "b")
	runs := strings.Join(strings.Fields(u.read(u.work, "a.runs")), " ")
	u.setWebHosts("a", "b", "c")
	u.awaitContent("v1 first", "c")
	u.expectFewWrites("after a rollback")

	current.Server.Stop(syscall.SIGTERM)
	u.setWebHosts("a", "b", "c", "d")
	firings := func() (count int) {
		u.must(u.db.QueryRow("SELECT count(*) FROM firings").Scan(&count))
		return count
	}
	before := firings()
	u.expectFewWrites("without the new server")
	testwait.Until(u.t, "the schedule to fire", func() bool { return firings() > before })
	testwait.Until(u.t, "all runs to end", func() bool { return len(u.requests("q.state = 'running'")) == 0 })
	u.awaitContent("v1 first", "a", "b", "c")
	u.expectRuns("a", runs)
	if got := u.read(u.work, "d.conf"); got != "" && got != "v1 first" {
		u.t.Errorf("expected a new host to get the release or to wait, got %q", got)
	}

	current.Start()
	u.awaitContent("v1 first", "a", "b", "c", "d")
	u.expectRuns("d", "convergence")
	u.expectRuns("a", runs)
}

const followSecrets = "converge: {follow: [secrets]}"

// followInGit commits a job that the released server cannot read.
func (u *upgrade) followInGit() {
	current := u.pair()[1]
	u.addWebFiles(u.repository)
	u.setWebHosts("a")
	u.commitWeb("v1", followSecrets, current)
	u.expectLeftToCurrent(current, "infra/site", func() int64 { return current.Ask("shop/web") })
	u.awaitContent("v1 first", "a")

	u.replace("token", "second")
	u.awaitContent("v1 second", "a")
	u.expectFewWrites("after a followed secret")
	u.expectRuns("a", "user convergence")
}

// followInDirectory adds that job to a directory, where the released server keeps its earlier jobs
// and deletes the rows of others.
func (u *upgrade) followInDirectory() {
	current := u.pair()[1]
	u.addWebFiles(u.project)
	u.setWebHosts("a")
	u.setJobs(fmt.Sprintf(webJob, "v1", followSecrets))
	current.awaitText("/api/v2/jobs/infra/web", `"follow"`)
	u.expectLeftToCurrent(current, "shop/site", func() int64 { return current.Ask("web") })

	u.replace("token", "second")
	current.awaitText("/api/v2/hosts/a", "The secret token changed")
	u.expectFewWrites("with a job that only one server has")

	u.first.Server.Stop(syscall.SIGTERM)
	u.awaitContent("v1 second", "a")
	u.expectRuns("a", "user convergence")
	if all := u.requests("q.who = 'convergence'"); len(all) != 1 {
		u.t.Errorf("expected one convergence request, got %+v", all)
	}
}
