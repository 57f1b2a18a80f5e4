package reach_test

import (
	"context"
	"strings"
	"testing"

	"volant/controller/link/reach"
	"volant/internal/py/value"
	"volant/wire"
)

// written are variables, of which one is from a managed host and templates read
// it.
type written struct {
	vars map[string]any
	from string
}

func (w written) Own(name string) (any, bool, bool) {
	v, ok := w.vars[name]
	return v, name == w.from, ok
}

func (w written) Render(_ context.Context, v any) (any, bool, error) {
	return "rendered", v != nil, nil
}

// TestHostDataMakesTargetUntrusted: a target is untrusted when it was made of what a host sent, and
// only then. Naming a variable in a template changes nothing about it.
func TestHostDataMakesTargetUntrusted(t *testing.T) {
	template := value.NewTemplate("{{ facts.x }}", value.Pos{})
	for name, tc := range map[string]struct {
		vars   written
		target bool // what is true of the target
		user   bool // and of ansible_ssh_user
	}{
		"none":              {written{vars: map[string]any{"ansible_user": "u"}}, false, false},
		"user":              {written{vars: map[string]any{"ansible_user": "u"}, from: "ansible_user"}, true, true},
		"address":           {written{vars: map[string]any{"ansible_host": "h"}, from: "ansible_host"}, true, false},
		"template":          {written{vars: map[string]any{"ansible_user": template}}, true, true},
		"whom to become":    {written{vars: map[string]any{"ansible_become": true, "ansible_sudo_user": "x"}, from: "ansible_sudo_user"}, true, false},
		"nobody to become":  {written{vars: map[string]any{"ansible_sudo_user": "x"}, from: "ansible_sudo_user"}, false, false},
		"another variable":  {written{vars: map[string]any{"other": "x"}, from: "other"}, false, false},
		"another's address": {written{vars: map[string]any{"ansible_docker_host": "x"}, from: "ansible_docker_host"}, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			h := new(reach.Settings).Host("h", new(reach.Keywords), tc.vars)
			if _, user := h.Variable(t.Context(), "ansible_ssh_user"); user != tc.user {
				t.Errorf("ansible_ssh_user is untrusted: %v", user)
			}
			if h.Untrusted() {
				t.Error("untrusted before anything was decided")
			}
			if _, err := h.Target(t.Context()); err != nil || h.Untrusted() != tc.target {
				t.Errorf("%v, untrusted: %v", err, h.Untrusted())
			}
		})
	}
}

// words are variables of which some render to text of a managed host.
type words map[string]string

func (w words) Own(name string) (any, bool, bool) {
	s, ok := w[name]
	return value.NewTemplate(s, value.Pos{}), false, ok
}

func (w words) Render(_ context.Context, v any) (any, bool, error) {
	text := v.(*value.Template).Text
	out := strings.NewReplacer("{{ ip }}", "10.0.0.1", "{{ path }}", "/tmp/x", "{{ more }}", "h -o ProxyCommand=x", "{{ python }}", "/usr/bin/python3").Replace(text)
	return out, out != text, nil
}

// TestHostCannotChooseLoginCommands: a host cannot name a file or command that the controller uses to log in, or that runs on
// the controller.
func TestHostCannotChooseLoginCommands(t *testing.T) {
	for name, tc := range map[string]struct {
		vars    words
		refused bool
	}{
		"own options":        {words{"ansible_ssh_common_args": "-o ProxyCommand='ssh -W %h:%p jump'"}, false},
		"a jump host":        {words{"ansible_ssh_common_args": "-o ProxyCommand='ssh -W %h:%p {{ ip }}'"}, false},
		"options in a word":  {words{"ansible_ssh_common_args": "-o ProxyCommand='ssh -W %h:%p {{ more }}'"}, true},
		"all options":        {words{"ansible_ssh_extra_args": "{{ more }}"}, true},
		"key":                {words{"ansible_ssh_private_key_file": "{{ path }}"}, true},
		"ssh":                {words{"ansible_ssh_executable": "{{ path }}"}, true},
		"sudo of a host":     {words{"ansible_become": "true", "ansible_become_exe": "{{ path }}"}, false},
		"sudo of controller": {words{"ansible_connection": "local", "ansible_become": "true", "ansible_become_exe": "{{ path }}"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := new(reach.Settings).Host("h", new(reach.Keywords), tc.vars).Target(t.Context())
			if refused := err != nil && strings.Contains(err.Error(), "named by a managed host"); refused != tc.refused || err != nil && !refused {
				t.Errorf("refused: %v, %v", refused, err)
			}
		})
	}
	h := new(reach.Settings).Host("h", &reach.Keywords{Connection: "local", Become: true, BecomeChosen: true}, words{})
	if _, err := h.Target(t.Context()); err == nil {
		t.Error("a host chose become_exe on the controller")
	}
	for path, refused := range map[string]bool{"{{ path }}": true, "{{ python }}": false} {
		h := new(reach.Settings).Host("h", &reach.Keywords{Connection: "local"}, words{"ansible_python_interpreter": path})
		if err := h.Interpreter(t.Context(), "", new(wire.Python)); (err != nil) != refused {
			t.Errorf("%s as Python on the controller: %v", path, err)
		}
	}
}
