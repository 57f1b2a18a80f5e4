package union

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"volant/internal/lazyregexp"
)

// An `ansible` on PATH may be a shell script or a version manager's shim that starts the real one.

const maxWrapper = 16 << 10 // bytes that are searched

var (
	wrappedProgram = lazyregexp.New(`(?m)^[^#\n]*?[\s"'](/[^\s"'$]+/(?:ansible|python[0-9.]*))(?:[\s"']|$)`)
	moduleLocation = lazyregexp.New(`(?m)^\s*ansible python module location = (.+)$`)
	pythonLocation = lazyregexp.New(`(?m)^\s*python version = .*\((/.+)\)$`)
)

// coreOfWrapper returns the ansible-core of the only program that a script names, or nil.
func coreOfWrapper(script, from string) *Core {
	f, err := os.Open(script)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	text, err := io.ReadAll(io.LimitReader(f, maxWrapper))
	named := wrappedProgram.Regexp().FindAllSubmatch(text, 2)
	if err != nil || !strings.HasPrefix(string(text), "#!") || len(named) != 1 {
		return nil
	}
	python := string(named[0][1])
	if filepath.Base(python) == "ansible" {
		python = scriptPython(python)
	}
	if python == "" {
		return nil
	}
	return besidePython(python, from)
}

// askWrapper returns the ansible-core that `ansible --version` reports, or nil.
func askWrapper(program, from string) *Core {
	// The program may wrap Volant. If that asked in turn, processes would start without end.
	if os.Getenv("VOLANT_ANSIBLE_CORE") == os.DevNull {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, "--version")
	cmd.Env = append(os.Environ(), "VOLANT_ANSIBLE_CORE="+os.DevNull)
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	pkg, python := moduleLocation.FindSubmatch(out), pythonLocation.FindSubmatch(out)
	if err != nil || pkg == nil || python == nil {
		return nil
	}
	c := coreIn(string(pkg[1]), from)
	if c != nil {
		c.Python = string(python[1])
	}
	return c
}
