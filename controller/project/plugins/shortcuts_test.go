package plugins

import (
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"volant/actions"
	"volant/controller/project/lang/template"
	"volant/internal/py/value"
)

const shortcutFilters = `
from ansible._internal._templating._utils import TemplateContext
from ansible._internal._templating._engine import TemplateOptions, TemplateOverrides
from ansible.module_utils._internal import _stack
from ansible.template import trust_as_template
def skipped():
    _skip_stackwalk = True
    return _stack.caller_frame()
def observe(_):
    engine, found = TemplateContext.current().templar, skipped()
    texts = [trust_as_template(t) for t in ('plain', '', '{{ 1 }}', '#jinja2:variable_start_string:"<",variable_end_string:">"\n<2>')]
    other = TemplateOptions(overrides=TemplateOverrides(variable_start_string='<', variable_end_string='>'))
    return [found.filename == __file__, found.function, found.lineno, engine.template(trust_as_template('<3>'), options=other),
            *engine.template(texts + ['plain']), [v in engine.template(texts + [['{{ 4 }}']]) for v in ('plain', 1, 2, ['{{ 4 }}'], '{{ 1 }}')],
            accesses(engine)]
def accesses(engine):
    from copy import deepcopy
    from ansible.module_utils._internal._datatag import AnsibleTagHelper
    from ansible._internal._templating._datatag import DeprecatedAccessAuditContext
    from ansible.module_utils.datatag import deprecate_value
    items, seen = engine.template(['a', deprecate_value(trust_as_template('b'), 'old', version='9')]), []
    audit = type('Audit', (DeprecatedAccessAuditContext,), {'_notify': lambda self, v: seen.append(str.__str__(v))})
    with audit():
        return ['a' in items, 'c' in items, seen[:], [AnsibleTagHelper.tags(v) == AnsibleTagHelper.tags(deepcopy(v)) for v in list(items)]]
class FilterModule:
    def filters(self):
        return {'observe': observe}
`

func TestShortcutsInAnsibleCoreChangeNothing(t *testing.T) {
	for _, off := range []bool{false, true} {
		h, _ := project(t)
		h.opt.NoFastPaths = off
		if err := os.WriteFile(h.opt.Dir+"/filter_plugins/observe.py", []byte(shortcutFilters), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, want := rendered(t, h, "0 | observe"), "[True, 'observe', 10, 3, 'plain', '', 1, 2, 'plain', [True, True, True, True, False], [True, False, ['b', 'b'], [True, True]]]"; got != want {
			t.Errorf("fast paths off: %v: got %s, expected %s", off, got, want)
		}
	}
}

func TestModulesOfTheWorkingDirectoryAreNotImported(t *testing.T) {
	h, _ := project(t)
	for _, name := range []string{"hashlib", "yaml", "secrets"} {
		if err := os.WriteFile(h.opt.Dir+"/"+name+".py", []byte("raise SystemExit(9)\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got := rendered(t, h, "7 | same"); got != "7" {
		t.Errorf("got %s, expected 7", got)
	}
}

func TestConcurrentCallsShareHelpers(t *testing.T) {
	h, _ := project(t)
	var calls sync.WaitGroup
	for range 50 {
		calls.Go(func() {
			if _, ok := h.Filter("same"); !ok {
				t.Error("expected to find the filter")
			}
		})
	}
	calls.Wait()
	if n := len(h.slots); n > 5 { // one, unless the machine is busy
		t.Errorf("50 calls started %d helpers, expected at most 5", n)
	}
}

const transferringAction = `
from ansible.plugins.action import ActionBase
class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        self._fixup_perms2([self._make_tmp_path()])
        self._remote_expand_user('~/a')
        self._remote_expand_user('~/a', sudoable=False)
        return {}
`

func TestTemporaryDirectoryBelongsToBecomeUser(t *testing.T) {
	h, _ := project(t)
	_ = os.Mkdir(h.opt.Dir+"/action_plugins", 0o700)
	if err := os.WriteFile(h.opt.Dir+"/action_plugins/transfer.py", []byte(transferringAction), 0o600); err != nil {
		t.Fatal(err)
	}
	spec, _ := h.Action("ansible.legacy.transfer")
	for user, home := range map[string]string{"": "echo ~login", "root": "echo ~root", "app": "echo ~app"} {
		f := &fakeRun{dir: h.opt.Dir, scope: template.New(template.Options{}).Scope(t.Context(), vars{value.NewDict(0)}, template.ScopeOptions{})}
		f.login = value.DictOf("ansible_user", "login", "ansible_become_user", user)
		task := &actions.Task{Action: "transfer", Args: value.NewDict(0), Hostname: "h1"}
		if user != "" {
			task.BecomeMethod = "sudo"
		}
		if _, err := spec.Run(t.Context(), &actions.Run{Task: task, Host: f, Controller: f}); err != nil {
			t.Fatal(err)
		}
		// An empty answer to echo is followed by pwd.
		got := slices.DeleteFunc(f.sent, func(cmd string) bool { return strings.Contains(cmd, "`pwd`") })
		if len(got) != 6 || got[0] != home || strings.Contains(got[1], "/var/tmp") != (user == "app") ||
			!strings.HasPrefix(got[2], "chmod u+x ") || got[3] != home || got[4] != "echo ~login" {
			t.Errorf("become user %q: expected that user's directory, or /var/tmp for an unprivileged one; commands: %q", user, got)
		}
	}
}
