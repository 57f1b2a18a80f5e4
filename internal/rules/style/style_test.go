package main

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/internal/testkit/gittest"
)

func TestOnlyNewLinesAreReported(t *testing.T) {
	repository := gittest.New(t)
	t.Chdir(repository.Dir)
	write := func(name string, lines ...string) {
		t.Helper()
		if err := os.WriteFile(name, []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	old := "package a\nvar _ = a && b || c\n//" + strings.Repeat(" old", 200)
	write("old.go", old)
	repository.Git("add", ".")
	repository.Git("commit", "-m", "old code")

	repository.Git("mv", "old.go", "moved.go")
	fullWidth := "// é " + strings.Repeat("x", 95)
	write("moved.go", old,
		"var _ = (a && b) || c",
		"var _ = a && (b || c)",
		"var _ = a || f(b || c && d)",
		fullWidth,
		fullWidth+"x",
		"// https://example.com/"+strings.Repeat("x", 100))
	write("untracked.sh", "true", "#"+strings.Repeat(" new", 25))

	got, err := check("HEAD")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"moved.go:6: " + mixedOperators, "moved.go:8: " + longComment, "untracked.sh:2: " + longComment}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("findings (-want +got):\n%s", diff)
	}
}
