package compile

import (
	"os"
	"path/filepath"
	"strings"

	"volant/internal/lazyregexp"
)

var _ Deriver = (*Have)(nil)

var (
	// strategyImport is how a strategy names a built-in one; strategyClass is what its own
	// class derives from.
	strategyImport = lazyregexp.New(`(?m)^\s*from\s+ansible\.plugins\.strategy(?:\.(\w+)\s+import\s+StrategyModule|\s+import\s+(\w+))(?:\s+as\s+(\w+))?`)
	strategyClass  = lazyregexp.New(`(?m)^class\s+StrategyModule\s*\(\s*([\w.]+)\s*\)`)

	// pythonProse matches comments and strings that may span lines.
	pythonProse = lazyregexp.New(`(?s)r?""".*?"""|r?'''.*?'''|#[^\n]*`)
	// inertLine matches the lines that add no behavior to a strategy, once each pythonProse is "".
	inertLine = lazyregexp.New(`^(` +
		`from\s+(__future__|ansible\.plugins\.strategy(\.\w+)?)\s+import\s[\w\s,()]+` +
		`|__metaclass__\s*=\s*type` +
		`|(DOCUMENTATION|EXAMPLES)\s*=` +
		`|class\s+StrategyModule\s*\([\w.\s]+\)\s*:(\s*pass)?` +
		`|pass` +
		`|\.\.\.` +
		`)?(\s*"")*$`)
)

// onlyRenames reports whether the source of a strategy has nothing but imports, documentation and
// an empty class. Any other code may order or skip tasks, which the built-in strategy would not do.
func onlyRenames(source []byte) bool {
	for line := range strings.Lines(pythonProse.Regexp().ReplaceAllString(string(source), `""`)) {
		if !inertLine.MatchString(strings.TrimSpace(line)) {
			return false
		}
	}
	return true
}

// StrategyBase implements Deriver. It reads the plugin's file; nothing of it is run.
func (h *Have) StrategyBase(name string) string {
	file := h.strategyFile(name)
	if st, err := os.Stat(file); file == "" || err != nil || st.Size() > maxPlugin {
		return ""
	}
	text, err := os.ReadFile(file)
	if err != nil || !onlyRenames(text) {
		return ""
	}
	class := strategyClass.FindSubmatch(text)
	if class == nil {
		return ""
	}
	for _, m := range strategyImport.Regexp().FindAllSubmatch(text, -1) {
		base, called := string(m[1]), "StrategyModule"
		if base == "" { // from ansible.plugins.strategy import linear
			base, called = string(m[2]), string(m[2])
		}
		if len(m[3]) > 0 {
			called = string(m[3])
		}
		if string(class[1]) == called || string(class[1]) == called+".StrategyModule" {
			if has(h.Strategies, base) {
				return base
			}
		}
	}
	return ""
}

// strategyFile is the file of a strategy in Python, "" for none. As in ansible-core, a file of the
// project replaces a built-in strategy, unless that is named with ansible.builtin.
func (h *Have) strategyFile(name string) string {
	if strings.HasPrefix(name, "ansible.builtin.") {
		return ""
	}
	name = strings.TrimPrefix(name, "ansible.legacy.")
	if ns := strings.SplitN(name, ".", 3); len(ns) == 3 {
		if h.Catalog.plugin("strategy", name, nil) == "" {
			return ""
		}
		return filepath.Join(h.Catalog.collection(ns[0]+"."+ns[1]), "plugins", "strategy", strings.ReplaceAll(ns[2], ".", "/")+".py")
	}
	for _, dir := range h.Configured["strategy"] {
		if f := filepath.Join(dir, name+".py"); isFile(f) {
			return f
		}
	}
	return h.projectPlugin("strategy", name)
}

func isFile(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.Mode().IsRegular()
}
