package jobs

import (
	"slices"
	"strings"
	"time"
	"unicode"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
	"volant/controller/server/model"
	"volant/controller/server/status/remediation"
)

// Remediate is the value of the key remediate. That of a job replaces that of the defaults.
type Remediate struct {
	On           bool              `yaml:"-"`
	Grace        yamlfile.Duration `yaml:"grace" doc:"How long drift is left alone, such as 30s; default: 5m"`
	HostsAtATime int               `yaml:"hosts_at_a_time" doc:"The number of hosts that one run repairs; default: 1"`
	MaxHosts     Share             `yaml:"max_hosts" doc:"Stop when more than this number or percentage of hosts have drifted; default: 10%, but from 2 to 20 hosts"`
	MaxRepeats   int               `yaml:"max_repeats" doc:"Stop on a host when a task drifts again after this many repairs within 24 hours; default: 3"`
	SkipTags     []string          `yaml:"skip_tags" doc:"Leave out tasks with one of these tags, such as migrations"`
}

// ReadYAML implements yamlfile.Reader.
func (r *Remediate) ReadYAML(f *yamlfile.File, n *yaml.Node, name string) {
	type options Remediate // without this method
	on, unset := n.Kind == yaml.MappingNode, Share{Hosts: -1}
	if !on && n.Decode(&on) != nil {
		f.Wrong(n.Line, n.Column, "%s must be true, false or a mapping such as {grace: 10m}.", name)
	}
	*r = (Remediate{})
	if !on {
		return
	}
	*r = (Remediate{On: true, Grace: yamlfile.Duration(5 * time.Minute), HostsAtATime: 1, MaxHosts: unset, MaxRepeats: 3})
	if n.Kind == yaml.MappingNode {
		f.ReadNode(n, (*options)(r), name)
	}
	if r.HostsAtATime < 1 || r.MaxRepeats < 1 || r.MaxHosts == (Share{}) || max(r.HostsAtATime, r.MaxHosts.Hosts) > maxCount {
		f.Wrong(n.Line, n.Column, "%s: hosts_at_a_time, max_hosts and max_repeats must be above 0, and numbers of hosts at most %d.", name, maxCount)
	}
	r.SkipTags = skippedTags(f, n, name, r.SkipTags)
	if r.MaxHosts == unset {
		r.MaxHosts = Share{}
	}
}

// skippedTags splits and checks the option skip_tags of a key.
func skippedTags(f *yamlfile.File, n *yaml.Node, name string, tags []string) []string {
	tags = SplitTags(tags...)
	if slices.ContainsFunc(tags, func(tag string) bool {
		return tag == "" || tag == "all" || strings.ContainsFunc(tag, unicode.IsControl)
	}) {
		f.Wrong(n.Line, n.Column, "%s: skip_tags cannot have an empty tag or the tag all, nor a control character.", name)
	}
	return tags
}

// Rules returns the options with their defaults.
func (r Remediate) Rules() remediation.Rules {
	return remediation.Rules{Grace: time.Duration(r.Grace), HostsAtATime: r.HostsAtATime, MaxHosts: model.Amount(r.MaxHosts), MaxRepeats: r.MaxRepeats, SkipTags: r.SkipTags}
}

// DetectsDrift reports whether the server looks for drift of the job without being asked.
func (j *Job) DetectsDrift() bool {
	return j.Watch.On || j.Remediate.On || slices.ContainsFunc(j.Schedules, func(s Schedule) bool { return s.Check })
}
