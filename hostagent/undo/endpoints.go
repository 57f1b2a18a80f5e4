package undo

import (
	"path/filepath"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// addUsedEndpoints keeps a setting that gave a service a socket or port, if a newer script or cron
// job names that, or newer configuration the socket. keepForNewClients finds the other clients.
func addUsedEndpoints(p *plan, rewritten []rewrittenFile) {
	opened := map[string][]*decide.Item{}
	for _, f := range rewritten {
		if p.host.Lockout || f.Obstacle != nil || !decide.IsConfig(f.Name) {
			continue
		}
		for _, word := range decide.NewWords(f.old, f.now) {
			if decide.IsEndpoint(word) && isOpen(word) && mayBeOpenedBy(p, f.Name, word) {
				opened[word] = append(opened[word], f.Item)
			}
		}
	}
	if len(opened) == 0 {
		return
	}

	budget := maxMentionBytes
	for _, file := range p.surroundings().files {
		if budget <= 0 || !writtenSince(p, file) {
			continue
		}
		runsCommands := isScript(file) || isCronFile(file)
		if !runsCommands && !p.configuredSince(file) {
			continue
		}

		content := readStart(file)
		budget -= max(len(content), minMentionCost)
		for _, word := range decide.NewWords(nil, content) {
			if !runsCommands && !filepath.IsAbs(word) {
				continue
			}
			for _, it := range opened[word] {
				reason := "it opens a socket or port, and " + file + " is newer than the run and leads there"
				it.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: reason}
				it.Binds = true
			}
		}
	}
}

// isOpen reports whether a path is a socket, or a number is a port on which a program listens.
func isOpen(endpoint string) bool {
	if filepath.IsAbs(endpoint) {
		st := usage.Stat(endpoint)
		return st != nil && st.Mode&unix.S_IFMT == unix.S_IFSOCK
	}
	listeners, _ := system.ReadListeners() // then none is known
	return slices.ContainsFunc(listeners, func(l system.Listener) bool { return strconv.Itoa(int(l.Port.Number)) == endpoint })
}

// mayBeOpenedBy reports whether an endpoint is newer than the run, and a file configures a service.
func mayBeOpenedBy(p *plan, file, endpoint string) bool {
	if before := p.sim.h.beforeRun(); before != nil {
		isOld := func(port system.Port) bool { return strconv.Itoa(int(port.Number)) == endpoint }
		if slices.ContainsFunc(before.Ports, isOld) {
			return false
		}
	}
	return len(p.oldServicesOf(file)) > 0
}
