package metrics

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// changeMetrics are those of a run's changes and their reversal.
type changeMetrics struct {
	changes, undone, lockouts, store *prometheus.GaugeVec

	mu      sync.Mutex // guards largest
	largest int64
}

func (m *changeMetrics) register(gauge func(name, help string, labels ...string) *prometheus.GaugeVec) {
	m.changes = gauge("volant_run_changes", "Changes recorded on hosts, by reversal: exact, counter-action, none, unlisted.", "reversal")
	m.undone = gauge("volant_run_undo_hosts", "Hosts of an undo, by result: undone, partly_undone, conflict, left_alone, departed, not_undoable, failed.", "state")
	m.lockouts = gauge("volant_run_lockouts", "Lockout timers that were not disarmed, by state: unconfirmed, reverted, access_restored.", "state")
	m.store = gauge("volant_run_undo_store_bytes", "Size of the largest undo store that the run wrote to.")
}

// Changed counts n changes of a host.
func (c *Controller) Changed(reversal string, n int) {
	if c != nil && n > 0 {
		c.undo.changes.WithLabelValues(reversal).Add(float64(n))
	}
}

// UndoStore notes the size of a host's undo store.
func (c *Controller) UndoStore(bytes int64) {
	if c == nil {
		return
	}
	m := &c.undo
	m.mu.Lock()
	defer m.mu.Unlock()
	if bytes > m.largest {
		m.largest = bytes
		m.store.WithLabelValues().Set(float64(bytes))
	}
}

// HostUndone counts the result of an undo on a host.
func (c *Controller) HostUndone(state string) {
	if c != nil {
		c.undo.undone.WithLabelValues(state).Inc()
	}
}

// Lockout counts a host that has reverted a run, or will.
func (c *Controller) Lockout(state string) {
	if c != nil {
		c.undo.lockouts.WithLabelValues(state).Inc()
	}
}
