package home

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// policy is a host with SELinux: its rules are a file, its labels a map.
type policy struct {
	t      *testing.T
	dir    string
	labels map[string]string
	ran    []string
}

func (p *policy) selinux() selinux {
	return selinux{
		enforce: p.dir, local: filepath.Join(p.dir, "*/file_contexts.local"),
		typeOf: func(path string) string { return p.labels[filepath.Base(path)] },
		run: func(_ context.Context, name string, args ...string) error {
			p.ran = append(p.ran, name+" "+args[0])
			rules := filepath.Join(p.dir, "targeted/file_contexts.local")
			if name == "semanage" {
				return os.Remove(rules)
			}
			for _, path := range args {
				if _, ok := p.labels[filepath.Base(path)]; ok {
					p.labels[filepath.Base(path)] = programType
				}
			}
			return nil
		},
	}
}

// The agent's programs are labeled whenever they are not. The rule of an earlier release is removed.
func TestProgramsGetTheirSELinuxLabel(t *testing.T) {
	for _, withRules := range []bool{false, true} {
		t.Run(fmt.Sprint("rules=", withRules), func(t *testing.T) {
			p := &policy{t: t, dir: t.TempDir(), labels: map[string]string{"volant-agent-1": "var_lib_t", "volant-agent": "var_lib_t"}}
			bin, label := filepath.Join(t.TempDir(), "bin"), []string{"chcon -t"}
			for _, dir := range []string{bin, filepath.Join(p.dir, "targeted")} {
				if err := os.Mkdir(dir, 0o755); err != nil {
					t.Fatal(err)
				}
			}
			if withRules {
				if err := os.WriteFile(filepath.Join(p.dir, "targeted/file_contexts.local"), []byte(p.selinux().rule(bin)), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			for name := range p.labels {
				if err := os.WriteFile(filepath.Join(bin, name), nil, 0o755); err != nil {
					t.Fatal(err)
				}
			}
			steps := []struct {
				name string
				do   func(selinux)
				want []string
			}{
				{"new", func(s selinux) { s.label(t.Context(), bin) }, label},
				{"again", func(s selinux) { s.label(t.Context(), bin) }, nil},
				{"upgraded", func(s selinux) { p.labels["volant-agent-1"] = "var_lib_t"; s.label(t.Context(), bin) }, label},
				{"removed", func(s selinux) { s.removeRule(t.Context(), bin) }, map[bool][]string{true: {"semanage fcontext"}}[withRules]},
			}
			for _, step := range steps {
				p.ran = nil
				step.do(p.selinux())
				if diff := cmp.Diff(step.want, p.ran); diff != "" {
					t.Errorf("rules %v, %s: %s", withRules, step.name, diff)
				}
				if strings.Contains(strings.Join([]string{p.labels["volant-agent"], p.labels["volant-agent-1"]}, " "), "var") {
					t.Errorf("%s: %v", step.name, p.labels)
				}
			}
		})
	}
}
