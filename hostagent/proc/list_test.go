package proc

import (
	"os"
	"slices"
	"testing"
)

func TestCommandsListsThisProcess(t *testing.T) {
	for pid, argv := range Commands("/proc") {
		if pid == os.Getpid() {
			if !slices.Equal(argv, os.Args) {
				t.Errorf("own command line: %q, want %q", argv, os.Args)
			}
			return
		}
	}
	t.Error("the test's own process is not listed")
}
