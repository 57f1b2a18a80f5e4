package facts

import (
	"os"
	"path/filepath"
	"testing"

	"volant/internal/fileid"
	"volant/internal/testkit/testwait"
)

func TestRememberedOnDisk(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "bin")
	write := func(s string) {
		if err := os.WriteFile(file, []byte(s), 0o600); err != nil {
			t.Fatal(err)
		}
		testwait.Until(t, "the file to settle", fileid.Stat(file).Settled)
	}
	write("one")
	r := &run{host: &Host{Cache: dir}}
	asked := 0
	get := func() string {
		t.Helper()
		cachedAnswers.Lock()
		clear(cachedAnswers.entries) // as in a new process
		cachedAnswers.Unlock()
		s, err := r.cached("test", true, []string{file}, func() (string, error) {
			asked++
			b, err := os.ReadFile(file)
			return string(b) + "\nsaid", err
		})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	for range 3 {
		if s := get(); s != "one\nsaid" {
			t.Errorf("got %q", s)
		}
	}
	if asked != 1 {
		t.Errorf("asked %d times of the same file", asked)
	}
	write("other")
	if s := get(); s != "other\nsaid" || asked != 2 {
		t.Errorf("after a change: %q, asked %d times", s, asked)
	}
	entries, _ := filepath.Glob(filepath.Join(dir, "facts", "*"))
	if len(entries) != 1 {
		t.Fatalf("files: %v", entries)
	}
	if err := os.WriteFile(entries[0], []byte("garbage"), 0o600); err != nil {
		t.Fatal(err)
	}
	if s := get(); s != "other\nsaid" || asked != 3 {
		t.Errorf("after garbage: %q, asked %d times", s, asked)
	}
}

func TestCachedCommand(t *testing.T) {
	r := &run{ctx: t.Context(), host: &Host{Cache: t.TempDir()}}
	last := ""
	for i, step := range []struct {
		state, status string
		runs          bool
	}{{"a", "0", true}, {"a", "0", false}, {"b", "0", true}, {"", "0", true}, {"", "0", true}, {"a", "1", true}, {"a", "1", true}} {
		out, ok := r.cachedCommand(step.state, "/bin/sh", "-c", "echo $$; exit "+step.status)
		if (out != last) != step.runs || ok != (step.status == "0") {
			t.Errorf("step %d: %q after %q, ok %v", i, out, last, ok)
		}
		last = out
	}
}

func TestUUIDsFollowUdev(t *testing.T) {
	if deviceState() == "" {
		t.Skip("the kernel does not count device events")
	}
	database, devices := t.TempDir(), []string{"/dev/null"}
	last := uuidState(database, devices)
	if last != "" {
		t.Errorf("a device that udev does not know has the state %q", last)
	}
	for _, entry := range []string{"E:ID_FS_UUID=1", "E:ID_FS_UUID=22"} {
		if err := os.WriteFile(database+"/b1:3", []byte(entry), 0o600); err != nil {
			t.Fatal(err)
		}
		now := uuidState(database, devices)
		if now == "" || now == last {
			t.Errorf("%s: state %q after %q", entry, now, last)
		}
		last = now
	}
}

func TestCommandRunsWhenInputsAreUnknown(t *testing.T) {
	wrapper := t.TempDir() + "/sh"
	if err := os.Symlink("/bin/sh", wrapper); err != nil {
		t.Fatal(err)
	}
	for program, host := range map[string]*Host{wrapper: {}, "/bin/sh": {NoCache: true}} {
		r := &run{ctx: t.Context(), host: host}
		first, _ := r.cachedCommand("state", program, "-c", "echo $$")
		if second, ok := r.cachedCommand("state", program, "-c", "echo $$"); !ok || first == second {
			t.Errorf("%s with %+v: got %q twice, expected two processes", program, host, second)
		}
	}
}
