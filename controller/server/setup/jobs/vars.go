package jobs

import (
	"slices"

	"go.yaml.in/yaml/v4"
)

// ansibleTags are tags of Ansible's YAML, with the keys that stand for them in its JSON.
var ansibleTags = map[string]string{"!vault": "__ansible_vault", "!vault-encrypted": "__ansible_vault", "!unsafe": "__ansible_unsafe"}

// asAnsible decodes the variables of a job, or of the defaults, as Ansible decodes a variables file: as YAML
// 1.1, where yes is true, and with its own tags.
func asAnsible(job *yaml.Node) {
	for i := 0; i+1 < len(job.Content); i += 2 {
		if job.Kind == yaml.MappingNode && job.Content[i].Value == "vars" {
			convert(job.Content[i+1])
		}
		list := job.Content[i+1]
		if job.Kind == yaml.MappingNode && job.Content[i].Value == "schedules" {
			asAnsible(list) // a single schedule needs no list
			for _, schedule := range list.Content {
				asAnsible(schedule)
			}
		}
	}
}

func convert(n *yaml.Node) {
	for i, c := range n.Content {
		if n.Kind != yaml.MappingNode || i%2 == 1 { // keys are texts
			convert(c)
		}
	}
	if n.Kind != yaml.ScalarNode {
		return
	}
	if key := ansibleTags[n.Tag]; key != "" {
		text := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: n.Value, Line: n.Line, Column: n.Column}
		*n = yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: n.Line, Column: n.Column, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Tag: "!!str", Value: key}, text}}
		return
	}
	plain := n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.LiteralStyle|yaml.FoldedStyle|yaml.TaggedStyle) == 0
	switch {
	case n.ShortTag() == "!!timestamp": // JSON cannot represent them
		n.Tag = "!!str"
	case plain && slices.Contains([]string{"yes", "Yes", "YES", "on", "On", "ON"}, n.Value):
		n.Tag, n.Value = "!!bool", "true"
	case plain && slices.Contains([]string{"no", "No", "NO", "off", "Off", "OFF"}, n.Value):
		n.Tag, n.Value = "!!bool", "false"
	}
}
