package undo

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/agenthome"
)

// sharedDisk puts /data and the stores of all users on one file system of 130 MB.
const sharedDisk = `set -e; mkdir /disk; mount -t tmpfs -o size=130m,mode=755 none /disk
place() { mkdir -p $1; d=$(mktemp -d -p /disk); chown $2: $d; chmod $3 $d; mount --bind $d $1; }
place /data root 777; place /var/tmp root 1777; place /var/lib/volant-agent root 700
place /home/deploy/.local/share/volant-agent/undo deploy 700; place /home/ops/.local/share/volant-agent/undo ops 700`

// as returns a task that runs as a user. The login is deploy.
func as(user, task string) string {
	return fmt.Sprintf("    - {%s, become: %t, become_user: %s}\n", task, user != "deploy", user)
}

func playOf(tasks ...string) string {
	return "- hosts: all\n  gather_facts: false\n  vars: {ansible_user: deploy}\n  tasks:\n" + strings.Join(tasks, "")
}

// TestUndoChangesNoResult runs playbooks that need the disk space, mounts and memory that undo could take.
func TestUndoChangesNoResult(t *testing.T) {
	l := harness.ParallelHost(t)
	for _, login := range []string{"deploy", "ops"} {
		wantVolant(l, "agent upgrade -i "+l.Inventory()+" -e ansible_user="+login, 0)
	}
	onSystemdHost(l, sharedDisk)
	for name, test := range map[string]func(*testing.T, *harness.Lab){
		"deleting frees space": testDeletingFreesSpace, "store with a password": testStoreWithPassword, "drop": testDrop,
		"umount": testUnmount, "memory": testMemory,
	} {
		t.Run(name, func(t *testing.T) {
			own := *l
			own.T = t
			test(t, &own)
		})
	}
}

const (
	resetData = "cd /data; rm -f *; head -c 45M /dev/zero >big; echo old >conf; chown %s: big conf"
	deleteBig = "file: {path: /data/big, state: absent}"
	editConf  = "copy: {dest: /data/conf, content: new}"
	allocate  = "command: fallocate -l 90M /data/new"
)

func testDeletingFreesSpace(t *testing.T, l *harness.Lab) {
	source := l.File("source", strings.Repeat("x", 45<<20)) // it is staged, and then copied
	for _, c := range []struct {
		deleter, writer, write string
		later                  bool
	}{
		{"root", "root", "command: dd if=/dev/zero of=/data/new bs=1M count=90", false},
		{"root", "root", "copy: {src: " + source + ", dest: /data/new}", false},
		{"root", "deploy", allocate, true},
		{"deploy", "ops", allocate, false},
		{"ops", "root", allocate, true},
		{"ops", "deploy", allocate, false},
	} {
		t.Logf("%+v", c)
		wantVolant(l, "agent drop-undo all -e ansible_user=deploy -i "+l.Inventory(), 0)
		onSystemdHost(l, fmt.Sprintf(resetData, c.deleter))
		tasks, write := as(c.deleter, editConf)+as(c.deleter, deleteBig), as(c.writer, c.write)
		if !c.later {
			tasks += write
		}
		run := applyPlay(l, playOf(tasks))
		if c.later {
			wantVolant(l, "undo --check "+run, 0, "/data/big")
			applyPlay(l, playOf(write))
		}
		wantLine(t, wantVolant(l, "undo "+run, 2, "left alone: h1"), "cannot be reversed", "/data/big", "free disk space")
		wantVolant(l, "undo --override "+run, 2, "partly undone: h1")
		if got := onSystemdHost(l, "cat /data/conf"); got != "old\n" {
			t.Errorf("expected the small change to be undone, got %q", got)
		}
	}
}

func testStoreWithPassword(t *testing.T, l *harness.Lab) {
	password, err := os.ReadFile(l.Dir + "/ops.password")
	if err != nil {
		t.Fatal(err)
	}
	l.File("ops.yml", "ansible_user: ops\nansible_become_password: "+harness.Quoted(strings.TrimSpace(string(password)))+"\n")
	wantVolant(l, "agent drop-undo all -b -e ansible_user=deploy -i "+l.Inventory(), 0)
	onSystemdHost(l, fmt.Sprintf(resetData, "root"))
	applyPlay(l, playOf(as("root", editConf), as("root", deleteBig), as("deploy", allocate)), "-e", "@ops.yml")
	wantVolant(l, "agent drop-undo all -e ansible_user=ops -i "+l.Inventory(), 2, "root was not reached", "password")
	wantVolant(l, "agent drop-undo all -e @ops.yml -i "+l.Inventory(), 0, "freed")
}

func testDrop(t *testing.T, l *harness.Lab) {
	drop := []string{"agent", "drop-undo", "-e", "ansible_user=deploy", "-i", l.Inventory()}
	dropped := func() agenthome.UndoStore {
		out, code := volant(l, append(drop, "--json", "h1")...)
		l.Want(out, code, 0)
		var hosts []struct{ Undo agenthome.UndoStore }
		if err := json.Unmarshal([]byte(out), &hosts); err != nil || len(hosts) != 1 {
			t.Fatalf("expected the result of one host (%v):\n%s", err, out)
		}
		return hosts[0].Undo
	}
	dropped()
	onSystemdHost(l, "cd /data; rm -f *; for u in deploy root ops wave; do head -c 2M /dev/zero >$u; done")
	remove := func(user, name string) string { return as(user, "file: {path: /data/"+name+", state: absent}") }
	run := applyPlay(l, playOf(remove("deploy", "deploy"), remove("root", "root"), remove("ops", "ops")))
	wave := *l
	wave.Env = append(slices.Clip(wave.Env), "VOLANT_ROLLOUT=r1")
	applyPlay(&wave, playOf(remove("ops", "wave")))
	for _, selection := range [][]string{{}, {""}, {"all", "--limit", ""}, {"all", "--limit=@/dev/null"}, {"nobody"}} {
		if out, code := volant(l, append(drop, selection...)...); code == 0 {
			t.Errorf("%q: expected an error, got:\n%s", selection, out)
		}
	}
	if got := dropped(); got.Dropped != 3 || got.FreedBytes < 6<<20 || got.Rollouts != 1 || got.KeptBytes < 2<<20 {
		t.Errorf("got %+v, expected three stores freed and the rollout kept", got)
	}
	wantVolant(l, "undo "+run, 2, "dropped")
	wantVolant(l, strings.Join(drop, " ")+" all", 0, "kept 1 run of an open rollout")
	wantVolant(l, "agent release-undo --rollout r1 -e ansible_user=deploy -i "+l.Inventory(), 0)
	if got := dropped(); got.Dropped != 1 || got.KeptBytes != 0 {
		t.Errorf("got %+v, expected the released rollout dropped", got)
	}
}

func testUnmount(_ *testing.T, l *harness.Lab) {
	applyPlay(l, playOf(as("root", `shell: "mkdir /etc/x; for n in $(seq 40); do mount -t tmpfs none /etc/x && `+
		`head -c 4000000 /dev/urandom >/etc/x/f && sleep 0.02 && umount /etc/x || exit 1; done"`)))
}

func testMemory(t *testing.T, l *harness.Lab) {
	const workers = `for p in /proc/[0-9]*; do if [ -O $p/status ] && tr '\0' ' ' <$p/cmdline | grep -q '^[^ ]*volant-agent[^ ]* worker --ends'; then %s; fi; done 2>/dev/null; true`
	memory := func(setting string) int {
		onSystemdHost(l, fmt.Sprintf(workers, "kill -USR1 ${p#/proc/}; while [ -e $p ]; do sleep 0.02; done"))
		own := *l
		own.Env = append(slices.Clip(own.Env), "VOLANT_UNDO="+setting)
		applyPlay(&own, playOf(as("root", "command: sed -i s/old/"+setting+"/ /etc/zz.conf")))
		out := onSystemdHost(l, fmt.Sprintf(workers, `grep -q '^Uid:.0' $p/status && awk '/^RssAnon/ {print $2}' $p/status`))
		kib, err := strconv.Atoi(strings.TrimSpace(out))
		if err != nil {
			t.Fatalf("expected the memory of root's worker, got %q", out)
		}
		return kib
	}
	onSystemdHost(l, "touch /etc/zz.conf; mkdir /etc/data; cd /etc/data; head -c 42M /dev/urandom | split -b 1M - m; head -c 42M /dev/urandom | split -b 20K -a 3 - s")
	l.Prioritize("h1") // the time for reading those files is limited
	off := memory("off")
	onSystemdHost(l, "echo old >/etc/zz.conf")
	on := memory("on")
	t.Logf("root's worker has %d KiB with undo off, and %d KiB with it on", off, on)
	if on-off > 16e6/1024 {
		t.Errorf("undo takes %d KiB, expected at most 16 MB", on-off)
	}
	wantVolant(l, "undo last", 2)
	if got := onSystemdHost(l, "cat /etc/zz.conf; rm -r /etc/data"); got != "old\n" {
		t.Errorf("expected the small file to be undone, got %q", got)
	}
}
