package rollouts

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testwait"
)

// labState is what the tests need of lab.json.
type labState struct {
	Hosts []struct {
		Name   string
		Keeper struct{ PID int }
	}
}

func readLab(l *harness.Lab) (state labState) {
	l.T.Helper()
	if err := json.Unmarshal([]byte(read(l.T, filepath.Join(l.Dir, "lab.json"))), &state); err != nil {
		l.T.Fatal(err)
	}
	return state
}

// powerOff shuts a systemd host down, and waits until the process that runs it has ended.
func powerOff(l *harness.Lab, name string) {
	l.T.Helper()
	l.Exec(name, "systemctl poweroff") // the shutdown may end the command
	for _, host := range readLab(l).Hosts {
		if host.Name != name {
			continue
		}
		testwait.Until(l.T, name+" to be off", func() bool {
			command, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", host.Keeper.PID))
			return err != nil || len(command) == 0
		})
	}
}

// powerOn boots the hosts that are off.
func powerOn(l *harness.Lab) {
	l.T.Helper()
	count := fmt.Sprint(len(readLab(l).Hosts))
	out, code := l.RunEnv(os.Environ(), 3*time.Minute, "volant-lab", "systemd", "up", "--dir", l.Dir, "--hosts", count)
	l.Want(out, code, 0)
}

// rebuild replaces a host with a new machine that has only its name, address and SSH host key.
func rebuild(l *harness.Lab, name string) {
	l.T.Helper()
	dir := filepath.Join(l.Dir, "hosts", name)
	keyFile := filepath.Join(dir, "upper/etc/ssh/ssh_host_ed25519_key")
	key := read(l.T, keyFile)
	powerOff(l, name)

	testwait.Until(l.T, "to unmount the disk of "+name, func() bool { return syscall.Unmount(filepath.Join(dir, "root"), 0) == nil })
	err := errors.Join(os.RemoveAll(dir), os.MkdirAll(filepath.Dir(keyFile), 0o755), os.WriteFile(keyFile, []byte(key), 0o600))
	if err != nil {
		l.T.Fatal(err)
	}
	powerOn(l)
}
