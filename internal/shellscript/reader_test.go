package shellscript

import (
	"os/exec"
	"strings"
	"testing"
)

func TestReaderNeedsOnlyTheShell(t *testing.T) {
	words := Reader()
	if strings.Contains(strings.Join(words, " "), "$") {
		t.Errorf("%q has a dollar sign", words)
	}
	cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
	cmd.Env = []string{"PATH=" + t.TempDir()}
	cmd.Stdin = strings.NewReader("read -r rest; echo \"*  $rest\"\ninput\n")
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != "*  input\n" {
		t.Errorf("got %q, %v", out, err)
	}
}
