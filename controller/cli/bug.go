package cli

import (
	"errors"
	"fmt"
	"runtime/debug"
	"strings"

	"volant/controller/engine/run"
	"volant/controller/project/usererr"
)

// Guarded runs a command and turns a panic of its goroutine into an error.
func Guarded(do func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = &usererr.Bug{Doing: "running the command", Panic: p, Stack: debug.Stack()}
		}
	}()
	return do()
}

// bug shows a fault of our own: a line, and the stack where every detail was
// asked for.
func (p *Process) bug(b *usererr.Bug, args []string) int {
	p.ShowError(errors.New(b.Error()))
	if detailed(args) {
		fmt.Fprintf(p.Stderr, "%s\n", b.Stack)
	}
	return run.CodeUnexpected
}

// detailed tells whether the options of a command hold -vvv or more.
func detailed(args []string) bool {
	n := 0
	for _, a := range args {
		switch {
		case a == "--":
			return n >= 3
		case a == "--verbose":
			n++
		case len(a) > 1 && a[0] == '-' && strings.Trim(a[1:], "v") == "":
			n += len(a) - 1
		}
	}
	return n >= 3
}
