package sequences_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"volant/internal/filelock"
)

// Each host appends a line to the file "ran": the request, the number of hosts in the run, the host
// and what it was asked to do. It then waits while the test holds the lock of its job. The task
// claims to only read, so that checks run it too.
const playbook = `- hosts: all
  gather_facts: false
  tasks:
    - shell: >-
        echo {{ lookup('env', 'VOLANT_REQUEST') }} {{ ansible_play_hosts_all | length }} {{ inventory_hostname }} {{ job }} playbook=%d
        revision={{ revision }} check={{ ansible_check_mode | lower }} tags={{ ansible_run_tags | join(',') }} note={{ note }} |
        awk -v file=%s/ran '{ print >> file }';
        exec flock --shared %[2]s/{{ job }}.lock true
      check_mode: false
      changed_when: false
      register: logged
      tags: always
    - {debug: {msg: logged}, changed_when: true, tags: always}
`

// Both jobs follow pushes, and the first has a schedule. With parallel, only runs of the same job
// wait for each other.
func (s *sequence) jobsFile() string {
	var b strings.Builder
	b.WriteString("defaults: {inventory: hosts, playbook: site.yml, parallel: true, approval_timeout: 15h, prompts: {note: {default: ''}}}\njobs:\n")
	for i, j := range s.current().jobs {
		fmt.Fprintf(&b, "  %s:\n    vars: {job: %[1]s, revision: %d}\n    limit: %q\n    tags: [%s]\n    check: %t\n", jobNames[i], j.revision, j.limit, j.tag, j.check)
		if j.approve {
			b.WriteString("    approve: leads\n")
		}
		if j.window != (window{}) {
			fmt.Fprintf(&b, "    windows: ['%02d:00-%02d:00 UTC']\n", j.window.from, j.window.to)
		}
		if s.git {
			fmt.Fprintf(&b, "    push: main\n    description: version %d\n", s.version())
		}
		if i == scheduledJob {
			b.WriteString("    schedules: [{cron: '0 0,12 * * *', zone: UTC, missed: once}]\n")
		}
	}
	return b.String()
}

const scheduledJob = 0

func (s *sequence) createProject() {
	s.project = s.t.TempDir()
	if s.git {
		s.runGit("init", "--quiet", "--initial-branch", "main", "--template", "")
	}
	s.replace("hosts", strings.Join(allHosts, " ansible_connection=local\n")+" ansible_connection=local\n")
	s.replace("ansible.cfg", "[defaults]\ninterpreter_python = /usr/bin/python3\n")
	s.publish()
	for i, name := range jobNames {
		f, err := os.Create(filepath.Join(s.scratch, name+".lock"))
		s.must(err)
		s.locks[i] = f
	}
}

// publish writes the current version of the project, and commits it if the project is in git.
func (s *sequence) publish() {
	s.replace("site.yml", fmt.Sprintf(playbook, s.current().playbook, s.scratch))
	s.replace("volant.yml", s.jobsFile())
	if s.git {
		s.runGit("add", ".")
		s.runGit("commit", "--quiet", "--message", fmt.Sprint("Version ", s.version()))
	}
}

// replace changes a file of the project atomically, if it differs.
func (s *sequence) replace(name, text string) {
	path, draft := filepath.Join(s.project, name), filepath.Join(s.scratch, "draft")
	if old, _ := os.ReadFile(path); string(old) != text {
		s.must(os.WriteFile(draft, []byte(text), 0o600))
		s.must(os.Rename(draft, path))
	}
}

func (s *sequence) runGit(args ...string) {
	cmd := exec.CommandContext(s.t.Context(), "git", slices.Concat([]string{"-c", "user.name=Ana", "-c", "user.email=ana@example.com", "-c", "maintenance.auto=false"}, args)...)
	cmd.Dir, cmd.Env = s.project, s.environ()
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("git %s: %v\n%s", args, err, out)
	}
}

// hold keeps runs of a job in their task, or lets them finish.
func (s *sequence) hold(job int, hold bool) {
	s.held[job] = hold
	change := filelock.Unlock
	if hold {
		change = filelock.Lock
	}
	s.must(change(s.locks[job]))
}

// execution is what the hosts have written for one request.
type execution struct {
	expected int      // number of hosts
	hosts    []string // one for each line
	details  []string // the distinct ones
}

func (e execution) complete() bool { return len(e.hosts) > 0 && len(e.hosts) >= e.expected }

func (e execution) String() string {
	return strings.Join(e.details, " and ") + " on " + strings.Join(slices.Sorted(slices.Values(e.hosts)), ",")
}

func (s *sequence) executions() map[int64]execution {
	text, _ := os.ReadFile(filepath.Join(s.scratch, "ran")) // the first run creates it
	all := map[int64]execution{}
	for line := range strings.Lines(string(text)) {
		line, whole := strings.CutSuffix(line, "\n")
		if !whole {
			break
		}
		fields := strings.SplitN(line, " ", 4)
		id, err := strconv.ParseInt(fields[0], 10, 64)
		s.must(err)
		e := all[id]
		e.expected, err = strconv.Atoi(fields[1])
		s.must(err)
		e.hosts = append(e.hosts, fields[2])
		if !slices.Contains(e.details, fields[3]) {
			e.details = append(e.details, fields[3])
		}
		all[id] = e
	}
	return all
}
