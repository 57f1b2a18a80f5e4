package undo

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/report/record"
	"volant/e2e/harness"
)

const editPlay = `
- hosts: all
  tasks:
    - name: Edit the configuration
      lineinfile: {path: "{{ dir }}/conf", regexp: ^port, line: port 2}
    - name: Add a file
      copy: {dest: "{{ dir }}/new", content: "new\n"}
`

// editedLab is a lab after a run of editPlay.
func editedLab(t *testing.T, hosts string) (l *harness.Lab, root, run string) {
	t.Helper()
	l, root = trackedLab(t, hosts)
	putFile(t, root+"/h1/conf", "port 1\n")
	putFile(t, root+"/h2/conf", "port 1\n")
	return l, root, applyPlay(l, editPlay)
}

func TestPreviewUndoAndRedo(t *testing.T) {
	t.Parallel()
	l, root, run := editedLab(t, "2")
	wantVolant(l, "blame h1 "+root+"/h1/conf", 0, run, "Edit the configuration (site.yml:4)", "changed since  no")
	wantVolant(l, "blame h1 "+root+"/h1/other", 1, "no change of")

	wantVolant(l, "undo last --check --diff", 0, run, "\nwould be undone: h1", "would restore", "would remove  file "+root+"/h1/new", "-port 2", "+port 1")
	wantFile(t, root+"/h1/conf", "port 2\n")
	wantVolant(l, "undo "+run+" --limit nothing", 1)
	wantVolant(l, "undo "+run+" --limit @"+l.File("empty", "\n"), 1, "is empty")

	putFile(t, root+"/h2/conf", "port 3\n")
	wantVolant(l, "blame h2 --json "+root+"/h2/conf", 0, `"changed_since": true`)
	before := runIDs(l)
	elsewhere := *l
	elsewhere.Home = t.TempDir() // the working directory
	elsewhere.File("limit", "h1\n")
	wantVolant(&elsewhere, "undo last --limit @limit", 0, "Hosts: 1 undone.")
	undo := newRun(l, before)
	wantFile(t, root+"/h1/conf", "port 1\n")
	wantFile(t, root+"/h1/new", absent)
	wantFile(t, root+"/h2/new", "new\n")

	results := undoResults(l, 2, "last") // continues the limited undo
	if results["h1"].State != record.HostUndone || results["h2"].State != record.HostLeftAlone {
		t.Errorf("expected h1 to stay undone and h2 to be left alone, got %+v", results)
	}
	wantFile(t, root+"/h2/conf", "port 3\n")
	wantFile(t, root+"/h2/new", "new\n")
	wantVolant(l, "undo last --check", 2, run, "left alone: h2") // and the incomplete one

	if out := wantVolant(l, "runs changes "+undo, 0, root+"/h1/conf"); strings.Contains(out, "<adhoc") {
		t.Errorf("expected no file for the task of an undo:\n%s", out)
	}
	wantVolant(l, "runs show "+undo, 0, "removed: file "+root+"/h1/new")
	wantVolant(l, "undo "+undo, 0, "undo of "+run)
	wantFile(t, root+"/h1/conf", "port 2\n")
	wantFile(t, root+"/h1/new", "new\n")
}

func TestLostAccessIsReported(t *testing.T) {
	t.Parallel()
	l, root, run := editedLab(t, "2")
	text, err := os.ReadFile(l.Inventory())
	if err != nil {
		t.Fatal(err)
	}
	// h1 is now the machine that was h2, and h2 is gone.
	moved := strings.NewReplacer("\nh1 ", "\nunused ", "\nh2 ", "\nh1 ").Replace(string(text))
	wantVolant(l, "undo last -i "+l.File("moved.ini", moved), 2, "not undoable: h1", "another machine", "failed: h2", "left the inventory")

	identity := filepath.Join(l.Home, "state", "undo.key")
	if err := os.Rename(identity, identity+".saved"); err != nil {
		t.Fatal(err)
	}
	wantVolant(l, "undo last", 5, run, "undo_identity")
	applyPlay(l, "[{hosts: h1, tasks: [ping: ]}]") // creates another identity
	wantVolant(l, "undo "+run, 2, "failed: h1, h2", "encrypted to another identity")
	wantFile(t, root+"/h1/conf", "port 2\n")

	l.Env = append(l.Env, "VOLANT_UNDO_IDENTITY=state/undo.key.saved")
	wantVolant(l, "undo "+run, 0, "Hosts: 2 undone.")
	wantFile(t, root+"/h1/conf", "port 1\n")
}

// TestFailedRunWithAddedHost also covers delegation, observed changes and the privacy of the record.
func TestFailedRunWithAddedHost(t *testing.T) {
	t.Parallel()
	l, root := trackedLab(t, "2")
	putFile(t, root+"/observed", "old\n")
	putFile(t, root+"/public", "public text\n")
	putFile(t, root+"/private", "private text\n")
	putFile(t, root+"/closed/file", "closed text\n")
	putFile(t, root+"/hidden", "hidden text\n")
	if err := errors.Join(os.Chmod(root+"/private", 0o600), os.Chmod(root+"/closed", 0o700)); err != nil {
		t.Fatal(err)
	}
	l.File("ansible.cfg", "[defaults]\ngathering = explicit\n[volant]\nundo_tracked = "+root+"\n[ssh_connection]\nssh_common_args = -F none -o UserKnownHostsFile="+l.Dir+"/keys/known_hosts\n")
	out, code := l.Playbook(strings.ReplaceAll(`
- hosts: h1
  tasks:
    - add_host:
        name: added
        ansible_host: "{{ ansible_host }}"
        ansible_port: "{{ ansible_port }}"
        ansible_user: "{{ ansible_user }}"
        ansible_ssh_private_key_file: "{{ ansible_ssh_private_key_file }}"
    - copy: {dest: "ROOT/{{ item }}", content: "replaced\n"}
      loop: [public, private, closed/file, hidden, !unsafe "{{ 1 + 1 }}"]
      diff: "{{ item != 'hidden' }}"
      delegate_to: added
    - copy: {dest: ROOT/unnamed, content: x}
      no_log: true
      delegate_to: added
    - name: Run sed
      shell: sed -i s/old/new/ ROOT/observed; touch "$(printf 'ROOT/odd\377')"
      delegate_to: h2
    - fail:
`, "ROOT", root))
	l.Want(out, code, 2, "changed=4")
	for _, format := range []string{"", " --json"} {
		out = wantVolant(l, "undo last --check --diff"+format, 2, "+public text", "not a terminal")
		if strings.Contains(out, "private text") || strings.Contains(out, "closed text") {
			t.Errorf("expected no content of private files in a pipe:\n%s", out)
		}
	}
	l.Want(typed(l, "exec volant undo last --check --diff", 2), 0, 0, "+private text", "+closed text")
	before := runIDs(l)
	out = wantVolant(l, "undo last --diff", 2, "\nundone: added", "+public text", "{{ 1 + 1 }}", "partly undone: h2", root+"/observed (observed)", "[task: Run sed]")
	if strings.Contains(out, "hidden text") {
		t.Errorf("expected no diff of a task with diff: false:\n%s", out)
	}
	wantFile(t, root+"/observed", "old\n")
	wantVolant(l, "blame h2 "+root+"/odd\xff", 0, "-> absent")
	wantFile(t, root+"/private", "private text\n")
	wantFile(t, root+"/{{ 1 + 1 }}", absent)
	if out := wantVolant(l, "runs events --format record "+newRun(l, before), 0, "public text", `"state":"partly_undone"`); strings.Contains(out, "private text") || strings.Contains(out, "closed text") || strings.Contains(out, "unnamed") {
		t.Errorf("expected the record not to have the private files:\n%s", out)
	}
}

func TestNothingToUndo(t *testing.T) {
	t.Parallel()
	l, root := trackedLab(t, "1")
	putFile(t, root+"/h1/conf", "port 1\n")
	wantVolant(l, "undo last", 1, "no run")
	wantVolant(l, "undo 1999", 1, "not found")
	wantVolant(l, "undo last --limit=", 2, "--limit is empty")
	wantVolant(l, "blame h1 etc/motd", 2, "absolute")
	wantVolant(l, "blame h1 /etc/motd", 1, "not in the inventory")
	converged := applyPlay(l, "[{hosts: all, tasks: [ping: ]}]")
	check := applyPlay(l, editPlay, "--check")
	wantVolant(l, "undo "+check, 0, "was a check run")
	wantVolant(l, "undo last", 0, converged, "changed nothing")
	putFile(t, record.Dir(l.Home+"/state/records").Path(converged), "") // as after a power failure
	wantVolant(l, "undo "+converged, 2, "record is incomplete")

	out, code := l.Run(time.Minute, "volant", "adhoc", "all", "-i", l.Inventory(), "-m", "volant.undo")
	if code == 0 {
		t.Errorf("expected a task not to reach the undo module:\n%s", out)
	}
}

func TestPreviewStartsAStoppedAgent(t *testing.T) {
	t.Parallel()
	l, _, run := editedLab(t, "1")
	const kill = `cd ~/.local/share/volant-agent && pid=$(bin/volant-agent status --home "$PWD" --json | grep -oiP '"pid": *\K\d+') && kill -KILL $pid && echo killed`
	if out, _ := l.Exec("h1", kill); !strings.Contains(out, "killed") {
		t.Fatalf("expected to kill the agent, got %s", out)
	}
	wantVolant(l, "undo --check "+run, 0, "would be undone: h1")
}
