package importer

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"volant/controller/server/jobs"
	"volant/internal/lazyregexp"
)

// mapping builds a YAML mapping key by key, in the order in which people read it.
type mapping struct {
	yaml.Node
	err error
}

func newMapping() *mapping { return &mapping{Node: yaml.Node{Kind: yaml.MappingNode, Tag: "!!map"}} }

// add puts a value under a key, and a comment above them.
func (m *mapping) add(key string, v any, comment ...string) {
	var k, n yaml.Node
	if sub, ok := v.(*mapping); ok {
		n = sub.Node
		if m.err == nil {
			m.err = sub.err
		}
	} else if err := encode(&n, v); err != nil && m.err == nil {
		m.err = fmt.Errorf("writing %s: %w", key, err)
	}
	if err := encode(&k, key); err != nil && m.err == nil {
		m.err = err
	}
	for i := range comment {
		comment[i] = "# " + comment[i]
	}
	k.HeadComment = strings.Join(comment, "\n")
	m.Content = append(m.Content, &k, &n)
}

// simple are texts that need no quotes whoever reads them. No word of YAML has an underscore,
// a slash or a dot within.
var simple = lazyregexp.New(`^[a-z]+[_/.][a-z_/.]*[a-z]$|^(playbook|inventory|description|vars|prompts|secrets|vault|limit|text|type|default)$`)

// encode is Node.Encode, which is slow for what most of the file consists of.
func encode(n *yaml.Node, v any) error {
	if s, ok := v.(string); ok && simple.MatchString(s) {
		*n = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s}
		return nil
	}
	return n.Encode(v)
}

// some adds a list as people write it: one value alone is no list.
func (m *mapping) some(key string, list []string) {
	switch len(list) {
	case 0:
	case 1:
		m.add(key, list[0])
	default:
		m.add(key, list)
		m.Content[len(m.Content)-1].Style = yaml.FlowStyle
	}
}

// list adds a list in one line, unless it is empty.
func (m *mapping) list(key string, list []string) {
	if len(list) > 0 {
		m.add(key, list)
		m.Content[len(m.Content)-1].Style = yaml.FlowStyle
	}
}

// bound adds a number without an exponent, unless it is nil.
func (m *mapping) bound(key string, n *float64) {
	if n != nil {
		m.add(key, 0)
		*m.Content[len(m.Content)-1] = yaml.Node{Kind: yaml.ScalarNode, Value: jobs.BoundText(n)}
	}
}

// section adds a mapping, unless it is empty.
func (m *mapping) section(key string, sub *mapping) {
	if len(sub.Content) > 0 {
		m.add(key, sub)
	}
}

// flow makes the mapping one line.
func (m *mapping) flow() *mapping {
	m.Style = yaml.FlowStyle
	return m
}

func (m *mapping) text(key, v string) {
	if v != "" {
		m.add(key, v)
	}
}

// bytes is the mapping as a file, below a comment.
func (m *mapping) bytes(comment ...string) ([]byte, error) {
	if m.err != nil {
		return nil, m.err
	}
	for i := range comment {
		comment[i] = strings.TrimRight("# "+comment[i], " ")
	}
	text, err := yaml.Dump(&m.Node, yaml.WithIndent(2), yaml.WithLineWidth(-1))
	if err != nil {
		return nil, err
	}
	if len(comment) == 0 {
		return text, nil
	}
	return append([]byte(strings.Join(comment, "\n")+"\n"), text...), nil
}

// node is a job as volant.yml has it.
func (j *job) node() *mapping {
	m := newMapping()
	m.text("description", j.description)
	m.some("playbook", j.playbook)
	if j.steps != nil {
		m.add("steps", j.steps)
		m.Content[len(m.Content)-1].Style = yaml.FlowStyle
	}
	m.text("on_failure", j.onFailure)
	m.some("inventory", j.inventory)
	m.text("limit", j.limit)
	m.some("tags", j.tags)
	m.some("skip_tags", j.skipTags)
	if j.check {
		m.add("check", true)
	}
	if j.diff {
		m.add("diff", true)
	}
	if j.forks > 0 {
		m.add("forks", j.forks)
	}
	if len(j.vars) > 0 {
		m.add("vars", j.vars)
	}
	if len(j.prompts) > 0 {
		prompts := newMapping()
		for _, name := range (&jobs.Job{Prompts: j.prompts}).PromptNames() {
			prompts.add(name, promptNode(j.prompts[name]))
		}
		m.add("prompts", prompts)
	}
	var launch []any
	for _, option := range j.launch {
		launch = append(launch, option)
	}
	if len(j.choices) > 0 {
		launch = append(launch, map[string][]string{"inventory": j.choices})
	}
	if launch != nil {
		m.add("launch", launch)
		m.Content[len(m.Content)-1].Style = yaml.FlowStyle
	}
	m.text("ssh_key", j.sshKey)
	m.some("vault", j.vault)
	if len(j.secrets) > 0 {
		m.add("secrets", j.secrets)
	}
	env := newMapping()
	for _, name := range slices.Sorted(maps.Keys(j.env)) {
		switch v := j.env[name]; {
		case v.Secret == "" && !v.File:
			env.add(name, v.Value)
		case v.Secret == "":
			env.add(name, map[string]any{"value": v.Value, "file": true})
		default:
			env.add(name, v)
			env.Content[len(env.Content)-1].Style = yaml.FlowStyle
		}
	}
	m.section("env", env)
	m.some("notify", j.notify)
	if j.slices > 1 {
		m.add("slices", j.slices)
	} else if j.concurrent {
		m.add("concurrent", true)
	}
	m.text("push", j.push)
	if len(j.schedules) > 0 {
		m.add("schedules", j.schedules)
		for _, s := range m.Content[len(m.Content)-1].Content {
			s.Style = yaml.FlowStyle
		}
	}
	m.text("approve", j.approve)
	if j.approvalSeconds > 0 {
		m.add("approval_timeout", fmt.Sprintf("%ds", j.approvalSeconds))
	}
	if j.seconds > 0 {
		m.add("timeout", fmt.Sprintf("%ds", j.seconds))
	}
	return m
}

func promptNode(p jobs.Prompt) *mapping {
	m := newMapping()
	m.text("text", p.Text)
	m.text("type", string(p.Type))
	if p.Default != nil {
		m.add("default", p.Default)
	}
	if len(p.Choices) > 0 {
		m.add("choices", p.Choices)
	}
	m.bound("min", p.Min)
	m.bound("max", p.Max)
	if p.Needed {
		m.add("required", true)
	}
	m.Style = yaml.FlowStyle
	return m
}

var commitID = lazyregexp.New(`^[0-9a-f]{7,64}$`)

// result writes all files.
func (c *conversion) result() (*Result, error) {
	used := slices.DeleteFunc(c.projects, func(p *project) bool { return len(p.jobs) == 0 })
	for _, p := range used {
		if commitID.MatchString(p.settings.Branch) {
			c.note("project "+p.name, "It is pinned to a commit, but a project tracks a branch or tag. Tag the commit, and set the tag under ref.")
		}
	}
	out := &Result{From: c.from, Notes: c.notes}
	for _, p := range used {
		all := newMapping()
		for _, j := range p.jobs {
			all.add(j.name, j.node(), slices.Clone(j.notes)...)
			for _, text := range j.notes {
				out.Notes = append(out.Notes, Note{About: "job " + j.name, Text: text})
			}
		}
		top := newMapping()
		top.add("jobs", all)
		text, err := top.bytes("Job definitions converted from " + c.from + ". Comments above each job list what was not converted.")
		if err != nil {
			return nil, err
		}
		if len(text) > jobs.MaxSize {
			return nil, fmt.Errorf("the jobs of %s exceed the size limit of %d MiB for volant.yml", p.name, jobs.MaxSize>>20)
		}
		out.Projects = append(out.Projects, Project{Name: p.name, Jobs: len(p.jobs), Files: append([]File{{Path: jobs.Name, Text: text}}, p.files...)})
	}
	var err error
	out.Server, err = c.server(used)
	return out, err
}
