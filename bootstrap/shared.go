package bootstrap

import (
	"sync"
	"sync/atomic"

	"volant/bootstrap/knownhosts"
	"volant/bootstrap/sshconfig"
)

// Shared holds what many Dials read: ssh_config, known_hosts and key files, each
// read again when it changes. Its zero value is ready; one per run is meant. It is
// safe for concurrent use.
type Shared struct {
	config sshconfig.Source
	known  knownhosts.DB
	offers sync.Map // offerKey: offer

	destinations destinations
	uniform      atomic.Pointer[uniformExtras] // the last that were found

	keyMu sync.Mutex // guards keys; locked while the user is asked, so that he is asked once
	keys  map[string]*unlocked
}
