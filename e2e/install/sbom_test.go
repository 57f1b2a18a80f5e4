package install

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"debug/buildinfo"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/e2e/harness"
)

// component and bill have the fields of CycloneDX that the tests compare.
type component struct {
	Ref           string `json:"bom-ref"`
	Name, Version string
	Hashes        []struct{ Content string }
	Licenses      []struct{ Expression string }
}

type bill struct {
	BOMFormat    string
	SpecVersion  string
	SerialNumber string
	Metadata     struct{ Component component }
	Components   []component
	Dependencies []struct {
		Ref       string
		DependsOn []string
	}
}

// embeddedAgents returns the agents by name, after checking that the program contains them.
func embeddedAgents(t *testing.T, program []byte) map[string][]byte {
	t.Helper()
	agents := map[string][]byte{}
	for _, arch := range []string{"amd64", "arm64", "arm"} {
		name := "volant-agent-linux-" + arch
		packed := readFile(t, harness.Root(t), "cmd/volant/agents/"+name+".gz")
		if !bytes.Contains(program, packed) {
			t.Fatalf("expected %s in the program", name)
		}
		r, err := gzip.NewReader(bytes.NewReader(packed))
		if err != nil {
			t.Fatal(err)
		}
		agents[name], err = io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
	}
	return agents
}

// linkedModules returns "path version" for the standard library and each module of a program.
func linkedModules(t *testing.T, program []byte) []string {
	t.Helper()
	info, err := buildinfo.Read(bytes.NewReader(program))
	if err != nil {
		t.Fatal(err)
	}
	modules := []string{"std " + info.GoVersion}
	for _, module := range info.Deps {
		if module.Replace != nil {
			module = module.Replace
		}
		modules = append(modules, module.Path+" "+module.Version)
	}
	return modules
}

func TestDistBillsMatchThePrograms(t *testing.T) {
	dist := distDir(t)
	serialForm := regexp.MustCompile(`^urn:uuid:[0-9a-f]{8}-[0-9a-f]{4}-[1-5][0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`)
	serials := map[string]bool{}
	for _, platform := range platforms {
		pattern, dir := "volant-*-"+strings.ReplaceAll(platform, "/", "-"), t.TempDir()
		harness.Must(t, nil, "sh", "-c", `tar -xzf "$0"/`+pattern+`.tar.gz -C "$1" --strip-components=1`, dist, dir)
		volant, copyright := readFile(t, dir, "bin/volant"), string(readFile(t, dir, "share/doc/volant/copyright"))
		readFile(t, dir, "share/doc/volant/html/reference/runbook.html")
		programs := embeddedAgents(t, volant)
		programs["volant"] = volant
		var b bill
		if err := json.Unmarshal(readFile(t, dist, pattern+".cdx.json"), &b); err != nil || b.BOMFormat != "CycloneDX" {
			t.Fatalf("%s: expected CycloneDX, got %q (%v)", platform, b.BOMFormat, err)
		}
		// GitHub's attestation requires both, and bomFormat.
		if b.SpecVersion == "" || !serialForm.MatchString(b.SerialNumber) || serials[b.SerialNumber] {
			t.Errorf("%s: expected a specVersion and a unique serialNumber, got %q and %q", platform, b.SpecVersion, b.SerialNumber)
		}
		serials[b.SerialNumber] = true
		components := map[string]component{}
		for _, c := range append(b.Components, b.Metadata.Component) {
			components[c.Ref] = c
			if len(c.Licenses) == 0 || c.Licenses[0].Expression == "" {
				t.Errorf("%s: expected a license for %s", platform, c.Name)
			}
			if programs[c.Name] == nil && c.Name != "std" && !strings.Contains(copyright, "===== "+c.Name+" "+c.Version+"\n") {
				t.Errorf("%s: expected %s %s in the copyright file", platform, c.Name, c.Version)
			}
		}
		got, want, used := map[string][]string{}, map[string][]string{}, map[string]bool{"volant": true}
		for _, dependency := range b.Dependencies {
			for _, ref := range dependency.DependsOn {
				used[ref] = true
				if c := components[ref]; programs[c.Name] == nil {
					got[dependency.Ref] = append(got[dependency.Ref], c.Name+" "+c.Version)
				}
			}
			slices.Sort(got[dependency.Ref])
		}
		for name, program := range programs {
			want[name] = slices.Sorted(slices.Values(linkedModules(t, program)))
			if hashes := components[name].Hashes; len(hashes) != 1 || hashes[0].Content != fmt.Sprintf("%x", sha256.Sum256(program)) {
				t.Errorf("%s: expected the SHA-256 of %s, got %v", platform, name, hashes)
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: expected the modules of the build information (-want +got):\n%s", platform, diff)
		}
		if len(used) != len(b.Components)+1 {
			t.Errorf("%s: expected each of the %d components once, and as a dependency; %d are", platform, len(b.Components), len(used)-1)
		}
	}
}

func TestLicenseListMatchesTheModules(t *testing.T) {
	phrases := map[string]string{
		"Apache-2.0": "Apache License", "BSD-3-Clause": "endorse or promote", "MIT": "Permission is hereby granted", "MPL-2.0": "Mozilla Public License",
	}
	dirs := map[string]string{"std": strings.TrimSpace(harness.Must(t, nil, "go", "env", "GOROOT"))}
	for _, system := range []string{"linux", "darwin"} {
		list := runScript(t, harness.Root(t), `go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}' ./cmd/volant 2> /dev/null`,
			"GOOS="+system, "CGO_ENABLED=0")
		for line := range strings.Lines(list) {
			module, dir, _ := strings.Cut(strings.TrimSpace(line), " ")
			dirs[module] = dir
		}
	}
	for line := range strings.Lines(string(readFile(t, harness.Root(t), "scripts/dist/licenses.txt"))) {
		expression, modules, _ := strings.Cut(line, ": ")
		license, _, _ := strings.Cut(expression, " AND ") // the others are those of included code
		for module := range strings.FieldsSeq(modules) {
			if dirs[module] == "" {
				t.Errorf("expected each module once, and only if it is linked; remove %s from scripts/dist/licenses.txt", module)
				continue
			}
			text := runScript(t, dirs[module], "cat {LICENSE,COPYING}{,.txt,.md} 2> /dev/null || true")
			if phrases[license] == "" || !strings.Contains(strings.Join(strings.Fields(text), " "), phrases[license]) {
				t.Errorf("expected the text of %s in the license file of %s", license, module)
			}
			delete(dirs, module)
		}
	}
	for module := range dirs {
		t.Errorf("expected the license of %s in scripts/dist/licenses.txt", module)
	}
}

// The bills list Go modules only. A third-party script, font or table would need an entry in scripts/dist/sbom.py.
func TestProgramsContainNoVendoredFiles(t *testing.T) {
	const files = `{{if and .Module .Module.Main}}{{range .GoFiles}}{{$.Dir}}/{{.}} {{end}}{{range .EmbedFiles}}{{$.Dir}}/{{.}} {{end}}{{end}}`
	paths := strings.Fields(harness.Must(t, nil, "go", "list", "-deps", "-f", files, "volant/cmd/volant", "volant/cmd/volant-agent"))
	if !slices.Contains(paths, filepath.Join(harness.Root(t), "controller/server/web/ui/static/volant.js")) {
		t.Fatal("expected the embedded files in the output of go list")
	}
	sources := []string{".go", ".py", ".sh", ".sql", ".html", ".css", ".js", ".svg"}
	notice := regexp.MustCompile(`Copyright (\([cC]\)|©|\d)|SPDX-License|@license|Licensed under`)
	for _, path := range paths {
		if !slices.Contains(sources, filepath.Ext(path)) || strings.Contains(filepath.Base(path), ".min.") || notice.Match(readFile(t, "", path)) {
			t.Errorf("expected only Volant's own source files in the programs; add %s to the bill of materials", path)
		}
	}
}
