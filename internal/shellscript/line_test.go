package shellscript

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestLineJoinsProgram(t *testing.T) {
	const program = `#!/bin/sh
# words

f() {
  [ "$1" = a ] &&
    echo A
}
`
	if got := Line(program); got != `f() { [ "$1" = a ] && echo A; }` {
		t.Errorf("%q", got)
	}
}

// TestAllProgramsCanBeJoined: every program of the tree is one that Line can join, and the shell reads
// both alike.
func TestAllProgramsCanBeJoined(t *testing.T) {
	comment := regexp.MustCompile(`[^$\s]\s+#|<<`)
	files := 0
	for _, pattern := range []string{"../../bootstrap/*.sh", "../../hostagent/*/*.sh", "../agenthome/*.sh", "../rootcopy/*.sh"} {
		paths, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			files++
			b, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			for line := range strings.Lines(string(b)) {
				if !strings.HasPrefix(strings.TrimSpace(line), "#") && comment.MatchString(line) {
					t.Errorf("%s: a comment behind a command, or a here-document: %s", path, line)
				}
			}
			line := Line(string(b))
			if out, err := exec.Command("/bin/sh", "-n", "-c", line).CombinedOutput(); err != nil || strings.Contains(line, "\n") {
				t.Errorf("%s: %v: %s\n%s", path, err, out, line)
			}
		}
	}
	if files < 5 {
		t.Errorf("%d programs", files)
	}
}
