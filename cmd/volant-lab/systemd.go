package main

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"volant/internal/mounts"
)

type systemdCmd struct {
	Up systemdUpCmd `cmd:"" help:"Start hosts h1 to hN, except those already running."`
}

type systemdUpCmd struct {
	dirFlag
	Hosts  int    `help:"Number of hosts." default:"2"`
	Mirror string `help:"Debian mirror. Default: the one that apt uses on this machine." env:"DEBIAN_MIRROR" placeholder:"URL"`

	Profile string `help:"Set the hosts up like another system: redhat, hardened, ubuntu, minimal or testing." enum:"default,redhat,hardened,ubuntu,minimal,testing" default:"default" placeholder:"NAME"`

	VM         bool     `name:"vm" help:"Also start the host vm, an emulated machine with SELinux enforcing. --hosts may then be 0."`
	NoSELinux  bool     `name:"no-selinux" help:"Boot the virtual machine with SELinux disabled."`
	VMPackages []string `name:"vm-packages" help:"Debian packages to add to a new virtual machine, which is faster than installing them in it." placeholder:"NAME"`
}

// Help explains the parts a user meets.
func (systemdUpCmd) Help() string {
	return `Users on every host, all with the key DIR/keys/id:
  deploy   passwordless sudo (inventory.ini)
  ops      sudo with the password in DIR/ops.password (inventory-ops.ini)
  root     (inventory-root.ini)

Hosts have no external network access. Packages come through a caching proxy on
the bridge's own address that fetches from the Debian mirror and nothing else.
The Debian image and the packages are kept under ~/.cache/volant-lab.`
}

// Run starts what is not up yet and waits until every host answers.
func (c *systemdUpCmd) Run(ctx context.Context) error {
	if (c.Hosts < 1 || c.Hosts > 200) && (c.Hosts != 0 || !c.VM) {
		return fmt.Errorf("--hosts must be 1 to 200, not %d", c.Hosts)
	}
	if c.VM {
		if !profiles[c.Profile].vm {
			return fmt.Errorf("--vm supports the profiles default and redhat, not %s", c.Profile)
		}
		if err := needQemu(); err != nil {
			return err
		}
	} else if c.NoSELinux || len(c.VMPackages) > 0 {
		return errors.New("--no-selinux and --vm-packages need --vm")
	}
	unlock, err := lock(filepath.Join(c.Dir, ".lock"))
	if err != nil {
		return err
	}
	defer unlock()
	begin := time.Now()
	l, err := openLab(c.Dir, "systemd")
	if err != nil {
		return err
	}
	if current := cmp.Or(l.Profile, defaultProfile); len(l.Hosts) > 0 && current != c.Profile {
		return fmt.Errorf("the lab in %s has the profile %s: add --profile %s, or use another --dir", l.Dir, current, current)
	}
	if c.Profile != defaultProfile {
		l.Profile = c.Profile
	}
	if err := needTools(ctx); err != nil {
		return err
	}
	if l.Mirror == "" {
		l.Mirror = c.Mirror
		if l.Mirror == "" {
			l.Mirror = findMirror("/etc/apt")
		}
	}
	if l.Image == "" {
		if l.Image, err = image(ctx, l.suite(), l.Mirror); err != nil {
			return err
		}
	}
	if err := l.network(ctx); err != nil {
		return err
	}
	if err := l.save(); err != nil {
		return err
	}
	if err := l.startProxy(); err != nil {
		return err
	}
	for i := 1; i <= c.Hosts; i++ {
		l.addHost(fmt.Sprintf("h%d", i), 10+i)
	}
	if c.VM {
		h := l.addHost(vmName, vmNumber)
		if h.Keeper.alive() && h.NoSELinux != c.NoSELinux {
			return errors.New("the virtual machine is running with the other SELinux setting: run `volant-lab down --keep` first")
		}
		h.VM, h.NoSELinux = true, c.NoSELinux
	}
	if err := l.save(); err != nil {
		return err
	}
	if _, err := makeKey(l.path("keys", "id"), "volant-lab", l.profile().keyType); err != nil {
		return err
	}
	if !exists(l.path("ops.password")) {
		if err := writeFile(l.path("ops.password"), rand.Text()[:16]+"\n", 0o600); err != nil {
			return err
		}
	}
	hostKeys := make([][]string, len(l.Hosts))
	for i := range l.Hosts {
		h := &l.Hosts[i]
		if hostKeys[i], err = l.prepareHost(ctx, h, c.VMPackages); err != nil {
			return fmt.Errorf("preparing %s: %w", h.Name, err)
		}
		if h.VM {
			if err := l.prepareVM(ctx, h); err != nil {
				return fmt.Errorf("preparing %s: %w", h.Name, err)
			}
		}
		if !h.Keeper.alive() {
			if h.Keeper, err = l.startDaemon(h.Name+".log", "supervise-one", "--dir", l.Dir, "--host", h.Name); err != nil {
				return err
			}
			if err := l.save(); err != nil {
				return err
			}
		}
	}
	if err := l.writeClientFiles("deploy", hostKeys); err != nil {
		return err
	}
	var wait sync.WaitGroup
	errs := make([]error, len(l.Hosts))
	for i := range l.Hosts {
		wait.Go(func() { errs[i] = l.waitHost(ctx, &l.Hosts[i]) }) // ends with the host's answer or its time limit
	}
	wait.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	say("%d hosts up in %s; try: volant playbook -i %s SITE.yml", len(l.Hosts), time.Since(begin).Round(100*time.Millisecond), l.path("inventory.ini"))
	return nil
}

// addHost returns the host with that name, and adds it if it is missing.
func (l *lab) addHost(name string, number int) *host {
	if h, err := l.find(name); err == nil {
		return h
	}
	machine := "vl" + l.ID + name
	l.Hosts = append(l.Hosts, host{Name: name, Address: fmt.Sprintf("%s.%d", l.Subnet, number), Port: 22, Machine: machine, Link: "vb-" + machine})
	return &l.Hosts[len(l.Hosts)-1]
}

// network chooses and makes the bridge, one lab at a time on this machine.
func (l *lab) network(ctx context.Context) error {
	cache, err := cacheDir()
	if err != nil {
		return err
	}
	unlock, err := lock(filepath.Join(cache, "network.lock"))
	if err != nil {
		return err
	}
	defer unlock()
	if l.Subnet == "" {
		if err := l.chooseNetwork(); err != nil {
			return err
		}
	}
	return l.startBridge(ctx)
}

// waitHost returns when sshd answers and systemd says the boot is over.
func (l *lab) waitHost(ctx context.Context, h *host) error {
	if h.VM {
		return l.waitVM(ctx, h, "")
	}
	state := "no response"
	answered := false
	for deadline := time.Now().Add(startTimeout); time.Now().Before(deadline); {
		if !h.Keeper.alive() {
			return fmt.Errorf("%s exited during startup; see %s", h.Name, l.path("run", h.Name+".log"))
		}
		answered = answered || sshAnswers(h) // each connection starts processes on the host
		if answered {
			state = l.systemState(ctx, h)
			if state == "running" {
				return nil
			}
			if state == "degraded" {
				failed, _ := l.inside(ctx, h, "systemctl", "--failed", "--plain", "--no-legend").Output()
				say("%s is up but degraded: %s", h.Name, lastLines(failed, 3))
				return nil
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(100 * time.Millisecond):
		}
	}
	return fmt.Errorf("%s is not ready after %v (%s); see %s", h.Name, startTimeout, state, l.path("run", h.Name+".log"))
}

func sshAnswers(h *host) bool {
	c, err := net.DialTimeout("tcp", net.JoinHostPort(h.Address, strconv.Itoa(h.Port)), time.Second)
	if err != nil {
		return false
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(2 * time.Second))
	line, _ := bufio.NewReader(c).ReadString('\n')
	return strings.HasPrefix(line, "SSH-")
}

// inside is a command in all of the host's namespaces, as its root.
func (l *lab) inside(ctx context.Context, h *host, args ...string) *exec.Cmd {
	if h.VM {
		return l.overSSH(ctx, h, args...)
	}
	pid, err := l.hostInit(h)
	if err != nil {
		cmd := command(ctx, "false")
		cmd.Err = err
		return cmd
	}
	return command(ctx, "nsenter", append([]string{"-t", strconv.Itoa(pid), "-m", "-u", "-i", "-n", "-p", "-C", "-r", "-w", "--",
		"env", "-i", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LANG=C.UTF-8"}, args...)...)
}

// hostInit returns the pid, seen from here, of the host's own pid 1: a
// descendant of its keeper whose innermost pid is 1. For the virtual machine it is qemu's.
func (l *lab) hostInit(h *host) (int, error) {
	if h.Keeper.alive() {
		if h.VM {
			return h.Keeper.PID, nil
		}
		if pid := initInGroup(h); pid != 0 {
			return pid, nil
		}
		for _, nspawn := range children(h.Keeper.PID) {
			for _, pid := range children(nspawn) {
				if innerPID(pid) == 1 {
					return pid, nil
				}
			}
		}
	}
	return 0, fmt.Errorf("%s is not running", h.Name)
}

// initInGroup finds the host's pid 1 in its control group, which is much cheaper than reading every
// process. It returns 0 until systemd has entered that group.
func initInGroup(h *host) int {
	for _, root := range cgroupRoots() {
		members, _ := os.ReadFile(filepath.Join(root, "volant-lab", h.Machine, "payload/init.scope/cgroup.procs"))
		for member := range strings.FieldsSeq(string(members)) {
			if pid, err := strconv.Atoi(member); err == nil && innerPID(pid) == 1 {
				return pid
			}
		}
	}

	return 0
}

// children returns the direct children of pid. It reads every process's parent:
// /proc/PID/task/TID/children is not in every kernel.
func children(pid int) []int {
	var pids []int
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, f := range files {
		b, _ := os.ReadFile(f)
		i := strings.LastIndexByte(string(b), ')')
		if i < 0 {
			continue
		}
		if p := strings.Fields(string(b[i+1:])); len(p) > 1 && p[1] == strconv.Itoa(pid) {
			if n, err := strconv.Atoi(filepath.Base(filepath.Dir(f))); err == nil {
				pids = append(pids, n)
			}
		}
	}
	return pids
}

func innerPID(pid int) int {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, "NSpid:"); ok {
			f := strings.Fields(rest)
			if len(f) > 1 {
				n, _ := strconv.Atoi(f[len(f)-1])
				return n
			}
		}
	}
	return 0
}

func mounted(path string) bool {
	table, _ := mounts.Read()
	return slices.ContainsFunc(table, func(e *mounts.Entry) bool { return e.Mountpoint == path })
}
