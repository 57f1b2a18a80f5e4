package atomicfile

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// TestMounts runs itself again in namespaces where it may mount file systems.
func TestMounts(t *testing.T) {
	if dir := os.Getenv("ATOMICFILE_INSIDE"); dir != "" {
		writeOnMounts(t, dir)
		return
	}
	cmd := exec.Command(os.Args[0], "-test.run=^TestMounts$", "-test.v")
	cmd.Env = append(os.Environ(), "ATOMICFILE_INSIDE="+t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}},
	}
	out, err := cmd.CombinedOutput()
	switch {
	case errors.Is(err, syscall.EPERM), errors.Is(err, syscall.ENOSPC), strings.Contains(string(out), "SKIP"):
		t.Skipf("mounting in a user namespace is not permitted: %v %s", err, out)
	case err != nil:
		t.Errorf("%v\n%s", err, out)
	}
}

// writeOnMounts: a full disk leaves the old content; a file that cannot be replaced,
// as something is mounted on it or its directory is read-only, is written.
func writeOnMounts(t *testing.T, dir string) {
	t.Chdir(dir)
	mount := func(from, to, kind string, flags uintptr, data string) {
		t.Helper()
		if err := syscall.Mount(from, to, kind, flags, data); errors.Is(err, os.ErrPermission) {
			t.Skipf("mounting %s is not permitted", to)
		} else if err != nil {
			t.Fatalf("mounting %s: %v", to, err)
		}
	}
	for _, d := range []string{"small", "fixed"} {
		if err := os.Mkdir(d, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	mount("none", "small", "tmpfs", 0, "size=64k")
	put(t, "small/a", "old", 0o644)
	put(t, "small/two", "old", 0o644)
	if err := os.Link("small/two", "small/names"); err != nil {
		t.Fatal(err)
	}
	big := make([]byte, 128<<10)
	for _, path := range []string{"small/a", "small/two"} {
		if err := Write(path, big, Options{Mode: 0o644}); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("%s: %v", path, err)
		}
		holds(t, path, "old", 0o644)
	}
	if err := Write("small/new", big, Options{Mode: 0o644}); !errors.Is(err, syscall.ENOSPC) {
		t.Error(err)
	}
	if _, err := os.Stat("small/new"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a part of a new file: %v", err)
	}

	put(t, "real", "longer than the new text", 0o644)
	put(t, "fixed/a", "", 0o644)
	mount("real", "fixed/a", "", syscall.MS_BIND, "")
	write := func(text string) {
		t.Helper()
		if err := errors.Join(Check("fixed/a"), Write("fixed/a", []byte(text), Options{Mode: 0o644, Anew: true})); err != nil {
			t.Error(err)
		}
		holds(t, "real", text, 0o644)
	}
	write("mounted")
	mount("fixed", "fixed", "", syscall.MS_BIND|syscall.MS_REC, "")
	mount("", "fixed", "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, "")
	write("read-only directory")
}
