package importer

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"volant/controller/server/setup/jobs"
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

// simple matches strings that need no quotes in any YAML version. No YAML keyword starts with a letter and
// contains an underscore, a slash or a dot.
var simple = lazyregexp.New(`^[a-z]+[_/.][a-z_/.]*[a-z]$|^(playbook|inventory|description|vars|prompts|secrets|vault|limit|text|type|default)$`)

// encode is Node.Encode, which is slow for what most of the file consists of.
func encode(n *yaml.Node, v any) error {
	if s, ok := v.(string); ok && simple.MatchString(s) {
		*n = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s}
		return nil
	}
	return n.Encode(v)
}

// set is add, unless the value is zero or empty.
func (m *mapping) set(key string, v any) {
	if !omitted(v) {
		m.add(key, v)
	}
}

// inline is set for a value that is written in one line.
func (m *mapping) inline(key string, v any) {
	if !omitted(v) {
		m.add(key, v)
		m.last().Style = yaml.FlowStyle
	}
}

func omitted(v any) bool {
	if sub, ok := v.(*mapping); ok {
		return len(sub.Content) == 0
	}
	r := reflect.ValueOf(v)
	return r.IsZero() || (r.Kind() == reflect.Slice || r.Kind() == reflect.Map) && r.Len() == 0
}

// last is the value that was added last.
func (m *mapping) last() *yaml.Node { return m.Content[len(m.Content)-1] }

// some adds a list, or a scalar if there is only one value.
func (m *mapping) some(key string, list []string) {
	if len(list) == 1 {
		m.add(key, list[0])
		return
	}
	m.inline(key, list)
}

// seconds adds a duration, unless it is 0.
func (m *mapping) seconds(key string, n int) {
	if n > 0 {
		m.add(key, fmt.Sprintf("%ds", n))
	}
}

// bound adds a number without an exponent, unless it is nil.
func (m *mapping) bound(key string, n *float64) {
	if n != nil {
		m.add(key, 0)
		*m.last() = yaml.Node{Kind: yaml.ScalarNode, Value: jobs.BoundText(n)}
	}
}

// flow makes the mapping one line.
func (m *mapping) flow() *mapping {
	m.Style = yaml.FlowStyle
	return m
}

// bytes returns the mapping as a file that starts with a comment.
func (m *mapping) bytes(comment ...string) ([]byte, error) {
	if m.err != nil {
		return nil, m.err
	}
	var head []byte
	for _, text := range comment {
		head = fmt.Appendln(head, "#", text)
	}
	text, err := yaml.Dump(&m.Node, yaml.WithIndent(2), yaml.WithLineWidth(-1))
	return append(head, text...), err
}

// node returns a job as a YAML node of volant.yml.
func (j *job) node() *mapping {
	m := newMapping()
	m.set("description", j.description)
	m.some("playbook", j.playbook)
	m.inline("steps", j.steps)
	m.set("on_failure", j.onFailure)
	m.some("inventory", j.inventory)
	m.set("limit", j.limit)
	m.some("tags", j.tags)
	m.some("skip_tags", j.skipTags)
	m.set("check", j.check)
	m.set("diff", j.diff)
	m.set("forks", j.forks)
	m.set("vars", j.vars)
	prompts := newMapping()
	for _, name := range (&jobs.Job{Prompts: j.prompts}).PromptNames() {
		prompts.add(name, promptNode(j.prompts[name]))
	}
	m.set("prompts", prompts)
	var launch []any
	for _, option := range j.launch {
		launch = append(launch, option)
	}
	if len(j.choices) > 0 {
		launch = append(launch, map[string][]string{"inventory": j.choices})
	}
	m.inline("launch", launch)
	m.set("ssh_key", j.sshKey)
	m.some("vault", j.vault)
	m.set("secrets", j.secrets)
	env := newMapping()
	for _, name := range sortedKeys(j.env) {
		switch v := j.env[name]; {
		case v.Secret == "" && !v.File:
			env.add(name, v.Value)
		case v.Secret == "":
			env.add(name, map[string]any{"value": v.Value, "file": true})
		default:
			env.inline(name, v)
		}
	}
	m.set("env", env)
	m.some("notify", j.notify)
	if j.slices > 1 {
		m.add("slices", j.slices)
	} else {
		m.set("concurrent", j.concurrent)
	}
	m.set("push", j.push)
	if len(j.schedules) > 0 {
		m.add("schedules", j.schedules)
		for _, s := range m.last().Content {
			s.Style = yaml.FlowStyle
		}
	}
	m.set("approve", j.approve)
	m.seconds("approval_timeout", j.approvalSeconds)
	m.seconds("timeout", j.seconds)
	return m
}

func promptNode(p jobs.Prompt) *mapping {
	m := newMapping()
	m.set("text", p.Text)
	m.set("type", string(p.Type))
	if p.Default != nil {
		m.add("default", p.Default)
	}
	m.set("choices", p.Choices)
	m.bound("min", p.Min)
	m.bound("max", p.Max)
	m.set("required", p.Needed)
	return m.flow()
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
	if c.separatesTeams(used) {
		const text = "Each project has its own user, which keeps its committers from the secrets of other teams. Create these users; see docs/projects.md."
		out.Notes = append(out.Notes, Note{About: "projects", Text: text})
	}
	var err error
	out.Server, err = c.server(used)
	return out, err
}
