package playbooks

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/hostagent/home"
	"volant/internal/testkit/testwait"
	"volant/stage"
)

// blockedPlay runs each of the tasks with a timeout, and expects it to time out.
func blockedPlay(hosts string, tasks ...string) string {
	limit := harness.LatencyLimit(14 * time.Second) // the controller gives up on a host after 15 s
	var text strings.Builder
	text.WriteString("- hosts: " + hosts + "\n  gather_facts: false\n  tasks:\n  - ping:\n")
	for _, task := range tasks {
		fmt.Fprintf(&text, `  - set_fact: {begin: "{{ now().timestamp() }}"}
  - %s
    timeout: 1
    register: r
    ignore_errors: true
  - assert: {that: [r is timedout, now().timestamp() - begin | float < %.0f], quiet: true}
`, task, limit.Seconds())
	}
	return text.String() + "  - ping:\n"
}

func TestPipeObeysTimeoutAndKeepsNoReader(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")
	pipe, unread := filepath.Join(l.Home, "pipe"), filepath.Join(l.Home, "unread")
	if err := errors.Join(syscall.Mkfifo(pipe, 0o600), syscall.Mkfifo(unread, 0o600)); err != nil {
		t.Fatal(err)
	}
	out, code := l.Playbook(blockedPlay("localhost,h1", "slurp: {src: "+pipe+"}", "fetch: {src: /etc/passwd, flat: true, dest: "+unread+"}"))
	l.Want(out, code, 0)
	if _, err := os.OpenFile(pipe, os.O_WRONLY|syscall.O_NONBLOCK, 0); !errors.Is(err, syscall.ENXIO) {
		t.Errorf("got %v, expected that the pipe has no reader", err)
	}
}

// An interrupt cancels a task as a timeout does, and its record shows whether the host answered.
func TestHostConfirmsThatItStoppedReadingAPipe(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, "process", "1")

	for _, host := range []string{"localhost", "h1"} {
		pipe := filepath.Join(l.Home, host+".pipe")
		if err := syscall.Mkfifo(pipe, 0o600); err != nil {
			t.Fatal(err)
		}
		hasReader := func() bool {
			writer, err := os.OpenFile(pipe, os.O_WRONLY|syscall.O_NONBLOCK, 0)
			if err == nil {
				t.Cleanup(func() { _ = writer.Close() })
			}
			return err == nil
		}

		out, code := l.Interrupted(hasReader, "adhoc", "-i", l.Inventory(), "-m", "slurp", "-a", "src="+pipe, host)
		l.Want(out, code, 99)
		wantConfirmedStop(l)
	}
}

// wantConfirmedStop checks that the last run did not give up waiting for an interrupted host.
func wantConfirmedStop(l *harness.Lab) {
	l.T.Helper()
	out, code := l.Run(time.Minute, "volant", "runs", "events", "last", "--format", "record")
	l.Want(out, code, 0, `"stopped"`)
	if strings.Contains(out, `"silent":true`) {
		l.T.Errorf("expected every host to confirm that it stopped:\n%s", out)
	}
}

// deadMount mounts a FUSE file system whose server never answers.
func deadMount(t *testing.T, dir string) {
	t.Helper()
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	fd, err := syscall.Open("/dev/fuse", syscall.O_RDWR|syscall.O_CLOEXEC, 0)
	if err != nil {
		t.Skipf("a FUSE mount needs root and /dev/fuse: %v", err)
	}
	t.Cleanup(func() {
		_ = syscall.Close(fd)
		_ = syscall.Unmount(dir, syscall.MNT_DETACH)
	})
	if err := syscall.Mount("dead", dir, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other", fd)); err != nil {
		t.Skipf("a FUSE mount needs root with CAP_SYS_ADMIN: %v", err)
	}
}

// The mount is visible to other tests, and would block those that look at every file system.
func TestDeadMountObeysTimeoutAndInterrupt(t *testing.T) {
	harness.ReleaseTier(t)
	// One mount for each host: the kernel lets a process wait for another's lookup even after SIGKILL.
	dir := t.TempDir()
	for _, host := range []string{"localhost", "h1"} {
		deadMount(t, dir+"/"+host)
		if err := errors.Join(os.Mkdir(dir+"/links-"+host, 0o700), os.Symlink(dir+"/"+host+"/x", dir+"/links-"+host+"/dead")); err != nil {
			t.Fatal(err)
		}
	}
	dead, links := dir+"/{{ inventory_hostname }}", dir+"/links-{{ inventory_hostname }}"
	l := harness.BecomeLab(t, "1")
	l.File("tree/a", "a")
	l.File("tree/b", "b")
	hidden := "find: paths='" + links + "'" // no argument leads to the mount, so the native module blocks
	out, code := l.Playbook(blockedPlay("localhost,h1",
		"stat: path='"+dead+"/x'",
		"command: "+dead+"/program",
		"copy: content=x dest='"+links+"/dead' follow=true",
		"copy: src=tree/ dest='"+dead+"/tree'",
		hidden+"\n    become: true\n    become_method: su",
		hidden,
		"copy: src='"+dir+"/localhost/x' dest='"+links+"'",
		"fetch: src=/etc/passwd flat=true dest='"+dir+"/localhost/fetched'",
	))
	l.Want(out, code, 0)

	begun := filepath.Join(l.Home, "begun")
	site := l.File("interrupted.yml", "- hosts: localhost,h1\n  gather_facts: false\n  tasks:\n  - copy: {content: x, dest: "+begun+"}\n  - "+hidden+"\n")
	out, code = l.Interrupted(func() bool {
		st, err := os.Stat(begun)
		return err == nil && time.Since(st.ModTime()) > time.Second
	}, "playbook", "-i", l.Inventory(), site)
	l.Want(out, code, 99)
	wantConfirmedStop(l)

	agent := home.Home(filepath.Join(l.Dir, "hosts/h1/home/.local/share/volant-agent")).Serving()
	if agent == nil {
		t.Fatal("expected the agent to be running")
	}
	if err := syscall.Kill(agent.PID, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "the end of an agent with abandoned modules", func() bool {
		return stage.ProcessStart(agent.PID) != agent.Start || stage.Zombie(agent.PID)
	})
}
