package metrics

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"volant/internal/shorten"
)

// Run says which run metrics are of. Every series has it in its labels, so that
// the files of different runs may lie in one directory.
type Run struct {
	Playbook  string // as on the command line; "ad hoc" for a single task
	Inventory string
	Limit     string // the pattern of hosts, empty for all
	Tags      string
	Check     bool
}

// labels are those of a run, with the file that its series are written to.
func (r Run) labels(file string) [][2]string {
	name, ok := strings.CutSuffix(filepath.Base(file), ".prom")
	if !ok {
		// node_exporter reads no other names: the file is a pipe, or it is going to
		// be renamed and its name now says nothing.
		name = ""
	}
	return [][2]string{
		{"playbook", label(r.Playbook)},
		{"inventory", label(r.Inventory)},
		{"limit", label(r.Limit)},
		{"tags", label(r.Tags)},
		{"check", strconv.FormatBool(r.Check)},
		{"file", label(name)},
	}
}

// longestLabel bounds the value of a label, in bytes. An inventory may be a list
// of a thousand hosts.
const longestLabel = 200

// label makes s fit for the value of a label. What is too long ends with a hash,
// so that different texts stay different.
func label(s string) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	if len(s) <= longestLabel {
		return s
	}
	return shorten.Text(s, longestLabel-12, fmt.Sprintf("...%x", sha256.Sum256([]byte(s)))[:11])
}

// RunStarted notes when the run began.
func (c *Controller) RunStarted(at time.Time) {
	if c != nil {
		c.runStart.Set(seconds(at))
	}
}

// RunEnded notes when and how the run ended: its exit code, how many hosts ended
// in which state, and how many tasks changed something on a host.
func (c *Controller) RunEnded(at time.Time, took time.Duration, exit int, hosts map[string]int, changed int) {
	if c == nil {
		return
	}
	c.runEnd.Set(seconds(at))
	c.runDuration.Set(took.Seconds())
	c.runExit.Set(float64(exit))
	c.runSuccess.Set(0)
	if exit == 0 {
		c.runSuccess.Set(1)
		c.lastSuccess.WithLabelValues().Set(seconds(at))
	}
	for _, status := range []string{"ok", "changed", "failed", "unreachable"} {
		c.hosts.WithLabelValues(status).Set(float64(hosts[status]))
	}
	c.runChanged.Set(float64(changed))
}

func seconds(at time.Time) float64 { return float64(at.UnixMilli()) / 1e3 }

// HostEnded notes how many tasks of a host ended how, for those who want hosts
// by name.
func (c *Controller) HostEnded(host string, tasks map[string]int) {
	if c == nil {
		return
	}
	for status, n := range tasks {
		c.hostTasks.WithLabelValues(label(host), status).Set(float64(n))
	}
}
