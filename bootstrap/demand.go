package bootstrap

import (
	"bytes"
	"io"
	"strings"
	"sync"
)

// agentOnDemand is what a probe reads behind the request: the agent, once the host has said
// that it installs one, and nothing where it says anything else.
type agentOnDemand struct {
	agents map[string]Binary // by their short digests
	asked  func()            // called when the host wants one

	mu      sync.Mutex // guards what follows
	said    []byte     // by the host so far, until it is known what it wants
	over    bool       // that is known
	chosen  Binary
	body    io.Reader
	settled chan struct{} // closed when it is known
}

// probeEnd ends what the probe says of the host.
var probeEnd = []byte("VOLANT-PROBE-END")

// seen takes what the host prints.
func (a *agentOnDemand) seen(p []byte) {
	a.mu.Lock()
	if a.over {
		a.mu.Unlock()
		return
	}
	searched := max(0, len(a.said)-len(probeEnd)) // a host may print byte by byte
	a.said = append(a.said, p...)
	said := a.said
	a.mu.Unlock()
	if !bytes.Contains(said[searched:], probeEnd) {
		return
	}
	var wanted *Binary
	host, err := parseProbe(string(said))
	if err == nil && host.installs {
		if b, ok := a.agents[host.wants]; ok {
			wanted = &b
			a.asked()
		}
	}
	a.settle(wanted, host)
}

// settle ends the wait for the host's word: it gets this agent, or none where that is nil.
func (a *agentOnDemand) settle(b *Binary, host *probed) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.over {
		return
	}
	a.over, a.said, a.body = true, nil, bytes.NewReader(nil)
	if b != nil {
		packing, data := b.packedFor(host)
		a.chosen, a.body = *b, io.MultiReader(strings.NewReader(packing), bytes.NewReader(data))
	}
	close(a.settled)
}

// sent is the agent that the host got.
func (a *agentOnDemand) sent() Binary {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.chosen
}

// Read implements io.Reader.
func (a *agentOnDemand) Read(p []byte) (int, error) {
	<-a.settled
	return a.body.Read(p)
}
