package modulespec

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/internal/argspec"
)

// summary lists the options as name|alias, with ! if required and ? if they have choices.
func summary(spec *argspec.Spec) string {
	if spec == nil {
		return "unknown"
	}
	var words []string
	for _, o := range spec.Options {
		word := strings.Join(append([]string{o.Name}, o.Aliases...), "|")
		if o.Required {
			word += "!"
		}
		if o.Choices != nil {
			word += "?"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func TestSpecIsExactOrUnknown(t *testing.T) {
	const header = "from ansible.module_utils.basic import AnsibleModule\n" +
		"from ansible.module_utils.urls import url_spec\n" +
		"def main():\n"
	for name, test := range map[string]struct{ body, want string }{
		"literal":                {"AnsibleModule({'a': dict(required=True, aliases=['b']), 'c': {'choices': ('x', 1)}})", "a|b! c?"},
		"file options":           {"AnsibleModule(dict(a={}), add_file_common_args=True)", "a mode"},
		"imported and changed":   {"s = url_spec()\ns.update(b={})\ns['url']['aliases'] = ['u']\nAnsibleModule(argument_spec=s)", "url|u b"},
		"unpacked":               {"k = dict(argument_spec=dict(a={}))\nAnsibleModule(**k)", "a"},
		"fallback":               {"AnsibleModule(dict(a=dict(required=True, fallback=(env, ['A']))))", "a"},
		"computed choices":       {"AnsibleModule(dict(a=dict(choices=['x'] + more())))", "a"},
		"choices with additions": {"c = ['x']\nc.append('y')\nAnsibleModule(dict(a=dict(choices=c)))", "a"},
		"computed aliases":       {"AnsibleModule(dict(a=dict(aliases=more())))", "unknown"},
		"conditional addition":   {"s = dict(a={})\nif new:\n  s['b'] = {}\nAnsibleModule(s)", "unknown"},
		"passed to a function":   {"s = dict(a={})\nextend(s)\nAnsibleModule(s)", "unknown"},
		"second name":            {"s = dict(a={})\nt = s\nt['b'] = {}\nAnsibleModule(s)", "unknown"},
		"unknown function":       {"s = dict(a={})\ns.update(more())\nAnsibleModule(s)", "unknown"},
		"comprehension":          {"AnsibleModule({'a': {} for n in names})", "unknown"},
		"two calls":              {"AnsibleModule(dict(a={}))\nAnsibleModule(dict(b={}))", "unknown"},
		"subclass":               {"class M(AnsibleModule): pass\nAnsibleModule(dict(a={}))", "unknown"},
		"reads its arguments":    {"_load_params()\nAnsibleModule(dict(a={}))", "unknown"},
		"cycle":                  {"s = s\nAnsibleModule(s)", "unknown"},
		"unclosed":               {"AnsibleModule(dict(a={", "unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			core := t.TempDir()
			if err := os.Mkdir(filepath.Join(core, "module_utils"), 0o755); err != nil {
				t.Fatal(err)
			}
			for file, text := range map[string]string{
				"module_utils/basic.py": "FILE_COMMON_ARGUMENTS = dict(mode=dict(type='raw'))\n",
				"module_utils/urls.py":  "def url_spec():\n    '''Text.'''\n    return dict(url={})\n",
				"module.py":             header + "  " + strings.ReplaceAll(test.body, "\n", "\n  ") + "\n",
			} {
				if err := os.WriteFile(filepath.Join(core, file), []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			reader := NewReader(core, func(string) string { return "" })
			if got := summary(reader.Spec(filepath.Join(core, "module.py"))); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}
