package plans

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// shell runs a script in the project, and returns its output.
func (s *site) shell(script string) string {
	s.T.Helper()
	out, code := s.Run(time.Minute, "/bin/sh", "-ec", script)
	s.Want(out, code, 0)
	return strings.TrimSpace(out)
}

// text saves the plan of site.yml, which must have changes and show all texts.
func (s *site) text(texts ...string) string {
	s.T.Helper()
	return s.volant("plan site.yml --out site.plan --detailed-exitcode", 2, texts...)
}

func (s *site) lacks(out string, texts ...string) {
	s.T.Helper()
	for _, text := range texts {
		if strings.Contains(out, text) {
			s.T.Errorf("expected no %q in:\n%s", text, out)
		}
	}
}

func TestConvergedTasksAfterACommandAreApplied(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.File("install.sh", "#!/bin/sh\nexport API_TOKEN=hush-script\necho shipped > $1/conf\ntest -e $1/ok\n")
	s.File("site.yml", `
- hosts: h1
  tasks:
  - {name: install, script: "install.sh {{ dir }}", changed_when: false, register: install}
  - {name: conf, copy: {dest: "{{ dir }}/conf", content: "old\n"}, register: conf, notify: restart}
  - {name: same, file: {path: "{{ dir }}", state: directory}, register: same}
  - {name: reload, shell: "echo reload >> {{ dir }}/log", when: conf is changed}
  - {name: new, copy: {dest: "{{ same.path }}/new", content: new}}
  handlers:
  - {name: restart, shell: "echo restart >> {{ dir }}/log"}
`)
	out := s.text("| echo shipped > $1/conf", "+ file     "+s.root+"/h1/new", "? others   4 converged resources", "1 to add, 4 may change, 1 command")
	s.lacks(out, "hush", "site.yml:5")
	s.volant("plan site.yml -v", 0, "? file       "+s.root+"/h1/conf", "? command    echo restart")

	s.put("h1/conf", "hotfix\n")
	s.volant("apply site.plan", 6, staleText, `task "conf"`)
	s.put("h1/conf", "old\n")
	s.lacks(s.volant("apply site.plan", 2), refusedText)
	s.put("h1/ok", "")
	s.volant("apply site.plan --continue", 0)
	s.has("h1/conf", "old\n", "h1/log", "reload\nrestart\n")
}

const commit = "git -C repo -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m next; git -C repo rev-parse HEAD"

func TestReleaseIsHeldToItsCommit(t *testing.T) {
	harness.SystemTier(t)
	t.Parallel()
	s := localSite(t)
	s.Env = append(s.Env, "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	s.File("repo/run", "")
	s.File("push.sh", commit)
	planned := s.shell("git init -q -b main repo; git -C repo add .; " + commit)
	s.shell("cd " + s.root + "/h1; mkdir -p releases/1 shared; ln -s $PWD/releases/1 current")
	s.File("site.yml", `
- hosts: h1
  tasks:
  - community.general.deploy_helper: {path: "{{ dir }}"}
  - debug: {msg: "{{ ansible_check_mode or lookup('pipe', 'sh push.sh') }}"}
  - git: {repo: "{{ playbook_dir }}/repo", dest: "{{ deploy_helper.new_release_path }}", version: main}
  - file: {path: "{{ deploy_helper.new_release_path }}/run", mode: "0755"}
  - file: {path: "{{ deploy_helper.current_path }}", src: "{{ deploy_helper.new_release_path }}", state: link}
`)
	s.lacks(s.text("commit "+planned, "~ link     "+s.root+"/h1/current  -> (known at apply), was "+s.root+"/h1/releases/1"), "fails", "error")
	s.shell(commit)
	s.volant("apply site.plan", 6, staleText, "instead of "+planned[:12])
	s.shell("git -C repo reset -q " + planned)
	s.volant("apply site.plan", 0, "Checking out the planned commit")
	if got := s.shell("git -C " + s.root + "/h1/current rev-parse HEAD"); got != planned {
		t.Errorf("expected the planned commit %s, got %s", planned, got)
	}
}

func TestPlanIsStaleIfItWouldOverwriteOrDownloadSomethingElse(t *testing.T) {
	t.Parallel()
	var age atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.ServeContent(w, r, "", time.Unix(1e9+age.Load(), 0), strings.NewReader("content"))
	}))
	defer server.Close()
	s := localSite(t)
	s.File("tree/conf", "new\n")
	s.File("tree/sub/added", "new\n")
	s.File("binary", "\x00")
	s.shell("tar czf app.tgz -C tree conf")
	tasks := []string{
		`copy: {src: tree/, dest: "{{ dir }}"}`,
		`copy: {src: "{{ playbook_dir }}/tree/", dest: "{{ dir }}", remote_src: true}`,
		`copy: {src: binary, dest: "{{ dir }}/conf"}`,
		`copy: {content: new, dest: "{{ dir }}/conf"}, no_log: true`,
		`unarchive: {src: app.tgz, dest: "{{ dir }}"}`,
		`unarchive: {src: "{{ playbook_dir }}/app.tgz", dest: "{{ dir }}", remote_src: true}`,
		`get_url: {url: "` + server.URL + `/app", dest: "{{ dir }}/download"}`,
	}
	playbook := "- hosts: h1\n  tasks:\n"
	var named []string
	for i, task := range tasks {
		playbook += fmt.Sprintf("  - {name: t%d, %s}\n", i, task)
		named = append(named, fmt.Sprintf(`task "t%d"`, i))
	}
	s.File("site.yml", playbook)
	s.text("~ conf\n", "+ sub/added\n", "no checksum; 7 bytes, modified Sun, 09 Sep 2001")
	s.put("h1/conf", "hotfix\n")
	age.Add(1)
	s.volant("apply site.plan", 6, named...)
	s.put("h1/conf", "old\n")
	s.put("h1/unrelated", "")
	age.Add(-1)
	s.volant("apply site.plan", 0)
}

// checkLostGroups tests that a plan shows the groups that a user loses. s has a systemd host.
func checkLostGroups(s *site) {
	onHost := func(command string) {
		out, code := s.Exec("h1", command)
		s.Want(out, code, 0)
	}
	onHost("useradd -M -G sudo,users plan-groups")
	defer onHost("userdel plan-groups")
	s.File("site.yml", `[{hosts: h1, become: true, tasks: [user: {name: plan-groups, groups: "users,adm", create_home: false}]}]`)
	s.lacks(s.text("-group sudo\n", "+group adm\n"), "group users", "group plan-groups")
	onHost("usermod -aG staff plan-groups")
	s.volant("apply site.plan", 6, staleText)
}

func TestFetchIsPlannedOnlyIfTheFileDiffers(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.File("site.yml", `[{hosts: h1, tasks: [fetch: {src: "{{ dir }}/conf", dest: "{{ root }}/fetched", flat: true}]}]`)
	s.text("~ fetch    " + s.root + "/h1/conf")
	s.has("fetched", missing)
	s.volant("apply site.plan", 0)
	s.has("fetched", "old\n")
	s.lists(s.report(0, "--out", "site.plan"))
	s.volant("apply site.plan", 0, "changed=0")
}

func TestOnlyRealErrorsOfCheckModeAreShown(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.File("tree/conf", "a=1\n")
	s.File("tree/run", "")
	s.put("h1/directory/file", "")
	s.File("site.yml", `
- hosts: h1
  tasks:
  - {name: ok, file: {path: "{{ dir }}/2/log", state: directory}}
  - {name: ok, copy: {src: tree/, dest: "{{ dir }}/2"}}
  - {name: ok, lineinfile: {path: "{{ dir }}/2/conf", line: b=2}}
  - {name: ok, replace: {path: "{{ dir }}/2/conf", regexp: a}}
  - {name: ok, copy: {src: "{{ dir }}/2/conf", dest: "{{ dir }}/copy", remote_src: true}}
  - {name: ok, file: {path: "{{ dir }}/current", src: "{{ dir }}/2", state: link}}
  - {name: error, file: {path: "{{ dir }}/2/typo", mode: "0755"}}
  - {name: error, file: {path: "{{ dir }}/previous", src: "{{ dir }}/3", state: link}}
  - {name: error, file: {path: "{{ dir }}/directory", src: "{{ dir }}/2", state: link}}
  - {name: error, file: {path: "{{ dir }}/2", state: folder}}
  - {name: ok, command: {cmd: make, chdir: "{{ dir }}/2"}}
  - {name: ok, file: {path: "{{ dir }}/2/built", mode: "0755"}}
  - {name: depends, file: {path: "{{ dir }}/elsewhere", mode: "0755"}}
`)
	for _, r := range s.report(2).Resources() {
		notes, got := strings.Join(r.Notes, "; "), "ok"
		if strings.Contains(notes, "fails in check mode; error: ") {
			got = "error"
		} else if strings.Contains(notes, "fails unless") {
			got = "depends"
		}
		if got != r.Task.Name {
			t.Errorf("expected %q for %s, got the notes %q", r.Task.Name, r.Name, notes)
		}
	}
}

func TestPlanShowsLiteralTextOfPrivateFiles(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.put("h1/conf", "maxmemory 1gb\nrequirepass hush-old\n")
	if err := os.Chmod(filepath.Join(s.root, "h1/conf"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.File("site.yml", `
- hosts: h1
  vars: {unnamed: hush-variable}
  tasks:
  - lineinfile: {path: "{{ dir }}/conf", line: "deploy ALL=(ALL) NOPASSWD: ALL"}
  - {lineinfile: {path: "{{ dir }}/conf", line: "{{ item.key }} {{ item.to }}"}, loop: [{key: maxclients, to: 50}, {key: requirepass, to: hush-item}]}
  - lineinfile: {path: "{{ dir }}/conf", line: "cluster {{ unnamed }}"}
  - blockinfile: {path: "{{ dir }}/conf", block: "bind 0.0.0.0\nmasterauth hush-block\nid hush9Xk2mQ7pLw4Zr\nhush-word\n"}
  - copy: {dest: "{{ dir }}/rule", content: "%ops ALL=(root) /usr/bin/systemctl\n", mode: "0440"}
  - copy: {dest: "{{ dir }}/.pgpass", content: "# hush db = shop\n", mode: "0600"}
  - copy: {dest: "{{ dir }}/phrase", content: "hush horse battery staple\n", mode: "0600"}
`)
	out := s.text("deploy ALL=(ALL) NOPASSWD: ALL", "maxclients 50", "cluster {{ unnamed }}", "| bind 0.0.0.0", "%ops ALL=(root) /usr/bin/systemctl")
	s.lacks(out, "hush", "maxmemory")
	s.File("site.yml", `[{hosts: h1, tasks: [replace: {path: "{{ dir }}/conf", regexp: 1gb, replace: 2gb}]}]`)
	s.lacks(s.volant("plan site.yml --out site.plan --show-private-diffs", 0, "-maxmemory 1gb", "+maxmemory 2gb"), "hush")
	s.lacks(s.shell("tail -n +2 site.plan | gunzip"), "maxmemory")
}

func TestPlanNamesTheFilesOfARelease(t *testing.T) {
	t.Parallel()
	s := localSite(t)
	s.File("app/index.php", "hush\n")
	s.File("app/lib/a.php", "hush\n")
	for i := range 45 {
		s.File(fmt.Sprint("many/", i), "")
	}
	s.shell("tar czf app.tgz -C app .; tar czf many.tgz -C many .")
	s.File("site.yml", `
- hosts: h1
  tasks:
  - set_fact: {release: "{{ dir }}/{{ lookup('pipe', 'date -u +%Y%m%d%H%M%SZ') }}"}
  - {name: none, file: {path: "{{ release }}", state: directory}}
  - {name: app, copy: {src: app/, dest: "{{ release }}"}}
  - {name: app, copy: {src: "{{ playbook_dir }}/app/", dest: "{{ release }}", remote_src: true}}
  - {name: app, unarchive: {src: app.tgz, dest: "{{ release }}"}}
  - {name: app, unarchive: {src: "{{ playbook_dir }}/app.tgz", dest: "{{ release }}", remote_src: true}}
  - {name: many, copy: {src: many, dest: "{{ release }}"}}
  - {name: many, unarchive: {src: many.tgz, dest: "{{ release }}"}}
  - {name: none, copy: {src: app/, dest: "{{ release }}"}, no_log: true}
  - {name: none, copy: {src: app/, dest: "{{ release }}"}, diff: false}
`)
	resources := s.report(2, "--out", "site.plan").Resources()
	if len(resources) != 9 {
		t.Errorf("expected a resource for each task, got %+v", resources)
	}
	for _, r := range resources {
		details := strings.Join(r.Details, "\n")
		shown := map[string]bool{
			"app":  strings.HasSuffix(details, "+ index.php\n+ lib/a.php"),
			"many": strings.Count(details, "+ ") == 40 && strings.HasSuffix(details, "and 5 more files"),
			"none": !strings.Contains(details, ".php"),
		}
		if !shown[r.Task.Name] || strings.Contains(details, "hush") {
			t.Errorf("%s: expected the files of %s, got %q", r.Task.Path, r.Task.Name, details)
		}
	}
	s.volant("apply site.plan", 0)
}

func TestPlanNamesSynchronizedFiles(t *testing.T) {
	harness.SystemTier(t)
	testneed.Programs(t, "rsync")
	t.Parallel()
	s := localSite(t)
	s.Env = append(s.Env, "ANSIBLE_COLLECTIONS_PATH="+os.Getenv("VOLANT_TEST_COLLECTIONS"))
	s.File("app/conf", "longer\n")
	s.File("app/lib/new", "")
	s.File("app/excluded", "")
	s.put("h1/obsolete", "")
	s.File("site.yml", `
- hosts: h1
  tasks:
  - ansible.posix.synchronize: {src: app/, dest: "{{ dir }}", delete: true, rsync_opts: [--exclude=excluded]}
  - ansible.posix.synchronize: {src: app/, dest: "{{ root }}/{{ lookup('pipe', 'date +%s') }}"}
`)
	s.lacks(s.text("- obsolete\n", "~ conf\n", "+ lib/new\n", "+ conf\n", "+ excluded\n"), "private file")
	s.volant("apply site.plan", 0)
	s.has("h1/conf", "longer\n")
}
