package compile

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/actions"
	"volant/controller/project/lang/playbook"
	"volant/internal/py/value"
)

// CheckMode finds the tasks whose effects check mode cannot predict: those that it skips, and those
// that depend on their results. It must get the tasks in order.
type CheckMode struct {
	Names  *Catalog
	Strict bool // strict_check is set
	// RunsInCheck, unless nil, selects the tasks for which `check_mode: false` has an effect.
	RunsInCheck func(*playbook.Task, playbook.Keywords) bool
	// unsure are the variables that have another value in check mode, each with the task
	// that is skipped.
	unsure map[string]string
}

// DependsOn begins the reason of a task that uses what a skipped task would have found.
const DependsOn = "It depends on"

// SkipsCommand begins the reason of a command. No reason advises `check_mode: false`, with which
// every check would run the command.
const SkipsCommand = "Check mode skips it because the effect of a command is unknown."

// commands run programs. Check mode cannot know what a program would do.
var commands = map[string]bool{"command": true, "shell": true, "script": true, "raw": true, "expect": true}

// Unjudged returns why check mode cannot predict what the task would do, or "" if it can.
// isCommand says that the only reason is the unknown effect of a command.
func (c *CheckMode) Unjudged(t *playbook.Task, kw playbook.Keywords) (why string, isCommand bool) {
	if t.Implicit || t.Include != playbook.NotInclude || t.Meta() != "" {
		return "", false
	}
	gives := t.RegisteredNames()
	place := fmt.Sprintf("%s:%d", filepath.Base(t.Pos.File), t.Pos.Line)
	why, cause := c.depends(t, kw, gives), place
	if why != "" {
		cause = c.unsure[why]
		why = fmt.Sprintf("%s %s, which is unknown because check mode skips the task at %s.", DependsOn, why, cause)
	} else if !runsAnyway(kw) {
		why, isCommand = c.skipped(t, kw)
	} else if escapes, _ := EscapesCheckMode(t, kw); escapes && c.Strict {
		why = "strict_check skips it, because it has `check_mode: false`."
	} else if escapes && c.RunsInCheck != nil && !c.RunsInCheck(t, kw) {
		why, isCommand = c.skipped(t, kw)
	}
	if playbook.Is(t.ActionName(), "set_fact") {
		for k := range t.Args.All() {
			gives = append(gives, value.Str(k))
		}
	}
	for _, name := range gives {
		if why == "" {
			delete(c.unsure, name)
			continue
		}
		if c.unsure == nil {
			c.unsure = map[string]string{}
		}
		c.unsure[name] = cause
	}
	return why, isCommand
}

// runsAnyway reports whether the task runs normally in check mode.
func runsAnyway(kw playbook.Keywords) bool {
	v, set := kw.Get(playbook.CheckMode) // without a value, it is false
	if !set || playbook.MaybeTemplate(v) {
		return false
	}
	if text, ok := value.Text(v); ok {
		switch strings.ToLower(text) {
		case "no", "false", "off", "n", "f", "0":
			return true
		}
		return false
	}
	return !value.Truth(v)
}

func (c *CheckMode) skipped(t *playbook.Task, kw playbook.Keywords) (why string, isCommand bool) {
	name := actions.Short(t.Resolved)
	if commands[name] {
		if name != "raw" && (t.Args.Has("creates") || t.Args.Has("removes") || strings.Contains(value.Str(t.Args.Lookup("_raw_params")), "creates=")) {
			return "", false
		}
		if name == "raw" { // it has neither option
			return SkipsCommand, true
		}
		return SkipsCommand + " Add `creates` or `removes` if a file shows whether it must run.", true
	}
	if c.Names != nil && !c.Names.ChecksMode(t.Resolved, texts(kw.List(playbook.Collections))) {
		return fmt.Sprintf("Check mode skips it: the module %s does not support it.", name), false
	}
	return "", false
}

// LacksCheckMode reports whether check mode skips a task. names may be nil.
func LacksCheckMode(names *Catalog, t *playbook.Task, kw playbook.Keywords) bool {
	why, _ := (&CheckMode{Names: names}).skipped(t, kw)
	return why != ""
}

// depends is a variable that the task uses and that check mode does not know, or "".
func (c *CheckMode) depends(t *playbook.Task, kw playbook.Keywords, registered []string) string {
	if len(c.unsure) == 0 {
		return ""
	}
	found := ""
	var walk func(v any, expr, own bool)
	walk = func(v any, expr, own bool) {
		switch v := v.(type) {
		case *value.Template:
			expressionsOf(v.Text, expr, func(body string) {
				variablesOf(body, func(name string) {
					if c.unsure[name] != "" && found == "" && (!own || !slices.Contains(registered, name)) {
						found = name
					}
				})
			})
		case *value.List:
			if v != nil {
				for _, item := range v.Items {
					walk(item, expr, own)
				}
			}
		case *value.Dict:
			for _, item := range v.All() {
				walk(item, expr, own)
			}
		}
	}
	for _, s := range kw {
		switch s.Key {
		case playbook.Name, playbook.Tags, playbook.Collections:
		case playbook.Register:
			walk(t.Projections(), true, true)
		default:
			walk(s.Value, conditions[s.Key], s.Key != playbook.When)
		}
	}
	walk(t.Args, playbook.Is(t.ActionName(), "assert"), false)
	walk(t.Vars, false, false)
	return found
}

// variablesOf calls do for each name in an expression, except those of attributes.
func variablesOf(s string, do func(name string)) {
	prev := byte(0)
	for i := 0; i < len(s); {
		c := s[i]
		switch {
		case c == ' ' || c == '\t' || c == '\n' || c == '\r':
			i++
			continue
		case c == '\'' || c == '"':
			i += quotedLen(s[i:])
		case isWord(c):
			n := i
			for n < len(s) && isWord(s[n]) {
				n++
			}
			if prev != '.' && prev != '|' {
				do(s[i:n])
			}
			i = n
		default:
			i++
		}
		prev = c
	}
}

// ChecksMode reports whether an action or module supports check mode, as far as its source shows.
// Check mode skips the others.
func (c *Catalog) ChecksMode(resolved string, collections []string) bool {
	if c.Union == nil || resolved == "" {
		return true
	}
	path := c.Union.File(resolved, c.Scope(collections))
	if path == "" {
		return true
	}
	c.mu.Lock()
	known, ok := c.checks[path]
	c.mu.Unlock()
	if ok {
		return known
	}
	text, err := os.ReadFile(path)
	known = err != nil || checksMode(text)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.checks == nil {
		c.checks = map[string]bool{}
	}
	c.checks[path] = known
	return known
}

// checksMode determines this from the code of a module, or from its documentation if an action does
// the work.
func checksMode(text []byte) bool {
	if i := bytes.Index(text, []byte("\n    check_mode:")); i >= 0 { // of the attributes in its documentation
		_, support, ok := bytes.Cut(text[i:], []byte("support:"))
		if ok {
			return !bytes.HasPrefix(bytes.TrimSpace(support), []byte("none"))
		}
	}
	flat := bytes.ReplaceAll(text, []byte(" "), nil)
	return bytes.Contains(flat, []byte("supports_check_mode=True")) || !bytes.Contains(flat, []byte("AnsibleModule("))
}
