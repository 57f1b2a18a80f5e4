package inventory

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// killTree kills a process and, on Linux, its descendants. A process group would not do for an
// inventory script: it could no longer prompt on the terminal, and would survive when the
// controller's own group is killed.
func killTree(p *os.Process) error {
	if err := p.Signal(unix.SIGSTOP); err != nil { // so that it neither starts nor reaps a child
		return err
	}

	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", p.Pid)) // the pattern is valid
	for _, list := range lists {
		text, _ := os.ReadFile(list) // the thread may have ended
		for field := range strings.FieldsSeq(string(text)) {
			if pid, err := strconv.Atoi(field); err == nil {
				killChild(pid)
			}
		}
	}
	return p.Kill()
}

func killChild(pid int) {
	if child, err := os.FindProcess(pid); err == nil {
		_ = killTree(child) // it may have ended, or belong to another user
		_ = child.Release()
	}
}
