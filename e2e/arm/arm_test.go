// Package arm tests the ARM agents on emulated machines. make check NAME=arm runs it.
package arm

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/testkit/testwait"
)

// kernels are the Debian packages of the kernels, by architecture.
var kernels = map[string]string{"armhf": "linux-image-armmp", "arm64": "linux-image-cloud-arm64"}

// machine is an emulated host. kernel and user are the Debian architectures of its parts.
type machine struct {
	name, kernel, user string
	qemu, cpu          string
	expected           string // variables for the playbook's assertions
}

var imageDir = flag.String("images", "", "run the tests, and keep the images of the machines in this directory")

// imageCache returns the directory that keeps the images between runs.
func imageCache(t *testing.T) string {
	t.Helper()
	dir := *imageDir
	if dir == "" {
		t.Skip("runs in make check NAME=arm")
	}
	return dir
}

// image returns the directory of the image for a Debian architecture, and builds it if necessary.
func image(t *testing.T, arch string) string {
	t.Helper()
	dir := filepath.Join(imageCache(t), arch)
	if !harness.Exists(filepath.Join(dir, "root.cpio")) {
		harness.Must(t, nil, "testdata/image.sh", dir, arch, kernels[arch])
	}
	return dir
}

// boot starts the machine, without access to any network, and returns its inventory file.
func (m machine) boot(l *harness.Lab) string {
	t := l.T
	t.Helper()
	kernel := image(t, m.kernel)
	harness.Must(t, []string{"DIR=" + l.Home, "KERNEL=" + kernel, "USER_SPACE=" + image(t, m.user)}, "sh", "-ec", `
		cp testdata/init.sh "$DIR/init"
		cd "$DIR"
		ssh-keygen -q -t ed25519 -N '' -f id
		printf '%s\n' init id.pub | cpio --quiet -o -H newc -R 0:0 >own.cpio
		cat "$USER_SPACE/root.cpio" "$KERNEL/kernel.cpio" own.cpio >initrd`)

	port, console := freeport.Address(t).Port, l.File("console.log", "")
	qemu := exec.CommandContext(t.Context(), m.qemu, "-machine", "virt", "-cpu", m.cpu, "-m", "1024", "-nodefaults", "-no-reboot",
		"-display", "none", "-serial", "file:"+console, "-kernel", filepath.Join(kernel, "vmlinuz"), "-initrd", filepath.Join(l.Home, "initrd"),
		"-append", "console=ttyAMA0 quiet panic=-1", "-device", "virtio-net-device,netdev=n",
		"-netdev", fmt.Sprintf("user,id=n,restrict=on,hostfwd=tcp:127.0.0.1:%d-10.0.2.15:22", port))
	qemu.Stderr = os.Stderr
	if err := qemu.Start(); err != nil {
		t.Fatal(err)
	}
	printed := func() string {
		text, _ := os.ReadFile(console)
		return string(text)
	}
	t.Cleanup(func() {
		_ = qemu.Wait() // killed with the test's context
		if t.Failed() {
			t.Logf("console:\n%s", harness.Tail(printed()))
		}
	})
	testwait.Within(t, 10*time.Minute, "the machine to boot", func() bool {
		if strings.Contains(printed(), "Kernel panic") {
			t.Fatal("expected the machine to boot, got a kernel panic")
		}
		return strings.Contains(printed(), "machine is ready")
	})
	return l.File("hosts.ini", fmt.Sprintf("%s ansible_host=127.0.0.1 ansible_port=%d ansible_user=deploy ansible_ssh_private_key_file=%s "+
		"ansible_host_key_checking=false ansible_timeout=120 volant_agent_listen=none %s\n", m.name, port, filepath.Join(l.Home, "id"), m.expected))
}

func TestPlaybook(t *testing.T) {
	imageCache(t)
	for _, m := range []machine{
		{"armv7", "armhf", "armhf", "qemu-system-arm", "cortex-a15", "machine=armv7l bits=32 elf_machine=40"},
		{"arm64", "arm64", "arm64", "qemu-system-aarch64", "cortex-a53", "machine=aarch64 bits=64 elf_machine=183"},
		{"armhf-on-arm64", "arm64", "armhf", "qemu-system-aarch64", "cortex-a53", "machine=aarch64 bits=32 elf_machine=183"},
	} {
		t.Run(m.name, func(t *testing.T) {
			l := harness.ProjectWith(t, nil)
			inventory := m.boot(l)
			playbook := filepath.Join(harness.Root(t), "e2e/arm/testdata/site.yml")
			for _, run := range []struct{ tags, counts string }{
				{"untagged", "ok=16 changed=6"},
				{"all", "ok=19 changed=0"},
			} {
				out, code := l.Run(5*time.Minute, "volant", "playbook", "-i", inventory, "--tags", run.tags, playbook)
				want := run.counts + " unreachable=0 failed=0 skipped=0 "
				if code != 0 || !strings.HasPrefix(harness.Recap(out)[m.name], want) {
					t.Fatalf("expected exit code 0 and %s, got %d:\n%s", want, code, out)
				}
				t.Log(harness.Recap(out))
			}
		})
	}
}

// TestARMv6 starts the agent on the processor of the first Raspberry Pi, where a build for ARMv7 fails.
func TestARMv6(t *testing.T) {
	imageCache(t)
	agent := filepath.Join(harness.Root(t), "dist/agents/volant-agent-linux-arm")
	if out := harness.Must(t, nil, "qemu-arm-static", "-cpu", "arm1176", agent, "--help"); !strings.Contains(out, "volant-agent") {
		t.Errorf("expected the agent's help, got:\n%s", out)
	}
}
