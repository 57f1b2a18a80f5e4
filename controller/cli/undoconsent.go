package cli

import (
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// UndoYesVariable has the effect of --yes on the commands that undo.
const UndoYesVariable = "VOLANT_UNDO_YES"

// AsksBeforeUndo reports whether an undo needs a confirmation: a person has typed the command.
func AsksBeforeUndo(p *Process) bool {
	yes, _ := p.Getenv(UndoYesVariable)
	if slices.Contains([]string{"1", "true", "yes", "on"}, strings.ToLower(yes)) {
		return false
	}
	return TypedByPerson(p)
}

// TypedByPerson reports whether a person has typed the command at a terminal. A shell makes such a
// command the leader of the terminal's foreground process group, which it does not for a command in
// a script.
func TypedByPerson(p *Process) bool {
	out := FileOf(p.Direct())
	if p.Stdin == nil || out == nil || !IsTerminal(p.Stdin) || !IsTerminal(out) {
		return false
	}
	foreground, err := unix.IoctlGetInt(int(p.Stdin.Fd()), unix.TIOCGPGRP)
	return err == nil && foreground == os.Getpid() && unix.Getpgrp() == foreground
}
