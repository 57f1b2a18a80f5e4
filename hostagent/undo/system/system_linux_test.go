package system

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/hostagent/modules/sandbox"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/internal/testkit/testneed"
	"volant/wire"
)

func TestMain(m *testing.M) { os.Exit(sandbox.Run(m)) }

func shell(t *testing.T, script string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "/bin/sh", "-ec", script)
	cmd.Env = append(os.Environ(), "PATH="+toolPath, "LC_ALL=C")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

func surveyed(t *testing.T, script string) []resource.Observation {
	t.Helper()
	end, _ := Survey(t.Context())
	shell(t, script)
	return end()
}

func allKinds() map[wire.ChangeKind]resource.Kind {
	kinds := Kinds()
	kinds[wire.ChangeFile] = Files(files.Kind{})
	return kinds
}

func read(t *testing.T, kind wire.ChangeKind, name string) (resource.State, []byte) {
	t.Helper()
	var content bytes.Buffer
	state, err := allKinds()[kind].Read(t.Context(), name, &content)
	if err != nil {
		t.Fatal(err)
	}
	return state, content.Bytes()
}

// described is surveyed for a script whose changes are known in advance.
func described(t *testing.T, changes []resource.Change, script string) (list []resource.Observation) {
	t.Helper()
	for _, c := range changes {
		if c.Kind != "" && c.Kind != wire.ChangeExternal && !c.Tree {
			o := resource.Observation{Kind: c.Kind, Name: c.Name}
			o.Before, o.Content = read(t, c.Kind, c.Name)
			list = append(list, o)
		}
	}
	shell(t, script)
	for i, o := range list {
		list[i].After, _ = read(t, o.Kind, o.Name)
	}
	return slices.DeleteFunc(list, func(o resource.Observation) bool { return o.Before.Equal(o.After) })
}

// undo reverses changes as the store does, and returns a line for each that stays.
func undo(t *testing.T, list []resource.Observation, options resource.Restoration) (remaining []string) {
	t.Helper()
	kinds := allKinds()
	report := func(kind wire.ChangeKind, name string, err error) {
		for _, reason := range []error{resource.ErrConflict, resource.ErrNotReversed} {
			if errors.Is(err, reason) {
				remaining, err = append(remaining, fmt.Sprintf("%s %s: %s", kind, name, reason)), nil
			}
		}
		if err != nil {
			t.Errorf("restoring %s %s: %v", kind, name, err)
		}
	}
	var packages []resource.Restoration
	for _, o := range slices.Backward(list) {
		if strings.Contains(o.Before.Summary+o.After.Summary, "$") {
			t.Errorf("the summaries of %s show a hash: %q, %q", o.Name, o.Before.Summary, o.After.Summary)
		}
		if o.Unrestorable != "" {
			report(o.Kind, o.Name, resource.ErrNotReversed)
			continue
		}
		r := options
		r.Name, r.To, r.Left, r.Content = o.Name, o.Before, o.After, bytes.NewReader(o.Content)
		switch r.From, _ = read(t, o.Kind, o.Name); {
		case r.From.Equal(r.To):
		case !r.From.Equal(r.Left):
			report(o.Kind, o.Name, resource.ErrConflict)
		case o.Kind == wire.ChangePackage:
			packages = append(packages, r)
		default:
			report(o.Kind, o.Name, kinds[o.Kind].Restore(t.Context(), r))
		}
	}
	for i, err := range kinds[wire.ChangePackage].(resource.Batch).RestoreAll(t.Context(), packages) {
		report(wire.ChangePackage, packages[i].Name, err)
	}
	slices.Sort(remaining)
	return remaining
}

// scenario changes the host, lets somebody else change it, and undoes the first.
type scenario struct {
	name, setup, change, meanwhile string
	changes                        func() []resource.Change // nil: they are observed
	purge                          bool
	remaining                      []string
	unforeseen                     bool   // by check mode
	after                          string // must succeed; empty: the state is as before the change
}

// play runs scenarios in a sandbox. state is a script that prints what must be restored.
func play(t *testing.T, box *sandbox.Sandbox, state string, scenarios []scenario) {
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			box.Fresh(t)
			shell(t, s.setup)
			before := shell(t, state)
			var list []resource.Observation
			if s.changes != nil {
				list = described(t, s.changes(), s.change)
			} else {
				list = surveyed(t, s.change)
			}
			shell(t, s.meanwhile)
			changed := shell(t, state)
			if len(list) == 0 || changed == before {
				t.Fatalf("got %d changes, want some and another state than %s", len(list), before)
			}
			preview := undo(t, list, resource.Restoration{Check: true, Purge: s.purge})
			if diff := cmp.Diff(s.remaining, preview); diff != "" && !s.unforeseen {
				t.Errorf("the preview leaves (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(changed, shell(t, state)); diff != "" {
				t.Errorf("the preview changed the host:\n%s", diff)
			}
			if diff := cmp.Diff(s.remaining, undo(t, list, resource.Restoration{Purge: s.purge})); diff != "" {
				t.Errorf("undo leaves (-want +got):\n%s", diff)
			}
			if s.after != "" {
				shell(t, "set -x\n"+s.after)
			} else if diff := cmp.Diff(before, shell(t, state)); diff != "" {
				t.Errorf("the state is not as before (-want +got):\n%s", diff)
			}
		})
	}
}

func named(kind wire.ChangeKind, name string) func() []resource.Change {
	return func() []resource.Change { return []resource.Change{resource.Named(kind, name)} }
}

func TestMountsAreRestored(t *testing.T) {
	const tmpfs = "mkdir /srv/m; mount -t tmpfs -o size=1m lab /srv/m\n"
	point := named(wire.ChangeMount, "/srv/m")
	play(t, sandbox.New(t), "grep ' /srv/m' /proc/self/mountinfo | cut -d' ' -f4-; find /srv/m /srv/d || true", []scenario{
		{name: "new", changes: named(wire.ChangeMount, "/srv/m/a b"), change: "mkdir -p '/srv/m/a b'; mount -t tmpfs lab '/srv/m/a b'"},
		{
			name: "new, with files", changes: point, change: tmpfs, meanwhile: "touch /srv/m/f", unforeseen: true,
			remaining: []string{"mount /srv/m: conflict"}, after: "test -f /srv/m/f; umount /srv/m",
		},
		{
			name: "remounted", setup: tmpfs, changes: point, change: "mount -o remount,ro,nosuid,noexec,noatime,size=2m /srv/m",
			after: "grep '/srv/m rw,relatime .* rw,size=1024k' /proc/self/mountinfo; umount /srv/m",
		},
		{
			name: "bind mount removed", setup: "mkdir /srv/m /srv/d; touch /srv/d/f; mount --bind -o ro /srv/d /srv/m", changes: point,
			change: "umount /srv/m; rmdir /srv/m", after: "test -f /srv/m/f; grep '/srv/m ro,' /proc/self/mountinfo; umount /srv/m",
		},
		{
			name: "tmpfs removed", setup: tmpfs, changes: point, change: "umount /srv/m",
			remaining: []string{"mount /srv/m: not reversed"}, after: "umount /srv/m",
		},
	})
}

func TestKernelAndCrontabsAreRestored(t *testing.T) {
	testneed.Programs(t, "crontab")
	const state = "hostname; cat /proc/sys/net/ipv4/ip_local_port_range /proc/sys/net/ipv4/ip_forward /proc/sys/net/ipv4/conf/all/accept_redirects /proc/sys/net/ipv4/conf/lo/log_martians; crontab -u daemon -l || true"
	play(t, sandbox.New(t), state, []scenario{
		{name: "host name", changes: Hostname, change: "hostname other"},
		{
			name: "sysctl", setup: `printf '# a = b\n-net.ipv4.conf.l*.log_martians = 1\nnet/ipv4/ip_local_port_range=2000 3000\n' >/etc/lab.conf`,
			changes: func() []resource.Change { return SysctlFile("/etc/lab.conf") }, change: "sysctl -p /etc/lab.conf",
		},
		{
			name: "forwarding without redirects", setup: "sysctl -w net.ipv4.ip_forward=0 " + acceptRedirects + "=0",
			changes: func() []resource.Change { return Sysctl("net.ipv4.ip_forward", "1") }, change: "sysctl -w net.ipv4.ip_forward=1",
		},
		{
			name: "forwarding with redirects", setup: "sysctl -w net.ipv4.ip_forward=0 " + acceptRedirects + "=1",
			changes: func() []resource.Change { return Sysctl("net.ipv4.ip_forward", "1") }, change: "sysctl -w net.ipv4.ip_forward=1",
		},
		{name: "new crontab", changes: named(wire.ChangeCrontab, "daemon"), change: "echo '@daily true' | crontab -u daemon -"},
		{
			name: "removed crontab", setup: `printf '# note\n@daily true\n' | crontab -u daemon -`,
			changes: named(wire.ChangeCrontab, "daemon"), change: "crontab -u daemon -r",
		},
	})
}
