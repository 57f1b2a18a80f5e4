// Package connections tests the agent over the programs of container managers. Except for the tests
// in quick_test.go, it uses the real programs and plugins, and runs by make check NAME=connections.
package connections

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

var cache = flag.String("cache", "", "the directory with community, connections and kubernetes, as make check NAME=connections installs them")

func TestMain(m *testing.M) { harness.Main(m) }

// project is a directory in which playbooks run under Volant and under ansible-core.
type project struct {
	*harness.Lab
	core string // the virtual environment of ansible-core
}

// newProject returns a project that has the community package.
func newProject(t *testing.T) *project {
	t.Helper()
	if *cache == "" {
		t.Skip("needs container managers: make check NAME=connections")
	}
	return projectWithCore(t, filepath.Join(*cache, "community"))
}

func projectWithCore(t *testing.T, core string) *project {
	t.Helper()
	bin, err := harness.Binaries()
	if err != nil {
		t.Fatal(err)
	}
	home := harness.OpenTempDir(t)
	return &project{core: core, Lab: &harness.Lab{T: t, Bin: bin, Home: home, Env: []string{
		"HOME=" + home, "PATH=" + home + "/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LANG=C.UTF-8", "VOLANT_ANSIBLE_CORE=" + core,
		"ANSIBLE_NOCOLOR=1", "ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3", "ANSIBLE_DEPRECATION_WARNINGS=false",
	}}}
}

// in returns the same project for a subtest.
func (p *project) in(t *testing.T) *project {
	lab := *p.Lab
	lab.T = t
	return &project{Lab: &lab, core: p.core}
}

// script puts a shell script on the project's PATH.
func (p *project) script(name, text string) {
	p.T.Helper()
	if err := os.Chmod(p.File("bin/"+name, "#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
		p.T.Fatal(err)
	}
}

// logCalls makes a name on the PATH log its arguments, and then execute the real program.
func (p *project) logCalls(name, program string) {
	p.script(name, fmt.Sprintf(`printf '%%s\n' "$(echo "$*" | tr '\n' ' ')" >>%s/calls; exec %s "$@"`, p.Home, program))
}

// sh runs a script, which must succeed, and returns its output.
func (p *project) sh(script string) string {
	p.T.Helper()
	out, code := p.Run(5*time.Minute, "/bin/bash", "-ec", script)
	if code != 0 {
		p.T.Fatalf("expected %s to succeed, got exit code %d:\n%s", script, code, out)
	}
	return strings.TrimSpace(out)
}

// succeeds reports whether a script does.
func (p *project) succeeds(script string) bool {
	_, code := p.Run(time.Minute, "/bin/bash", "-ec", script)
	return code == 0
}

// daemon runs a script until the test ends, and shows the end of its output if the test fails.
func (p *project) daemon(name, script string) {
	p.T.Helper()
	log := p.File(name+".log", "")
	cmd := exec.CommandContext(p.T.Context(), "/bin/bash", "-ec", "exec >"+log+" 2>&1; "+script)
	cmd.Dir, cmd.Env = p.Home, p.Env
	if err := cmd.Start(); err != nil {
		p.T.Fatal(err)
	}
	p.T.Cleanup(func() {
		_ = cmd.Wait() // the end of the test has killed it
		if p.T.Failed() {
			text, _ := os.ReadFile(log)
			p.T.Logf("the output of %s ends with:\n%s", name, text[max(0, len(text)-1500):])
		}
	})
}

// outcome is what a run of a playbook gave.
type outcome struct {
	out   string
	code  int
	calls []string // the arguments of each execution of a program of logCalls
	took  time.Duration
}

func (p *project) volant(args ...string) outcome {
	p.T.Helper()
	return p.play(p.Bin+"/volant", append([]string{"playbook"}, args...)...)
}

func (p *project) ansible(args ...string) outcome {
	p.T.Helper()
	return p.play(p.core+"/bin/ansible-playbook", args...)
}

func (p *project) play(program string, args ...string) outcome {
	p.T.Helper()
	log, begin := p.File("calls", ""), time.Now()
	var o outcome
	o.out, o.code = p.Run(5*time.Minute, program, args...)
	o.took = time.Since(begin).Round(100 * time.Millisecond)
	calls, err := os.ReadFile(log)
	if err != nil {
		p.T.Fatal(err)
	}
	for line := range strings.Lines(string(calls)) {
		o.calls = append(o.calls, line)
	}
	return o
}

// passes fails the test unless the run has succeeded.
func (o outcome) passes(t *testing.T) outcome {
	t.Helper()
	if o.code != 0 {
		t.Fatalf("expected the run to succeed, got exit code %d:\n%s", o.code, o.out)
	}
	return o
}

// usesAgent fails the test unless the run has succeeded with at most that many executions.
func (o outcome) usesAgent(t *testing.T, executions int) outcome {
	t.Helper()
	o.passes(t)
	if len(o.calls) == 0 || len(o.calls) > executions {
		t.Fatalf("expected 1 to %d executions, got %d:\n%.2000s\n%s", executions, len(o.calls), strings.Join(o.calls, ""), o.out)
	}
	return o
}
