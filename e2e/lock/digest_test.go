package lock

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"volant/controller/project/lock"
	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

const (
	changingPlay = `- hosts: localhost
  gather_facts: false
  roles: [acme.web.report, acme.motd]
  tasks:
    - copy: {content: "{{ ansible_playbook_python | basename }}", dest: "{{ playbook_dir }}/written"}
`
	waitingPlay = `- hosts: localhost
  gather_facts: false
  tasks:
    - file: {path: started, state: touch}
    - debug: {msg: waiting}
      until: "'proceed' is exists"
      retries: 300
      delay: 1
`
)

func TestPlansAndJournalsAreBoundToTheLock(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := newSources(t)
	project, author := lockedProject(t, s)
	commit(t, project, files{"change.yml": changingPlay, "wait.yml": waitingPlay})
	digest, err := lock.Digest(filepath.Join(author.dir, lock.Name))
	check(t, err)
	plan := filepath.Join(t.TempDir(), "plan")
	author.run(t, "plan change.yml --out "+plan)

	u := clone(t, project, s.env())
	u.env = append(u.env, "VOLANT_ENVIRONMENTS_DIR="+filepath.Join(u.dir, ".cache"))
	waiting := u.start(t, "playbook", "wait.yml")
	testwait.Within(t, 5*time.Minute, "the run to start", func() bool { return harness.Exists(filepath.Join(u.dir, "started")) })
	check(t, waiting.signal(syscall.SIGINT))
	waiting.wait(t, false)
	write(t, u.dir, files{"proceed": ""})
	journals, err := filepath.Glob(filepath.Join(u.home, "state/runs/*"))
	if err != nil || len(journals) != 1 {
		t.Fatalf("expected one journal, got %v, %v", journals, err)
	}
	id := filepath.Base(journals[0])
	id = id[:len(id)-len(filepath.Ext(id))]

	t.Run("another lock", func(t *testing.T) {
		u.edit(t, lock.Name, u.read(t, lock.Name)+"# changed\n")
		u.refused(t, "apply "+plan, "the plan was made with the lock "+digest[:12]+", and this run is with the lock ")
		u.refused(t, "playbook --resume "+id, "volant.lock was changed")
	})
	t.Run("no lock", func(t *testing.T) {
		u.edit(t, lock.Name, "")
		check(t, os.Remove(filepath.Join(u.dir, lock.Name)))
		u.refused(t, "playbook --resume "+id, "volant.lock was changed")
	})
	t.Run("the same lock in another environment directory", func(t *testing.T) {
		u.run(t, "apply "+plan, "changed=1")
		u.run(t, "playbook --resume "+id)
		u.run(t, "runs show "+id, digest)
	})
}
