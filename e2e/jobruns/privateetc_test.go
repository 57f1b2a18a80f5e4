package jobruns_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// privateEtc names the copy of /etc in the process that inPrivateEtc starts.
const privateEtc = "VOLANT_TEST_CHILD"

// inPrivateEtc reports whether the test has a copy of /etc to change. If not, it has run the
// test in a mount namespace with one. The agents of other tests watch the real /etc/passwd.
func inPrivateEtc(t *testing.T) bool {
	t.Helper()
	if etc := os.Getenv(privateEtc); etc != "" {
		if err := syscall.Mount(etc, "/etc", "", syscall.MS_BIND, ""); err != nil {
			t.Fatal(err)
		}
		return true
	}
	if os.Getuid() != 0 {
		t.Skip("a mount namespace needs root")
	}
	t.Parallel()
	etc := filepath.Join(t.TempDir(), "etc")
	if out, err := exec.Command("cp", "-a", "/etc", etc).CombinedOutput(); err != nil {
		t.Fatalf("copying /etc: %v\n%s", err, out)
	}
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=10m", "-test.v")
	cmd.Env = append(os.Environ(), privateEtc+"="+etc)
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS} // Go makes all mounts private then
	switch out, err := cmd.CombinedOutput(); {
	case errors.Is(err, syscall.EPERM):
		t.Skip("a mount namespace needs root with CAP_SYS_ADMIN")
	case err != nil:
		t.Fatalf("%v\n%s", err, out)
	case strings.Contains(string(out), "--- SKIP: "+t.Name()):
		t.Skip(string(out))
	}
	return false
}
