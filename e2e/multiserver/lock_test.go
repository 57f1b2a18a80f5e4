package multiserver

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/project/lock"
	"volant/e2e/harness"
	"volant/internal/testkit/galaxytest"
	"volant/internal/testkit/gittest"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

const (
	lockedJobs     = "jobs:\n  site: {playbook: site.yml, inventory: hosts}\n"
	lockedPlaybook = `- hosts: all
  gather_facts: false
  roles: [acme.tools.version]
  tasks:
  - copy:
      content: "{{ tools_version }} on {{ ansible_version.major }}.{{ ansible_version.minor }}"
      dest: "%s/{{ awx_job_id }}"
`
	buildTimeout = 5 * time.Minute
)

// lockedProject is a git project that requires any version of the collection acme.tools.
type lockedProject struct {
	*Site
	*gittest.Remote
	name, digest string
}

func (s *Site) addLockedProject(name, core string, galaxy *galaxytest.Server) *lockedProject {
	p := &lockedProject{Site: s, Remote: gittest.New(s.t), name: name}
	s.write(p.Dir, "volant.yml", lockedJobs)
	s.write(p.Dir, "site.yml", fmt.Sprintf(lockedPlaybook, s.work))
	s.write(p.Dir, "hosts", s.read(s.project, "hosts"))
	s.write(p.Dir, "ansible.cfg", s.read(s.project, "ansible.cfg")+"[galaxy]\nserver = "+galaxy.URL+"\n")
	s.write(p.Dir, "requirements.yml", "collections: [acme.tools]\n")
	cmd := exec.CommandContext(s.t.Context(), program("volant"), "lock", "--core", core)
	cmd.Dir, cmd.Env = p.Dir, append(harness.ServerEnviron(s.t.TempDir()), "VOLANT_ANSIBLE_CORE=")
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("volant lock: %v\n%s", err, out)
	}
	p.digest, err = lock.Digest(filepath.Join(p.Dir, "volant.lock"))
	s.must(err)
	p.commit()
	s.settings += fmt.Sprintf("  %s: {git: %q}\n", name, p.Dir)
	return p
}

func (p *lockedProject) commit() {
	p.Git("add", "--all")
	p.Git("commit", "-q", "-m", "a change")
}

func (p *lockedProject) environment(n *Node) string {
	return lock.EnvironmentDir(filepath.Join(n.dir, "projects", p.name, "environments"), p.digest)
}

// run runs the job on a server, which is the only one that is not drained, and checks what it wrote.
func (p *lockedProject) run(n *Node, digest, want string) Request {
	p.t.Helper()
	var id int64
	testwait.Until(p.t, "the project to be fetched", func() bool {
		var err error
		id, err = n.tryAsk(p.name+"/site", "{}")
		return err == nil
	})
	q := n.endsAfterBuild(id, "changed")
	var run struct{ Lock string }
	p.must(n.call("/api/v2/runs/"+q.run, "", &run))
	if got := p.read(p.work, fmt.Sprint(id)); got != want || run.Lock != digest || q.Server != n.id {
		p.t.Fatalf("expected %q with the lock %q on the server %s, got %q with %q: %+v", want, digest, n.id, got, run.Lock, q)
	}
	return q
}

func (n *Node) endsAfterBuild(id int64, outcome string) Request {
	n.t.Helper()
	testwait.Within(n.t, buildTimeout, "the request to start", func() bool { return n.Request(id).state != "waiting" })
	return n.Ends(id, outcome)
}

// installed returns the files of the collections of an environment, and the names of its Python packages.
func installed(t *testing.T, environment string) galaxytest.Files {
	t.Helper()
	files := galaxytest.ReadDir(t, filepath.Join(environment, "collections"))
	packages, _ := filepath.Glob(filepath.Join(environment, "lib/python3*/site-packages/*.dist-info")) // the pattern is valid
	if len(packages) == 0 {
		t.Fatalf("expected Python packages in %s", environment)
	}
	for _, path := range packages {
		files[filepath.Base(path)] = ""
	}
	return files
}

func TestLockedProjects(t *testing.T) {
	harness.SystemTier(t)
	python, err := filepath.EvalSymlinks(filepath.Join(testneed.NewestCore(t), "bin/python3"))
	if err != nil {
		t.Fatalf("expected a Python in the environment of the newest ansible-core: %v", err)
	}
	t.Setenv("PATH", os.Getenv("PATH")+":"+filepath.Dir(python))
	t.Setenv("VOLANT_CORE_BEHAVIOR", "2.20") // like the server's ansible-core, it must not reach a locked project
	index := galaxytest.NewIndex(t)
	index.PublishInstalled(testneed.OldCore(t))
	index.PublishInstalled(testneed.NewestCore(t))
	t.Setenv("PIP_INDEX_URL", index.URL)
	galaxy := galaxytest.New(t)
	publish := func(version string) {
		galaxy.PublishCollection("acme.tools", version, nil, galaxytest.Files{"roles/version/defaults/main.yml": "tools_version: " + version + "\n"})
	}
	publish("1.0.0")
	s := NewSite(t, 1, "  steps: {}\n")
	old := s.addLockedProject("old", "2.16", galaxy)
	onBoth := s.settings
	newest := s.addLockedProject("newest", "2.22", galaxy)

	a := s.Add()
	old.run(a, old.digest, "1.0.0 on 2.16")
	newest.run(a, newest.digest, "1.0.0 on 2.22")

	publish("1.1.0")
	s.settings = onBoth
	b := s.Add()
	b.awaitSharing()
	a.Serve("drain")
	old.run(b, old.digest, "1.0.0 on 2.16")
	if diff := cmp.Diff(installed(t, old.environment(a)), installed(t, old.environment(b))); diff != "" {
		t.Errorf("expected identical environments:\n%s", diff)
	}

	// A commit with a stale lock is reported, and the one before it keeps running.
	s.write(old.Dir, "requirements.yml", "collections: [{name: acme.tools, version: '>=1.1.0'}]\n")
	old.commit()
	s.must(b.call("/api/v2/projects/old/sync", "{}", nil))
	if page := s.client.Get("http://" + b.address + "/jobs").Body; !strings.Contains(page, "volant.lock") || !strings.Contains(page, "requirements.yml") {
		t.Errorf("expected the page to name the lock and the file that changed:\n%s", page)
	}
	last := old.run(b, old.digest, "1.0.0 on 2.16")

	// Without the lock, the project has the server's settings and the newest collection.
	s.must(os.Remove(filepath.Join(old.Dir, "volant.lock")))
	old.commit()
	s.must(b.call("/api/v2/projects/old/sync", "{}", nil))
	old.run(b, "", "1.1.0 on 2.20")

	// The undo of an earlier run gets its environment back.
	s.must(os.RemoveAll(old.environment(b)))
	var undo struct{ ID int64 }
	s.must(b.call("/api/v2/runs/"+last.run+"/undo", "{}", &undo))
	b.endsAfterBuild(undo.ID, "changed")
	if s.read(s.work, fmt.Sprint(last.id)) != "" || !lock.Installed(old.environment(b)) {
		t.Errorf("expected the undo to remove the file of request %d, in the environment of that request", last.id)
	}
}
