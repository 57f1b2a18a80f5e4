package record

import (
	"bytes"
	"crypto/rand"
	"os"
	"path/filepath"
	"regexp"
	"runtime/metrics"
	"slices"
	"strings"
	"testing"
)

// FuzzFile reads a record in every way that commands and pages do. The file has the lines,
// compressed, and then raw bytes. What a server accepts from a sender must also pass an
// import, no other file may be quoted, and a small record must take little memory.
func FuzzFile(f *testing.F) {
	all := everyLine(f)
	lines := strings.Split(all, "\n")
	f.Add(all, []byte{})
	f.Add(lines[0], packed(f, lines[1:]...))
	f.Add(lines[0], slices.Concat(packed(f, lines[len(lines)-1]), trailer(int64(len(packed(f, lines[0]))))))
	f.Add(lines[0], packed(f, lines[1])[:20])
	for _, callback := range []string{"minimal", "oneline", "debug"} {
		f.Add(strings.Replace(all, "default", callback, 1), []byte{})
	}
	numbers := regexp.MustCompile(`":[0-9]+`)
	for _, n := range []string{"-1", "400000000"} {
		f.Add(lines[0]+"\n"+numbers.ReplaceAllString(strings.Join(lines[1:], "\n"), `":`+n), []byte{})
	}
	for _, line := range lines[6:] { // short inputs mutate better
		f.Add(strings.Join([]string{lines[0], lines[4], lines[5], line}, "\n"), []byte{})
	}
	f.Fuzz(fileChecker(f))
}

// TestMissingValuesAreHandled makes the checks of FuzzFile with each value of a record missing or null.
func TestMissingValuesAreHandled(t *testing.T) {
	all, check := everyLine(t), fileChecker(t)
	for _, key := range regexp.MustCompile(`"\w+":`).FindAllStringIndex(all, -1) {
		for _, instead := range []string{`"other":`, all[key[0]:key[1]] + `null,"other":`} {
			check(t, all[:key[0]]+instead+all[key[1]:], nil)
		}
	}
}

// everyLine is a record with each type of line. /FILE stands for a file of the reading machine.
func everyLine(tb testing.TB) string {
	tb.Helper()
	b, err := os.ReadFile("testdata/every-line.jsonl")
	if err != nil {
		tb.Fatal(err)
	}
	return strings.TrimSpace(string(b))
}

func fileChecker(tb testing.TB) func(t *testing.T, text string, raw []byte) {
	tb.Helper()
	const id = "20260102-030405-abcd"
	dir, secret := Dir(tb.TempDir()), rand.Text()
	private := filepath.Join(string(dir), "private")
	if err := os.WriteFile(private, []byte(secret), 0o600); err != nil {
		tb.Fatal(err)
	}
	return func(t *testing.T, text string, raw []byte) {
		if len(text)+len(raw) > 16<<10 {
			return
		}
		file := append(packed(t, strings.ReplaceAll(text, "/FILE", private)), raw...)
		if err := os.WriteFile(dir.Path(id), file, 0o600); err != nil {
			t.Fatal(err)
		}
		before := allocated()
		imported, _, importErr := Dir(t.TempDir()).Import(dir.Path(id), func(string) error { return nil })
		piece, err := CheckPiece(id, 0, file)
		if err == nil && len(piece.Bytes) == len(file) && (importErr != nil || imported != id) {
			t.Errorf("importing a record that a server accepts: %q, %v; want %s", imported, importErr, id)
		}
		if whole, err := wholeUpTo(bytes.NewReader(file), int64(len(file))); whole < int64(len(file)-len(raw)) || whole > int64(len(file)) {
			t.Errorf("%d of %d bytes are whole segments, %v; want at least the first segment", whole, len(file), err)
		}
		if r, _, err := dir.TaskDetails(id, 1); err == nil {
			if r.ID != id {
				t.Errorf("the report is of run %q, want %s", r.ID, id)
			}
			_, _, _ = dir.HostDetails(id, "web2")
		}
		var shown bytes.Buffer
		_ = dir.WriteText(t.Context(), &shown, id)
		if bytes.Contains(shown.Bytes(), []byte(secret)) {
			t.Errorf("the text quotes a file of this machine, want only what the record has:\n%s", &shown)
		}
		// Raw bytes may unpack to a full segment, which each reader decodes.
		if used := allocated() - before; len(raw) == 0 && used > 256<<20 {
			t.Errorf("reading %d bytes allocated %d MB, want at most 256", len(text), used>>20)
		}
	}
}

func allocated() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
