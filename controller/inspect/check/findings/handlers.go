package findings

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
	"volant/internal/suggest"
)

// handlers are the names by which the handlers of a play can be notified.
type handlers struct {
	added     map[*playbook.Task]bool
	names     map[string]bool
	templated []string
	// incomplete says that an include which was not followed may add handlers.
	incomplete bool
}

func (h *handlers) addBlock(b *playbook.Block) {
	for _, node := range slices.Concat(b.Block, b.Rescue, b.Always) {
		switch node := node.(type) {
		case *playbook.Block:
			h.addBlock(node)
		case *playbook.Task:
			h.add(node)
		}
	}
}

func (h *handlers) add(t *playbook.Task) {
	if h.added == nil {
		h.added, h.names = map[*playbook.Task]bool{}, map[string]bool{}
	}
	if h.added[t] {
		return
	}
	h.added[t] = true
	names := slices.Clone(t.Listen)
	if raw := t.Keywords.Value(playbook.Name); value.Truth(raw) {
		name := value.Str(raw)
		names = append(names, name, t.Title(name, false), t.Title(name, true))
	}
	for _, name := range names {
		if isTemplate(name) {
			h.templated = append(h.templated, name)
		} else {
			h.names[name] = true
		}
	}
}

// notifications checks the names in the task's notify.
func (s *site) notifications() {
	conditions := s.keywords.List(playbook.ChangedWhen)
	if slices.ContainsFunc(conditions, isFalse) {
		return
	}
	h := &s.play.handlers
	for _, v := range s.keywords.List(playbook.Notify) {
		name, isText := value.Text(v)
		if !isText || h.names[name] {
			continue
		}
		notified := subject{notification, name, placeOf(v, s.keywords.PosOf(playbook.Notify))}
		mayMatch := func(pattern string) bool { return mayRenderAs(pattern, name) }
		if h.incomplete || isTemplate(name) || slices.ContainsFunc(h.templated, mayMatch) {
			s.unchecked[notified] = true
			continue
		}
		meant := suggest.Closest(name, slices.Collect(maps.Keys(h.names)))
		switch {
		case !s.play.roleAlone:
			s.report(notified, meant, "No handler of the play in %s, line %d, is named '%s' or listens to it.",
				filepath.Base(s.play.Pos.File), s.play.Pos.Line, name)
		case meant != "":
			s.report(notified, meant, "No handler of the role is named '%s' or listens to it.", name)
		default: // the play that uses the role may have it
			s.unchecked[notified] = true
		}
	}
}

// isFalse reports whether v is written as false.
func isFalse(v any) bool {
	if v == nil || playbook.MaybeTemplate(v) {
		return false
	}
	return slices.Contains([]string{"false", "no", "off", "n", "f", "0"}, strings.ToLower(value.Str(v)))
}

func isTemplate(text string) bool {
	return playbook.MaybeTemplate(value.NewTemplate(text, value.Pos{}))
}

// constantEnds returns the text before the first and after the last delimiter of a template.
func constantEnds(text string) (prefix, suffix string) {
	prefix, _, _ = strings.Cut(text, "{")
	return strings.TrimSpace(prefix), strings.TrimSpace(text[strings.LastIndexByte(text, '}')+1:])
}

// mayRenderAs reports whether the template can give that text.
func mayRenderAs(template, text string) bool {
	prefix, suffix := constantEnds(template)
	return strings.HasPrefix(text, prefix) && strings.HasSuffix(text, suffix)
}

var (
	expression       = lazyregexp.New(`\{\{.*?\}\}`)
	includeStatement = lazyregexp.New(`\b(include|import)_(role|tasks)\b`)
)

// mayAddHandlers reports whether an include with a templated target may load a role. That is ruled
// out for `include_tasks: setup-{{ os }}.yml` if no file that matches includes anything.
func mayAddHandlers(t *playbook.Task) bool {
	target := value.Str(t.Args.Lookup("_raw_params"))
	pattern := expression.ReplaceAllString(target, "*")
	if t.Include != playbook.IncludeTasks || t.Handler || filepath.Ext(pattern) == "" || strings.HasPrefix(pattern, "*/") {
		return true
	}
	paths, err := filepath.Glob(filepath.Join(filepath.Dir(t.Pos.File), pattern))
	paths = slices.DeleteFunc(paths, func(path string) bool { return path == t.Pos.File })
	return err != nil || len(paths) == 0 || slices.ContainsFunc(paths, func(path string) bool {
		if !isSmallFile(path) {
			return true
		}
		text, err := os.ReadFile(path)
		return err != nil || includeStatement.MatchString(string(text)) || strings.HasPrefix(string(text), "$ANSIBLE_VAULT")
	})
}
