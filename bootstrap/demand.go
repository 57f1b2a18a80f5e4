package bootstrap

import (
	"bytes"
	"io"
	"strings"
	"sync"
)

// agentOnDemand is the input of a probe after the request: the agent if the host reports that it
// will install one, and otherwise nothing.
type agentOnDemand struct {
	agents map[string]Binary // by their short digests
	asked  func()            // called when the host wants one

	mu      sync.Mutex // guards what follows
	said    []byte     // the host's output, until its request is known
	over    bool       // the request is known
	chosen  Binary
	body    io.Reader
	settled chan struct{} // closed when the request is known
}

// probeEnd marks the end of the probe's report.
var probeEnd = []byte("VOLANT-PROBE-END")

// seen processes output of the host.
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

// settle unblocks Read, which then returns the agent b, or nothing if b is nil.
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

// sent returns the agent that was sent to the host.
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
