// Package private prevents other processes from reading this process's memory, which may contain passwords.
package private

import (
	"os"

	"volant/internal/platform"
)

// Core is the variable that, set to anything, leaves core dumps on and lets
// debuggers of the same user in.
const Core = "VOLANT_CORE"

// Keep turns core dumps of this process off, and its memory and environment
// away from other processes of its user. What it starts is not affected: the
// kernel forgets it at exec, and limits stay those of the login.
func Keep() {
	if os.Getenv(Core) == "" {
		platform.ForbidDumps()
	}
}
