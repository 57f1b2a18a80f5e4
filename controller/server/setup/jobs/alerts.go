package jobs

import (
	"maps"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
)

const (
	maxAlertHosts = 1000
	maxCooldown   = 7 * 24 * time.Hour
)

// Alerts is the value of the key alerts.
type Alerts struct {
	Match     map[string]string `yaml:"match" doc:"The labels that an alert must have, such as {alertname: DiskFull}"`
	HostLabel string            `yaml:"host_label" doc:"The label that names the host; default: instance"`
	Cooldown  yamlfile.Duration `yaml:"cooldown" doc:"The least time between two runs on a host; default: 30m"`
	MaxHosts  int               `yaml:"max_hosts" doc:"No run is requested while alerts fire for more hosts than this; default: 3"`

	line, column int
}

// SetPosition implements yamlfile.Placed. It precedes the keys, so it sets their defaults.
func (a *Alerts) SetPosition(line, column int) {
	*a = Alerts{HostLabel: "instance", Cooldown: yamlfile.Duration(30 * time.Minute), MaxHosts: 3, line: line, column: column}
}

// Matches reports whether an alert with these labels is for the job.
func (a *Alerts) Matches(labels map[string]string) bool {
	for name, value := range a.Match {
		if labels[name] != value {
			return false
		}
	}
	return true
}

// checkAlerts checks the key alerts. n is the job's node.
func (j *Job) checkAlerts(f *yamlfile.File, n *yaml.Node) {
	a, own := j.Alerts, false
	for key := range entries(n) {
		own = own || key.Value == "alerts"
	}
	switch {
	case a == nil:
	case !own:
		f.WrongOnce(a.line, a.column, "alerts cannot be a default. Set it on single jobs.")
	case len(a.Match) == 0 || slices.Contains(slices.Collect(maps.Values(a.Match)), ""):
		f.Wrong(a.line, a.column, "Job %s: alerts.match must have labels with values, such as {alertname: DiskFull}.", j.Name)
	case a.HostLabel == "":
		f.Wrong(a.line, a.column, "Job %s: alerts.host_label must name a label.", j.Name)
	case slices.ContainsFunc(slices.AppendSeq([]string{a.HostLabel}, maps.Keys(a.Match)), func(l string) bool { return l == "" || strings.HasPrefix(l, "__") }):
		f.Wrong(a.line, a.column, "Job %s: the labels in alerts must have names that do not start with __.", j.Name)
	case a.MaxHosts < 1 || a.MaxHosts > maxAlertHosts:
		f.Wrong(a.line, a.column, "Job %s: alerts.max_hosts must be from 1 to %d.", j.Name, maxAlertHosts)
	case time.Duration(a.Cooldown) > maxCooldown:
		f.Wrong(a.line, a.column, "Job %s: alerts.cooldown must be at most 7d.", j.Name)
	}
}
