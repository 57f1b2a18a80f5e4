package jobs

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"

	"go.yaml.in/yaml/v4"

	"volant/controller/project/yamlfile"
	"volant/controller/server/model"
)

const (
	maxWaves   = 50
	maxGates   = 20
	maxCount   = 100_000 // hosts
	maxQuery   = 10_000  // bytes
	maxPattern = 1000    // bytes
	maxBake    = 7 * 24 * time.Hour
)

// Rollout is the value of the key rollout. That of a job replaces that of the defaults.
type Rollout struct {
	Waves        []yamlfile.At[Wave] `yaml:"waves" doc:"canary, {canary: PATTERN}, {hosts: PATTERN}, {approve: TEAM}, or the number or percentage of changing hosts that is reached after each wave, up to 100%"`
	By           yamlfile.At[string] `yaml:"by" doc:"The failure domain: an inventory variable, or a group whose child groups are the domains"`
	MaxPerDomain yamlfile.At[int]    `yaml:"max_per_domain" doc:"A wave has at most this many hosts of each domain; default: a wave stays within one domain"`
	MaxCanaries  yamlfile.At[int]    `yaml:"max_canaries" doc:"The maximum number of canaries; default: 5"`
	Bake         yamlfile.Duration   `yaml:"bake" doc:"The time to wait after each wave, before its gates are evaluated, such as 10m"`
	MaxFailures  Share               `yaml:"max_failures" doc:"The number or percentage of hosts that may fail in all waves together; default: 0"`
	Gates        []Gate              `yaml:"gates" doc:"Prometheus queries that every host of a wave must pass"`
	OnFailure    Reaction            `yaml:"on_failure" doc:"halt, undo the waves so far, or rollback to give their hosts the released revision; default: halt"`
	UndoHandlers bool                `yaml:"undo_handlers" doc:"An undo of the waves also repeats the handlers that are commands"`
	UndoOverride bool                `yaml:"undo_override" doc:"With on_failure: undo, the undo goes ahead on the hosts that it would leave alone, as with --override"`

	line, column int
	scalar       *yaml.Node // false turns off the rollout of the defaults
}

// SetPosition implements yamlfile.Placed.
func (r *Rollout) SetPosition(line, column int) { r.line, r.column = line, column }

// Expand implements yamlfile.Short.
func (r *Rollout) Expand(scalar *yaml.Node) { r.scalar = scalar }

// Reaction is what a rollout does when it fails.
type Reaction string

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Reaction) UnmarshalText(text []byte) error {
	return choose(r, text, "halt", "undo", "rollback")
}

// Wave is an entry of Rollout.Waves.
type Wave model.WaveSize

// ReadYAML implements yamlfile.Reader.
func (w *Wave) ReadYAML(f *yamlfile.File, n *yaml.Node, name string) {
	var s Share
	switch {
	case n.Kind == yaml.MappingNode:
		w.readMapping(f, n, name)
	case n.Value == "canary":
		w.Canary = true
	case s.UnmarshalText([]byte(n.Value)) != nil || s == Share{} || s.Hosts > maxCount:
		f.Wrong(n.Line, n.Column, "%s: %q is not canary, a number of hosts from 1 to %d, a percentage above 0%% and up to 100%%, {canary: PATTERN}, {hosts: PATTERN} or {approve: TEAM}.", name, n.Value, maxCount)
	default:
		w.Amount = model.Amount(s)
	}
}

// readMapping reads {approve: TEAM}, {canary: PATTERN} or {hosts: PATTERN}.
func (w *Wave) readMapping(f *yamlfile.File, n *yaml.Node, name string) {
	var entry struct {
		Approve yamlfile.At[string] `yaml:"approve"`
		Canary  yamlfile.At[string] `yaml:"canary"`
		Hosts   yamlfile.At[string] `yaml:"hosts"`
	}
	before := len(f.Mistakes())
	f.ReadNode(n, &entry, name)
	w.Approve, w.Canary, w.Pattern = entry.Approve.Value, entry.Canary.Line > 0, strings.TrimSpace(entry.Canary.Value+entry.Hosts.Value)

	const oneKey = 2 // nodes: the key and its value
	switch {
	case len(f.Mistakes()) > before:
	case len(n.Content) != oneKey:
		f.Wrong(n.Line, n.Column, "%s: an entry must have exactly one of the keys approve, canary and hosts.", name)
	case n.Content[0].Value == "approve":
		w.Approve = readApproval(f, n, name)
	case w.Approve != "": // through the merge key of YAML
	case w.Pattern == "" || len(w.Pattern) > maxPattern || strings.ContainsFunc(w.Pattern, unprintable):
		f.Wrong(n.Line, n.Column, "%s: a wave must name a group or a pattern of at most %d characters, as in {hosts: app}.", name, maxPattern)
	}
}

// readApproval returns the team in {approve: TEAM}.
func readApproval(f *yamlfile.File, n *yaml.Node, name string) string {
	var entry struct {
		Approve string `yaml:"approve"`
	}
	before := len(f.Mistakes())
	f.ReadNode(n, &entry, name)
	if strings.TrimSpace(entry.Approve) == "" && len(f.Mistakes()) == before {
		f.Wrong(n.Line, n.Column, "%s: an approval must name a team, as in {approve: leads}.", name)
	}
	return entry.Approve
}

// Gate is an entry of Rollout.Gates.
type Gate struct {
	Line   int `yaml:"-"`
	Column int `yaml:"-"`

	Name       string   `yaml:"name" doc:"Identifies the gate on pages and in notifications"`
	Prometheus string   `yaml:"prometheus" doc:"The name of a Prometheus in server.yml; default: the only one"`
	Query      string   `yaml:"query" doc:"A PromQL expression with a series for each host"`
	HostLabel  string   `yaml:"host_label" doc:"The label that names the host; default: instance"`
	Min        *float64 `yaml:"min" doc:"The lowest value that passes"`
	Max        *float64 `yaml:"max" doc:"The highest value that passes"`
}

// SetPosition implements yamlfile.Placed.
func (g *Gate) SetPosition(line, column int) { g.Line, g.Column = line, column }

// Model returns the rollout as a definition has it. It returns nil for nil.
func (r *Rollout) Model() *model.Rollout {
	if r == nil {
		return nil
	}
	m := &model.Rollout{
		By: r.By.Value, MaxPerDomain: r.MaxPerDomain.Value, MaxCanaries: r.MaxCanaries.Value,
		Bake: time.Duration(r.Bake), MaxFailures: model.Amount(r.MaxFailures), Undo: r.OnFailure == "undo", UndoHandlers: r.UndoHandlers,
		Rollback: r.OnFailure == "rollback", UndoOverride: r.UndoOverride,
	}
	for _, w := range r.Waves {
		m.Waves = append(m.Waves, model.WaveSize(w.Value))
	}
	for _, g := range r.Gates {
		m.Gates = append(m.Gates, model.Gate{Name: g.Name, Prometheus: g.Prometheus, Query: g.Query, HostLabel: cmp.Or(g.HostLabel, "instance"), Min: g.Min, Max: g.Max})
	}
	return m
}

func (j *Job) checkRollout(f *yamlfile.File) {
	r := j.Rollout
	wrong := func(line, column int, why string) {
		if why != "" {
			f.Wrong(line, column, "Job %s has an invalid rollout: %s.", j.Name, why)
		}
	}
	switch {
	case r.scalar != nil:
		wrong(r.line, r.column, "it must be a mapping with waves, or false")
	case len(r.Waves) == 0:
		wrong(r.line, r.column, "waves is required, such as [canary, 10%, 100%]")
	case len(r.Waves) > maxWaves || len(r.Gates) > maxGates:
		wrong(r.line, r.column, fmt.Sprintf("it can have at most %d waves and %d gates", maxWaves, maxGates))
	default:
		for i, w := range r.Waves {
			if why := r.waveError(i); why != "" {
				wrong(w.Line, w.Column, why)
				break
			}
		}
		for i, g := range r.Gates {
			wrong(g.Line, g.Column, g.problem(r.Gates[:i]))
		}
	}
	if time.Duration(r.Bake) > maxBake || r.MaxFailures.Hosts > maxCount {
		wrong(r.line, r.column, fmt.Sprintf("bake can be at most 7d, and max_failures at most %d", maxCount))
	}
	if r.UndoOverride && r.OnFailure != "undo" {
		wrong(r.line, r.column, "undo_override requires on_failure: undo")
	}
	if r.By.Line > 0 && !label(r.By.Value) {
		wrong(r.By.Line, r.By.Column, "by must name a variable or a group")
	}
	switch n := r.MaxPerDomain; {
	case n.Line > 0 && (n.Value < 1 || n.Value > maxCount):
		wrong(n.Line, n.Column, fmt.Sprintf("max_per_domain must be from 1 to %d", maxCount))
	case n.Line > 0 && r.By.Line == 0:
		wrong(n.Line, n.Column, "max_per_domain requires by")
	}
	switch n := r.MaxCanaries; {
	case n.Line > 0 && (n.Value < 1 || n.Value > 100):
		wrong(n.Line, n.Column, "max_canaries must be from 1 to 100")
	case n.Line > 0 && !slices.ContainsFunc(r.Waves, func(w yamlfile.At[Wave]) bool { return w.Value.Canary }):
		wrong(n.Line, n.Column, "max_canaries requires the wave canary")
	}
}

// waveError says what is wrong with an entry of the waves, or returns "".
func (r *Rollout) waveError(i int) string {
	w := r.Waves[i].Value
	for _, at := range r.Waves[:i] {
		switch earlier := at.Value; {
		case earlier.Percent == 100:
			return "nothing can follow the wave 100%"
		case w.Canary && earlier.Amount != model.Amount{}:
			return "canary cannot follow a number or a percentage"
		case w == earlier && (w.Canary || w.Pattern != ""):
			return "this wave repeats an earlier one"
		case w.Hosts > 0 && w.Hosts <= earlier.Hosts, w.Percent > 0 && w.Percent <= earlier.Percent:
			return "waves must increase, because each includes the hosts of the earlier ones"
		}
	}
	if i == len(r.Waves)-1 && w.Percent != 100 {
		return "waves must end with 100%"
	}
	return ""
}

// problem says what is wrong with a gate, or returns "".
func (g *Gate) problem(earlier []Gate) string {
	infinite := func(v *float64) bool { return v != nil && (math.IsNaN(*v) || math.IsInf(*v, 0)) }
	switch {
	case !label(g.Name):
		return "a gate needs a name of at most 100 characters"
	case slices.ContainsFunc(earlier, func(o Gate) bool { return o.Name == g.Name }):
		return fmt.Sprintf("another gate is named %q", g.Name)
	case strings.TrimSpace(g.Query) == "" || len(g.Query) > maxQuery:
		return fmt.Sprintf("the gate %q needs a query of at most %d characters", g.Name, maxQuery)
	case g.HostLabel != "" && (!label(g.HostLabel) || strings.Contains(g.HostLabel, " ")):
		return fmt.Sprintf("host_label of the gate %q must be the name of a label", g.Name)
	case g.Min == nil && g.Max == nil:
		return fmt.Sprintf("the gate %q needs min, max or both", g.Name)
	case infinite(g.Min) || infinite(g.Max):
		return fmt.Sprintf("min and max of the gate %q must be finite", g.Name)
	case g.Min != nil && g.Max != nil && *g.Min > *g.Max:
		return fmt.Sprintf("min of the gate %q is greater than its max", g.Name)
	}
	return ""
}

// label reports whether a text is short, printable and not blank.
func label(text string) bool {
	return strings.TrimSpace(text) != "" && len([]rune(text)) <= 100 && !strings.ContainsFunc(text, unprintable)
}

func unprintable(r rune) bool { return !unicode.IsPrint(r) }
