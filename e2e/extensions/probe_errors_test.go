package extensions

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// exceptions are the classes that the probes raise: those of ansible.errors that plugins use or
// that ansible-core treats in its own way, and some of Python's. "chained" has a cause.
var exceptions = []string{
	"AnsibleError", "AnsibleActionFail", "AnsibleActionSkip", "AnsibleAssertionError", "AnsibleAuthenticationFailure",
	"AnsibleCallbackError", "AnsibleConnectionFailure", "AnsibleFileNotFound", "AnsibleFilterError", "AnsibleLookupError",
	"AnsibleModuleError", "AnsibleOptionsError", "AnsibleParserError", "AnsibleRuntimeError", "AnsibleTemplateError",
	"AnsibleUndefinedVariable", "AttributeError", "ImportError", "KeyError", "OSError", "TimeoutError", "ValueError", "chained",
}

// outcomes matches the lines of results, the recap, and the first lines of errors and warnings.
var outcomes = regexp.MustCompile(`(?m)^(?:(?:ok|changed|skipping|fatal|failed): \[|\[(?:ERROR|WARNING)\]|\S+ +: ok=| +"msg": ).*`)

// sameOutcome requires that both engines end with the same code, and print the same results,
// errors and warnings in any order. ansible-core's output must have the text.
func (p probes) sameOutcome(t *testing.T, text string, env []string, args ...string) {
	t.Helper()
	p.sameMatches(t, outcomes, text, env, args...)
}

// sameMatches is sameOutcome for the parts of the output that match a pattern.
func (p probes) sameMatches(t *testing.T, pattern *regexp.Regexp, text string, env []string, args ...string) {
	t.Helper()
	var lines [2][]string
	for i, engine := range p.engines() {
		out, code := p.RunEnv(slices.Concat(p.Env, env), 2*time.Minute, engine[0], slices.Concat(engine[1:], args)...)
		if i == 0 && !strings.Contains(out, text) {
			t.Fatalf("want %q from ansible-core, got:\n%s", text, out)
		}
		out = strings.ReplaceAll(out, " A plugin called sys.exit: 7", "") // Volant adds the cause.
		lines[i] = append(pattern.FindAllString(out, -1), fmt.Sprint("exit code ", code))
	}
	for i, engine := range []string{"ansible-core", "Volant"} {
		for _, line := range lines[i] {
			if !slices.Contains(lines[1-i], line) {
				t.Errorf("only %s: %s", engine, line)
			}
		}
	}
}

// failingSources returns the options for inventory sources whose plugin raises the exceptions.
func (p probes) failingSources(names ...string) []string {
	var args []string
	for _, name := range names {
		args = append(args, "-i", p.File(name+".yml", "plugin: test.probes.probe\nraises: "+name+"\n"))
	}
	return args
}

const onlyAuto = "ANSIBLE_INVENTORY_ENABLED=auto"

// TestProbeErrors compares what becomes of each exception of an action, lookup or inventory plugin.
func TestProbeErrors(t *testing.T) {
	p := newProbes(harness.ProjectWith(t, nil), harness.Reference(t))
	hosts := strings.Join(exceptions, ",")
	for _, tag := range []string{"action", "lookup"} {
		t.Run(tag, func(t *testing.T) { p.sameOutcome(t, "as planned", nil, "-i", hosts, "raise.yml", "--tags", tag) })
	}
	t.Run("inventory", func(t *testing.T) {
		p.sameOutcome(t, "as planned", []string{onlyAuto}, append(p.failingSources(exceptions...), "raise.yml", "--tags", "always")...)
	})
}

// TestProbeExitCodes has the cases that need a run of their own.
func TestProbeExitCodes(t *testing.T) {
	testneed.SystemTier(t)
	p := newProbes(harness.ProjectWith(t, nil), harness.Reference(t))
	for _, tag := range []string{"loop", "default", "ignore"} {
		t.Run("lookup/"+tag, func(t *testing.T) {
			p.sameOutcome(t, "PLAY RECAP", nil, "-i", strings.Join(exceptions, ","), "raise.yml", "--tags", tag)
		})
	}
	t.Run("returned", func(t *testing.T) { // ansible-core's messages name its private classes.
		statuses := regexp.MustCompile(`(?m)^\w+: \[localhost\](?:: [A-Z]+| (?:=> )?\(item=.*?\))?|^localhost +: ok=.*|^ +"msg": .*`)
		p.sameMatches(t, statuses, "PLAY RECAP", nil, "-i", "localhost,", "-c", "local", "return.yml")
	})
	for _, name := range []string{"AnsibleParserError", "AnsibleConnectionFailure", "ValueError", "SystemExit"} {
		for _, tag := range []string{"action", "lookup"} {
			t.Run(tag+"/"+name, func(t *testing.T) { p.sameOutcome(t, "TASK", nil, "-i", name+",", "raise.yml", "--tags", tag) })
		}
		for _, setting := range []string{"ANY_UNPARSED_IS_FAILED", "UNPARSED_FAILED"} {
			t.Run("inventory/"+name+"/"+setting, func(t *testing.T) {
				env := []string{onlyAuto, "ANSIBLE_INVENTORY_" + setting + "=true"}
				p.sameOutcome(t, "", env, append(p.failingSources(name), "raise.yml", "--tags", "always")...)
			})
		}
		for _, raises := range []string{"init:X", "start:X,play:X,task:X,ok:X,stats:X"} {
			t.Run("callback/"+name+"/"+raises[:4], func(t *testing.T) {
				env := []string{"ANSIBLE_CALLBACKS_ENABLED=test.probes.probe", "PROBE_RAISES=" + strings.ReplaceAll(raises, "X", name)}
				pattern := outcomes
				if name == "SystemExit" { // An imported module exits, so tasks may start first.
					pattern = regexp.MustCompile(`(?m)^\[(?:ERROR|WARNING)\].*`)
				}
				p.sameMatches(t, pattern, "", env, "-i", "one,", "raise.yml", "--tags", "always")
			})
		}
	}
}
