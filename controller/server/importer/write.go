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
		for _, name := range slices.Sorted(maps.Keys(j.prompts)) {
			prompts.add(name, promptNode(j.prompts[name]))
		}
		m.add("prompts", prompts)
	}
	m.text("ssh_key", j.sshKey)
	m.some("vault", j.vault)
	if len(j.secrets) > 0 {
		m.add("secrets", j.secrets)
	}
	m.text("push", j.push)
	if len(j.schedules) > 0 {
		m.add("schedules", j.schedules)
		for _, s := range m.Content[len(m.Content)-1].Content {
			s.Style = yaml.FlowStyle
		}
	}
	m.text("approve", j.approve)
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
	if p.Needed {
		m.add("required", true)
	}
	m.Style = yaml.FlowStyle
	return m
}

// result writes all files.
func (c *conversion) result() (*Result, error) {
	out := &Result{From: c.from, Notes: c.notes}
	used := slices.DeleteFunc(c.projects, func(p *project) bool { return len(p.jobs) == 0 })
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
		text, err := top.bytes("What the server runs, taken over from " + c.from + ". What has no counterpart is said above each job.")
		if err != nil {
			return nil, err
		}
		if len(text) > jobs.MaxSize {
			return nil, fmt.Errorf("the jobs of %s take more than the %d MiB that a volant.yml may have", p.name, jobs.MaxSize>>20)
		}
		out.Projects = append(out.Projects, Project{Name: p.name, Jobs: len(p.jobs), Files: append([]File{{Path: jobs.Name, Text: text}}, p.files...)})
	}
	var err error
	out.Server, err = c.server(used)
	return out, err
}

// server writes what server.yml needs.
func (c *conversion) server(used []*project) ([]byte, error) {
	projects, secrets, groups, top := newMapping(), newMapping(), newMapping(), newMapping()
	known := map[string]bool{}
	for _, p := range used {
		known[p.name] = true
		m := newMapping()
		m.text("path", p.settings.Path)
		m.text("git", p.settings.Git)
		m.text("branch", p.settings.Branch)
		m.text("key", p.settings.Key)
		m.text("token", p.settings.Token)
		m.text("username", p.settings.Username)
		m.Style = yaml.FlowStyle
		projects.add(p.name, m, p.about)
	}
	for _, s := range c.order {
		list := slices.DeleteFunc(slices.Clone(s.projects), func(name string) bool { return !known[name] })
		if len(list) == 0 {
			continue
		}
		m := newMapping()
		m.add("file", "secrets/"+s.name)
		m.add("projects", list)
		m.Style = yaml.FlowStyle
		secrets.add(s.name, m, s.what)
	}
	for _, name := range slices.Sorted(maps.Keys(c.groups)) {
		groups.add(name, []string{}, "those who may agree to runs")
	}
	for _, part := range []struct {
		key string
		m   *mapping
	}{{"projects", projects}, {"secrets", secrets}, {"groups", groups}} {
		if len(part.m.Content) > 0 {
			top.add(part.key, part.m)
		}
	}
	if len(top.Content) == 0 {
		return nil, nil
	}
	return top.bytes("For server.yml in the server's data directory. Each file of a secret has to be written there,", "readable for the server's user alone.")
}
