package home

import (
	"os"
	"slices"
	"time"
)

// chooseListen returns the address that the agent is to bind after an enrollment. unneeded is set
// if that is "none" only because every controller stays inside SSH. Unlike a configured "none",
// that ends with the first direct login. s may be nil.
func (h Home) chooseListen(e Enrolment, s *Serving, last ListenSettings) (listen string, unneeded bool) {
	hasNoPort := s != nil && s.Listen == "none"
	if e.Listen != "" || !e.Confined {
		if hasNoPort && last.Unneeded {
			s = nil
		}
		return listenOn(e.Listen, arrivedAt(os.Getenv("SSH_CONNECTION")), s), false
	}
	if hasNoPort {
		return "none", last.Unneeded
	}
	// A laptop behind a bastion must not close the port that a server uses.
	if s != nil && (e.KeepPort || e.Passive || h.hasDirectController()) {
		return s.Listen, false
	}
	return "none", true
}

// hasDirectController reports whether a controller that has access may use the agent's port.
func (h Home) hasDirectController() bool {
	list, _ := h.readControllers() // an unreadable list admits nobody
	return slices.ContainsFunc(list, func(c Controller) bool { return !c.Confined && c.Expires.After(time.Now()) })
}
