package jobs

import (
	"slices"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
	"volant/controller/server/model"
	"volant/internal/lazyregexp"
)

// groupName matches the name of a group, and no pattern.
var groupName = lazyregexp.New(`^[\pL\pN_.-]{1,200}$`)

// Converge is the value of the key converge. That of a job replaces that of the defaults.
type Converge struct {
	On          bool     `yaml:"-"`
	SkipTags    []string `yaml:"skip_tags" doc:"Leave out tasks with one of these tags, such as migrations"`
	MaxFailures int      `yaml:"max_failures" doc:"Stop when more than this number of hosts have failed since one succeeded; default: 5"`
	RunOnce     bool     `yaml:"run_once" doc:"Allow tasks with run_once to change something in each convergence run"`
	Follow      []string `yaml:"follow" doc:"Apply changes of these inputs without a request: inventory, secrets"`
	AllowEmpty  []string `yaml:"allow_empty" doc:"Groups that are followed even when they become empty, such as one of drained hosts"`

	ExactPackages bool `yaml:"exact_packages" doc:"A new host that cannot get the package versions of the release fails instead of getting the current ones"`
}

// ReadYAML implements yamlfile.Reader.
func (c *Converge) ReadYAML(f *yamlfile.File, n *yaml.Node, name string) {
	type options Converge // without this method
	*c = Converge{}
	on := n.Kind == yaml.MappingNode
	if !on && n.Decode(&on) != nil {
		f.Wrong(n.Line, n.Column, "%s must be true, false or a mapping such as {skip_tags: [migrate]}.", name)
	}
	if !on {
		return
	}
	*c = Converge{On: true, MaxFailures: 5}
	if n.Kind == yaml.MappingNode {
		f.ReadNode(n, (*options)(c), name)
	}
	if c.MaxFailures < 0 || c.MaxFailures > maxCount {
		f.Wrong(n.Line, n.Column, "%s: max_failures must be from 0 to %d.", name, maxCount)
	}
	c.SkipTags = skippedTags(f, n, name, c.SkipTags)

	for _, input := range c.Follow {
		if input != model.FollowInventory && input != model.FollowSecrets {
			f.Wrong(n.Line, n.Column, "%s: follow can have inventory and secrets, but not %.100q.", name, input)
		}
	}
	c.Follow = slices.Compact(slices.Sorted(slices.Values(c.Follow)))
	c.readAllowEmpty(f, n, name)
}

func (c *Converge) readAllowEmpty(f *yamlfile.File, n *yaml.Node, name string) {
	const maxGroups = 100
	if len(c.AllowEmpty) > 0 && !slices.Contains(c.Follow, model.FollowInventory) {
		f.Wrong(n.Line, n.Column, "%s: allow_empty requires follow: [inventory].", name)
	}
	if len(c.AllowEmpty) > maxGroups {
		f.Wrong(n.Line, n.Column, "%s: allow_empty can have at most %d groups.", name, maxGroups)
	}
	for _, group := range c.AllowEmpty {
		if group == "all" || !groupName.MatchString(group) {
			f.Wrong(n.Line, n.Column, "%s: allow_empty takes names of groups other than all, but not %.100q.", name, group)
		}
	}
	c.AllowEmpty = slices.Compact(slices.Sorted(slices.Values(c.AllowEmpty)))
}

// Model returns the part that belongs to the job's definition, or nil if the job does not converge.
func (c Converge) Model() *model.Converge {
	if !c.On {
		return nil
	}
	return &model.Converge{RunOnce: c.RunOnce, Follow: c.Follow, AllowEmpty: c.AllowEmpty, ExactPackages: c.ExactPackages}
}
