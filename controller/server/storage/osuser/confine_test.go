package osuser

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

const role = "OSUSER_TEST_ROLE"

// TestMain lets the test binary act as a packaged server: not root, but with capabilities that its children
// would inherit.
func TestMain(m *testing.M) {
	change := os.Getenv(role)
	if change == "" {
		os.Exit(m.Run())
	}
	u := &User{Name: "stranger", Home: "/", uid: 64873, gid: 64874}
	fmt.Println("able", checkPrivileges() == nil)
	fmt.Println("confined", Confine(change == "yes"))
	fmt.Println("able", checkPrivileges() == nil)
	show := func(u *User) {
		cmd := exec.Command("/bin/sh", "-c", "id -u; grep -E 'Cap(Prm|Eff|Amb|Inh)' /proc/self/status | sort -u -k2 | cut -f2")
		u.Prepare(cmd)
		out, err := cmd.CombinedOutput()
		fmt.Println(strings.Fields(string(out)), err)
	}
	show(nil)
	if change == "yes" {
		show(u)
		fmt.Println(u.Do(func() error {
			f, err := os.CreateTemp("", "osuser-")
			if err != nil {
				return err
			}
			defer os.Remove(f.Name()) //nolint:errcheck // a file of the test
			st, err := f.Stat()
			if err == nil {
				fmt.Println("a file of", st.Sys().(*syscall.Stat_t).Uid)
			}
			return err
		}))
	}
	os.Exit(0)
}

// withoutCgo returns this test program as the shipped programs are built. With cgo, which the race
// detector needs, Go cannot change the capabilities of all threads.
func withoutCgo(t *testing.T) string {
	t.Helper()
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_GETPID, 0, 0, 0); errno == 0 {
		return os.Args[0]
	}
	program := t.TempDir() + "/osuser.test"
	cmd := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-o", program)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("expected the test to build without cgo: %v: %s", err, out)
	}
	return program
}

// TestChildrenInheritNoCapabilities: a server that is not root keeps the capabilities to act as other users if it needs them, and
// its children get none.
func TestChildrenInheritNoCapabilities(t *testing.T) {
	unknownUser(t)
	program, err := os.CreateTemp("", "osuser-test-") //nolint:usetesting // others cannot enter the directory of a test
	if err != nil {
		t.Fatal(err)
	}
	defer os.Remove(program.Name()) //nolint:errcheck // a file of the test
	own, err := os.ReadFile(withoutCgo(t))
	if err == nil {
		_, err = program.Write(own)
	}
	if err == nil {
		err = program.Chmod(0o755)
	}
	if err == nil {
		err = program.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	const none = "0000000000000000"
	for change, want := range map[string]string{
		"yes": "able true\nconfined <nil>\nable true\n[64872 " + none + "] <nil>\n[64873 " + none + "] <nil>\na file of 64873\n<nil>\n",
		"no":  "able true\nconfined <nil>\nable false\n[64872 " + none + "] <nil>\n",
	} {
		cmd := exec.Command(program.Name())
		cmd.Dir, cmd.Env = "/", []string{role + "=" + change, "PATH=/usr/bin:/bin"}
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 64872, Gid: 64872}, AmbientCaps: []uintptr{unix.CAP_SETUID, unix.CAP_SETGID, unix.CAP_NET_BIND_SERVICE}}
		if out, err := cmd.CombinedOutput(); err != nil || string(out) != want {
			t.Errorf("%s: %v\n%s\nwant\n%s", change, err, out, want)
		}
	}
}
