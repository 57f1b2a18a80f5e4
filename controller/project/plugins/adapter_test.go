package plugins

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	coreImport = regexp.MustCompile(`(?m)^\s*(?:from\s+(ansible\b[\w.]*)\s+import\s+(\([^)]*\)|.*)|import\s+(ansible\b[\w.]*))`)
	// publicModule matches the parts of ansible-core that its documentation has plugins import.
	publicModule = regexp.MustCompile(`^ansible\.(constants|errors|inventory\.(data|group|host)|module_utils|plugins|template|utils\.display)(\.|$)`)
	attributeUse = regexp.MustCompile(`\.(_[a-z]\w*)|(?:get|set|has)attr\([^()]*'(_[a-z]\w*)'`)
	attributeDef = regexp.MustCompile(`(?:def |self\.)(_[a-z]\w*)`)
)

// protected are the attributes that base classes give to the plugins that derive from them, and
// those of Python's own library.
var protected = []string{"_connection", "_load_name", "_loader", "_play_context", "_shell", "_task", "_exit", "_getframe", "_bootstrap", "_bootstrap_external"}

// privateUses returns the private modules and attributes that source uses. own is all source, whose attributes are ours.
func privateUses(source, own string) (found []string) {
	for _, m := range coreImport.FindAllStringSubmatch(source, -1) {
		modules := []string{m[3]}
		if m[1] != "" {
			modules = nil
			for name := range strings.SplitSeq(strings.Trim(m[2], "()"), ",") {
				name, _, _ = strings.Cut(strings.TrimSpace(name), " ")
				modules = append(modules, m[1]+"."+name)
			}
		}
		for _, module := range modules {
			if !publicModule.MatchString(module) || strings.Contains(module, "._") {
				found = append(found, module)
			}
		}
	}
	allowed := slices.Clone(protected)
	for _, m := range attributeDef.FindAllStringSubmatch(own, -1) {
		allowed = append(allowed, m[1])
	}
	for line := range strings.Lines(source) {
		for _, m := range attributeUse.FindAllStringSubmatchIndex(line, -1) {
			name := line[max(m[2], m[4]):max(m[3], m[5])]
			quoted := (strings.Count(line[:m[0]], "'")+strings.Count(line[:m[0]], `"`))%2 == 1 // a message, or a name that is only compared
			if !quoted && !slices.Contains(allowed, name) {
				found = append(found, name)
			}
		}
	}
	return found
}

func TestPrivateUsesAreDetected(t *testing.T) {
	for source, want := range map[string]string{
		"from ansible._internal import _task":                    "ansible._internal._task _internal",
		"    import ansible.executor.task_executor":              "ansible.executor.task_executor",
		"from ansible import (constants as C,\n  context)":       "ansible.context",
		"from ansible.plugins.become import _gen_id":             "ansible.plugins.become._gen_id",
		"x = getattr(result, '_return_data', None) or t._uuid":   "_return_data _uuid",
		"from ansible.plugins import loader\nself._mine._loader": "",
	} {
		if got := strings.Join(privateUses(source, source), " "); got != want {
			t.Errorf("%q: found %q, want %q", source, got, want)
		}
	}
}

// TestPrivateAPI checks that only adapter.py, objects.py, shortcuts.py and the files in capture use
// ansible-core's private API on the controller.
func TestPrivateAPI(t *testing.T) {
	sources := map[string]string{}
	var all strings.Builder
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == "testdata" {
			return fs.SkipDir
		}
		adapts := slices.Contains([]string{"../../project/plugins/adapter.py", "../../project/plugins/objects.py", "../../project/plugins/shortcuts.py"}, path)
		if err != nil || filepath.Ext(path) != ".py" || adapts || filepath.Dir(path) == "../../project/plugins/capture" {
			return err
		}
		text, err := os.ReadFile(path)
		if path == "../../project/lock/resolve_packages.py" && !strings.Contains(string(text), "import ansible") && !strings.Contains(string(text), "from ansible") {
			return err // its private names are pip's
		}
		sources[path] = string(text)
		all.Write(text)
		return err
	})
	if err != nil || sources["../../project/plugins/helper.py"] == "" {
		t.Fatalf("want to read helper.py; error: %v", err)
	}
	for path, source := range sources {
		if found := privateUses(source, all.String()); len(found) > 0 {
			t.Errorf("%s uses private parts of ansible-core, which belong in adapter.py: %v", path, found)
		}
	}
}
