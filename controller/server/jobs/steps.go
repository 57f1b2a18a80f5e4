package jobs

import (
	"go.yaml.in/yaml/v4"

	"volant/controller/server/model"
	"volant/controller/server/yamlfile"
)

// Step is an entry of Job.Steps.
type Step model.Step

// ReadYAML implements yamlfile.Reader.
func (s *Step) ReadYAML(f *yamlfile.File, n *yaml.Node, name string) {
	switch {
	case n.Kind == yaml.MappingNode:
		s.Approve = readApproval(f, n, name)
	case n.Value == "":
		f.Wrong(n.Line, n.Column, "%s: a step must be the name of a job, or {approve: TEAM}.", name)
	default:
		s.Job = n.Value
	}
}
