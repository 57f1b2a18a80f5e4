package task

import (
	"slices"

	"volant/actions"
	"volant/controller/link/fleet"
	"volant/wire"
)

// transactionModules run a package manager. Killing one leaves packages half installed, and the
// services that their scripts have stopped stay down.
var transactionModules = []string{
	"apt", "dnf", "dnf5", "yum", "apk", "pacman", "zypper",
	"community.general.apk", "community.general.pacman", "community.general.zypper",
}

const waitingForPackages = "Waiting for running package managers to finish. Interrupt again to stop waiting."

// letPackageManagerFinish keeps an interrupt from stopping a sub-task that may change packages.
func letPackageManagerFinish(req *fleet.Request, x *HostTask) {
	mayChange := !req.Task.Check && req.Task.Mode == wire.ModeRun
	if !mayChange || !slices.Contains(transactionModules, actions.Short(req.Task.Module)) {
		return
	}

	x.Finishes = true
	report := x.Report()
	req.Finishing = func() {
		report.Note(waitingForPackages)
	}
}
