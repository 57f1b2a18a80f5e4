package main

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"volant/controller/cli"
	"volant/controller/cli/setupcmd"
	"volant/controller/project/compat"
)

// TestVersionsDocument keeps the manual's tables equal to controller/project/compat.
func TestVersionsDocument(t *testing.T) {
	f, err := parser.ParseFile(token.NewFileSet(), "../../controller/project/compat/switches.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string][][]string{}
	for _, decl := range f.Decls {
		block, ok := decl.(*ast.GenDecl)
		if !ok || block.Tok != token.CONST {
			continue
		}
		area := strings.TrimSpace(block.Doc.Text())
		area = area[:strings.IndexAny(area+".", ".:")]
		if strings.Contains(block.Doc.Text(), "follow the installed") {
			area += " (installed version)"
		}
		for _, spec := range block.Specs {
			s := spec.(*ast.ValueSpec)
			text, ok := strings.CutPrefix(strings.Join(strings.Fields(s.Doc.Text()), " "), s.Names[0].Name+": ")
			minor, literal := s.Values[0].(*ast.BasicLit)
			if !ok || !literal {
				t.Fatalf("%s needs a comment that starts with its name and a colon, and a number as its value", s.Names[0])
			}
			rows["2."+minor.Value] = append(rows["2."+minor.Value], []string{area, strings.ToUpper(text[:1]) + text[1:]})
		}
	}
	var supported, switches bytes.Buffer
	fmt.Fprint(&supported, "| Version | Tested release | Python on the controller |\n| --- | --- | --- |\n")
	for _, b := range compat.All() {
		row(&supported, b.String(), b.Release(), strings.Join(b.Pythons(), ", "))
		if len(rows[b.String()]) > 0 {
			fmt.Fprintf(&switches, "\n## From %s\n", b)
		}
		area := ""
		for _, cells := range rows[b.String()] {
			if cells[0] != area {
				area = cells[0]
				fmt.Fprintf(&switches, "\n**%s**\n\n", area)
			}
			fmt.Fprintf(&switches, "- %s\n", cells[1])
		}
		delete(rows, b.String())
	}
	if len(rows) > 0 {
		t.Errorf("want switches of supported versions only, got %v", rows)
	}
	holds(t, "../../docs/reference/ansible-core-versions.md", "supported", supported.String())
	holds(t, "../../docs/develop/core-switches.md", "switches", switches.String())
}

// withCore returns a process whose installed ansible-core has this version, and its output.
func withCore(t *testing.T, home, installed, behavior string) (*cli.Process, *bytes.Buffer) {
	t.Helper()
	core := t.TempDir()
	err := os.CopyFS(core, fstest.MapFS{"release.py": {Data: []byte("__version__ = '" + installed + "'\n")}, "module_utils/basic.py": {}})
	if err != nil {
		t.Fatal(err)
	}
	env := map[string]string{"VOLANT_ANSIBLE_CORE": core}
	if behavior != "" {
		env["VOLANT_CORE_BEHAVIOR"] = behavior
	}
	out := &bytes.Buffer{}
	return &cli.Process{
		App: newApp(), Stdout: out, Stderr: out, Dir: home, Home: home, Getenv: func(n string) (string, bool) { v, ok := env[n]; return v, ok },
	}, out
}

func TestVersionShowsBehaviorAndInstalledCore(t *testing.T) {
	for _, c := range []struct {
		behavior, want string
		code           int
	}{
		{"", "follows ansible-core " + compat.Behavior{}.Release() + ")\ncore_behavior: 2.19 (default)\nansible-core: 2.21.3 (/", 0},
		{"auto", "follows ansible-core 2.21.3)\ncore_behavior: auto, which is 2.21 (env: VOLANT_CORE_BEHAVIOR)\nansible-core: 2.21.3 (/", 0},
		{"2.16", "follows ansible-core 2.16.20)\ncore_behavior: 2.16 (env: VOLANT_CORE_BEHAVIOR)\n", 0},
		{"2.5", "Valid values are: auto, 2.16, 2.17, 2.18, 2.19, 2.20", 5},
	} {
		p, out := withCore(t, t.TempDir(), "2.21.3", c.behavior)
		if code := p.Finish(t.Context(), cli.PrintVersion(p)); code != c.code || !strings.Contains(out.String(), c.want) {
			t.Errorf("core_behavior %q: got %d, %q; want %d, %q", c.behavior, code, out, c.code, c.want)
		}
	}
}

func TestNewerCoreIsMentionedOnce(t *testing.T) {
	for _, c := range []struct {
		installed, behavior string
		auto, unknown       int
	}{{"2.19.12", "", 0, 0}, {"2.22.0", "", 1, 0}, {"2.22.0", "2.19", 0, 0}, {"2.22.0", "auto", 0, 0}, {"2.99.0", "auto", 0, 1}, {"2.99.0", "", 1, 1}} {
		home, said := t.TempDir(), ""
		for range 2 {
			p, out := withCore(t, home, c.installed, c.behavior)
			s, err := cli.Configure(p, 0)
			if err == nil {
				_, err = setupcmd.FindModules(t.Context(), s, true, nil)
			}
			if err != nil {
				t.Fatal(err)
			}
			said += out.String()
		}
		if strings.Count(said, "core_behavior = auto") != c.auto || strings.Count(said, "Upgrade Volant") != c.unknown {
			t.Errorf("two runs with %+v say %q", c, said)
		}
	}
}

func TestOlderCoreWarnsOnceAndQualifiesCheck(t *testing.T) {
	for _, c := range []struct{ installed, behavior, want string }{
		{"2.16.3", "", "`core_behavior = 2.16`"},
		{"2.18.1", "auto", "`core_behavior = 2.18`"},
		{"2.19.1", "2.22", "`core_behavior = 2.19`"},
		{"2.15.0", "2.16", "The oldest `core_behavior` is 2.16."},
		{"2.16.3", "2.16", ""},
		{"2.19.1", "2.16", ""},
	} {
		home, warnings := t.TempDir(), &bytes.Buffer{}
		for range 2 {
			p, _ := withCore(t, home, c.installed, c.behavior)
			p.Stderr = warnings
			s, err := cli.Configure(p, 0)
			if err == nil {
				_, err = setupcmd.FindModules(t.Context(), s, true, nil)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		said := strings.Join(strings.Fields(warnings.String()), " ")
		if strings.Count(said, "[WARNING]") != min(len(c.want), 1) || !strings.Contains(said, c.want) {
			t.Errorf("%+v: two runs wrote %q to standard error, want the warning once, or none for an empty one", c, said)
		}
		if err := os.WriteFile(home+"/site.yml", []byte("- hosts: all\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		p, _ := withCore(t, home, c.installed, c.behavior)
		core, _ := p.Getenv("VOLANT_ANSIBLE_CORE")
		t.Setenv("VOLANT_ANSIBLE_CORE", core)
		t.Setenv("VOLANT_CORE_BEHAVIOR", cmp.Or(c.behavior, "2.19"))
		out, _ := called(t, "check", home)
		if !strings.Contains(out, c.want) || strings.HasSuffix(out, "no problems found in what was checked\n") != (c.want == "") {
			t.Errorf("%+v: check wrote %q, want a qualified verdict exactly if there is a warning", c, out)
		}
	}
}
