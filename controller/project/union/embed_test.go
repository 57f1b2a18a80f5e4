package union

import (
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/project/usererr"
)

func TestModulesGetEmbeddedFiles(t *testing.T) {
	const (
		manager = "from ansible.module_utils.embed import EmbedManager\n"
		utils   = "ansible_collections/n/c/plugins/module_utils/"
	)
	for _, c := range []struct{ name, src, file, err string }{
		{name: "relative", src: manager + "a = b = EmbedManager.embed('..module_utils', 'data.txt')\n", file: utils + "data.txt"},
		{
			name: "aliased", file: "ansible_collections/n/c/files/blob",
			src: "from ansible.module_utils import basic, embed as e\na = e.EmbedManager.embed(\n  \"ansible_collections.n.c\" '.files',  # why\n  r'blob',\n)\n",
		},
		{name: "indirect", src: "from ..module_utils.embeds import a\n", file: utils + "data.txt"},
		{name: "variable", src: manager + "a = EmbedManager.embed(b, 'data.txt')\n", err: "Embed requires exactly two inline literal strings"},
		{name: "formatted", src: manager + "a = EmbedManager.embed('.', f'{b}')\n", err: "Embed requires exactly two inline literal strings"},
		{name: "nested", src: manager + "def f():\n    a = EmbedManager.embed('.', 'x')\n", err: "no EmbedManager.embed calls were found"},
		{name: "foreign", src: manager + "a = EmbedManager.embed('jinja2', 'x')\n", err: "Embed must be an ansible/ansible_collections resource"},
		{name: "nopackage", src: manager + "a = EmbedManager.embed('..none', 'x')\n", err: "Embed package not found while packaging module"},
		{name: "nofile", src: manager + "a = EmbedManager.embed('.', 'x')\n", err: "Embed resource 'x' not found while packaging module"},
		{name: "outside", src: manager + "a = EmbedManager.embed('.', '../../files/blob')\n", err: "not found while packaging module"},
	} {
		t.Run(c.name, func(t *testing.T) {
			root := t.TempDir()
			files(t, root, map[string]string{
				"core/module_utils/basic.py": "", "core/module_utils/embed.py": "",
				utils + "data.txt": "data", utils + "embeds.py": manager + "a = EmbedManager.embed('.', 'data.txt')\n",
				"ansible_collections/n/c/files/blob": "blob", "ansible_collections/n/c/plugins/modules/m.py": c.src,
			})
			m, err := New(Options{Core: &Core{Path: filepath.Join(root, "core")}, Collections: []string{root}, NoSysPath: true}).Resolve("n.c.m", Scope{})
			if c.err != "" || err != nil {
				if err == nil || c.err == "" || !strings.Contains(usererr.Brief(err), c.err) {
					t.Fatalf("got the error %v, want %q", err, c.err)
				}
				return
			}
			packed := map[string]bool{}
			for _, f := range m.Extra.Files {
				packed[f.Path] = true
			}
			if !packed[c.file] || !packed[filepath.Dir(c.file)+"/__init__.py"] {
				t.Errorf("got %v, want %s in a package", packed, c.file)
			}
		})
	}
}

func TestMetadataSelectsProfile(t *testing.T) {
	for src, want := range map[string]string{
		"":                             "",
		"def f():\n    METADATA = 1\n": "",
		"METADATA = '''\nschema_version: 1\nserialization_profile: legacy\n'''\n": "",
		"METADATA = \"schema_version: 1\\nserialization_profile: modern\"\n":      "modern",
		"METADATA = 'schema_version: 2'\n":                                        "error",
		"METADATA = {}\n":                                                         "error",
	} {
		dir := t.TempDir()
		files(t, dir, map[string]string{"m.py": src})
		got, err := serializationProfile(filepath.Join(dir, "m.py"))
		if err != nil {
			got = "error"
		}
		if got != want {
			t.Errorf("%q: got %q (%v), want %q", src, got, err, want)
		}
	}
}

func TestProjectModuleUtilsPrecedeConfiguredOnes(t *testing.T) {
	root := t.TempDir()
	files(t, root, map[string]string{
		"core/module_utils/basic.py": "", "library/m.py": "import ansible.module_utils.x\n", "configured/x.py": "", "project/x.py": "a = 1\n",
	})
	u := New(Options{Core: &Core{Path: root + "/core"}, Adjacent: []string{root + "/library"}, ModuleUtilsPath: []string{root + "/configured"}})
	m, err := u.Resolve("m", Scope{ModuleUtils: []string{root + "/project"}})
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := m.from.files[root+"/project/x.py"]; !ok {
		t.Errorf("got %v, want the project's x.py", m.from.files)
	}
}
