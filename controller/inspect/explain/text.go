package explain

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// Bounds of the text form.
const (
	maxText   = 300 // characters of a value
	maxListed = 5   // tasks of a scope
	maxCauses = 20
)

// relative returns the location as file:line, relative to dir if it is below it.
func (l Location) relative(dir string) string {
	text := strings.TrimPrefix(l.File, dir+"/")
	if l.Line > 0 {
		text += fmt.Sprintf(":%d", l.Line)
	}
	return text
}

func (e *explainer) short(l Location) string { return l.relative(e.project.Dir) }

// printer writes the text form of a report.
type printer struct {
	strings.Builder
	dir string
}

// line writes one line, in which text from files cannot control the terminal or start another line.
func (p *printer) line(depth int, format string, args ...any) {
	p.WriteString(strings.Repeat("  ", depth))
	for _, r := range fmt.Sprintf(format, args...) {
		if unicode.IsGraphic(r) {
			p.WriteRune(r)
		} else {
			fmt.Fprintf(p, `\u%04x`, r)
		}
	}
	p.WriteByte('\n')
}

// Text returns the report for a terminal, with file names relative to dir.
func (r *Report) Text(dir string) string {
	p := &printer{dir: dir}
	p.line(0, "%s on %s", r.Variable, r.Host)
	shown := map[string]int{} // the number of each explanation
	var play *Play
	for _, s := range r.Scopes {
		if s.Play == nil {
			p.variable(s.Variable, 1)
			continue
		}
		if s.Play != play {
			play = s.Play
			p.line(0, "")
			p.line(0, "Play %d: %s (%s)", play.Number, cut(play.Name), play.relative(dir))
			if play.Uncertain {
				p.line(1, "Only a run can know whether this play targets the host.")
			}
		}
		key, _ := json.Marshal(s.Variable) // it holds only valid JSON
		number, repeated := shown[string(key)]
		if !repeated {
			number = len(shown) + 1
			shown[string(key)] = number
		}
		p.heading(s, number, !slices.ContainsFunc(r.Scopes, func(o *Scope) bool { return o != s && o.Play == play }))
		if repeated {
			p.line(2, "%s (as above)", summary(s.Variable))
		} else {
			p.variable(s.Variable, 2)
		}
	}
	if len(r.Unread) > 0 {
		p.line(0, "")
		p.line(0, "The values above assume that these statements define nothing else:")
	}
	for _, c := range r.Unread {
		p.line(1, "%s: %s", c.relative(dir), cut(c.Reason))
	}
	if len(r.Notes) > 0 {
		p.line(0, "")
	}
	for _, note := range r.Notes {
		p.line(0, "Note: %s", note)
	}
	return p.String()
}

func (p *printer) heading(s *Scope, number int, only bool) {
	switch {
	case only:
		p.line(1, "[%d] In the whole play", number)
	case s.Start:
		p.line(1, "[%d] At the start of the play, and in tasks that are not listed below", number)
	case len(s.Tasks) == 0:
		p.line(1, "[%d] At the end of the play", number)
	default:
		p.line(1, "[%d] In these tasks:", number)
		for _, t := range s.Tasks[:min(len(s.Tasks), maxListed)] {
			p.line(3, "%s (%s)", cut(t.Name), t.relative(p.dir))
		}
		if more := len(s.Tasks) - maxListed; more > 0 {
			p.line(3, "and %d more", more)
		}
	}
}

func summary(v *Variable) string {
	name := v.Name
	if v.Host != "" && !strings.HasPrefix(name, "hostvars") {
		name = fmt.Sprintf("hostvars[%q].%s", v.Host, name)
	}
	switch {
	case v.Status == RunTime:
		return name + ": only a run can know the value"
	case v.Status != Known:
		return fmt.Sprintf("%s: %s: %s", name, v.Status, cut(v.Error))
	case v.Masked:
		return name + " = " + cut(string(v.Value)) + " (vault content is masked)"
	}
	return name + " = " + cut(string(v.Value))
}

func (p *printer) variable(v *Variable, depth int) {
	p.line(depth, "%s", summary(v))
	p.details(v, depth+1, true)
}

// details writes the origin of a variable. Those that it uses repeat no causes but their own.
func (p *printer) details(v *Variable, depth int, root bool) {
	if v.Omitted == "repeated" {
		return
	}
	listed := 0
	for _, c := range v.RunTime {
		listed++
		if !root && c.Variable != "" && c.Variable != v.Name {
			listed--
		} else if listed <= maxCauses {
			p.cause(c, depth)
		}
	}
	if listed > maxCauses {
		p.line(depth, "run time: and %d more", listed-maxCauses)
	}
	if v.Definition != nil {
		p.line(depth, "defined: %s", p.definition(v.Definition))
	}
	for _, d := range v.Overrides {
		p.line(depth, "%s: %s", map[bool]string{true: "merged with", false: "overrides"}[d.Merged], p.definition(d))
	}
	for _, u := range v.Uses {
		p.line(depth, "uses %s%s", summary(u), map[string]string{"repeated": " (as above)", "cycle": " (cycle)"}[u.Omitted])
		if u.Omitted != "cycle" {
			p.details(u, depth+1, false)
		}
	}
	if v.Omitted == "limit" {
		p.line(depth, "uses more variables than are shown")
	}
}

func (p *printer) cause(c Cause, depth int) {
	switch {
	case c.LevelName != "":
		p.line(depth, "run time: %s may be set by %s: %s", c.Variable, c.Reason, p.definition(&c.Definition))
	case c.Variable != "":
		p.line(depth, "run time: %s: %s", c.Variable, c.Reason)
	default:
		p.line(depth, "run time: %s", c.Reason)
	}
}

func (p *printer) definition(d *Definition) string {
	level := d.LevelName
	if d.Level > 0 {
		level = fmt.Sprintf("level %d (%s)", d.Level, level)
	}
	parts := []string{d.relative(p.dir), level}
	if d.Group != "" {
		parts = append(parts, "group "+d.Group)
	}
	if d.Whole {
		parts = append(parts, "whole variable")
	}
	text := strings.TrimPrefix(strings.Join(parts, ", "), ", ")
	if d.Written != nil {
		text += ": " + cut(string(d.Written))
	}
	return text
}

func cut(text string) string {
	if runes := []rune(text); len(runes) > maxText {
		return fmt.Sprintf("%s... (%d more characters; see --json)", string(runes[:maxText]), len(runes)-maxText)
	}
	return text
}
