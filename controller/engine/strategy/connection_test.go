package strategy_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/actions"
	"volant/controller/engine/strategy"
	"volant/internal/py/value"
	"volant/wire"
)

// TestInvalidPortIsRejected: an invalid port is rejected, not parsed in part.
func TestInvalidPortIsRejected(t *testing.T) {
	for written, want := range map[string]int{"2222": 2222, "' 2222 '": 2222, "2222.0": 2222, "22x": -1, "'2 2'": -1, "''": -1, "65536": -1, "-1": -1, "22.5": -1} {
		s := &scripted{answer: good}
		code, out, err := run(t.Context(), t, "a ansible_port="+written+"\n", pings, s)
		if err != nil {
			t.Fatal(err)
		}
		if want < 0 {
			if code == 0 || !strings.Contains(out, "Invalid value") || !strings.Contains(out, "ansible_port") {
				t.Errorf("%s: %d\n%s", written, code, out)
			}
			continue
		}
		if got := s.target.SSH.Port; code != 0 || got != want {
			t.Errorf("%s: code %d, port %d\n%s", written, code, got, out)
		}
	}
}

// TestDelegateLoginMatchesCore checks the login of a delegated task, and what its arguments see of it. The expected
// values are ansible-core's.
func TestDelegateLoginMatchesCore(t *testing.T) {
	const hosts = `a ansible_user=ua ansible_port=11 ansible_host=ha ansible_ssh_pass=pa
b
c ansible_user=uc ansible_port=13 ansible_host=10.0.0.3
n ansible_network_os=ios
l ansible_connection=local
`
	for to, want := range map[string]string{
		"b":                        "ku@b:2000 pass= ha b 11 - ua ku - -",
		"c":                        "uc@10.0.0.3:13 pass= ha 10.0.0.3 11 13 ua uc - -",
		"10.0.0.3":                 "ku@10.0.0.3:2000 pass= ha 10.0.0.3 11 - ua ku - -", // an address names no host
		"nowhere":                  "ku@nowhere:2000 pass= ha nowhere 11 - ua ku - -",
		"n":                        "ku@n:2000 pass= ha n 11 - ua ku ios -",
		"'{{ omit }}'":             "ua@ha:11 pass=pa ha ha 11 11 ua ua - -",
		"'{{inventory_hostname}}'": "ua@ha:11 pass=pa ha ha 11 11 ua ua - -",
		"l":                        "local ha l 11 - ua ku - ku",
		"localhost":                "local ha localhost 11 - ua ku - ku",
		"127.0.0.1":                "local ha 127.0.0.1 11 - ua ku - ku",
		"'::1'":                    "local ha ::1 11 - ua ku - ku",
	} {
		t.Run(to, func(t *testing.T) {
			var seen string
			s := &scripted{answer: func(_ context.Context, _ string, task *wire.Task) (*value.Dict, error) {
				seen, _ = task.Args.Str("data")
				return value.DictOf("changed", false), nil
			}}
			site := "- hosts: a\n  gather_facts: false\n  remote_user: ku\n  port: 2000\n  tasks:\n    - ping:\n        data: \""
			for _, v := range []string{"host", "ssh_host", "port", "ssh_port", "user", "ssh_user", "network_os", "connection_user"} {
				site += " {{ ansible_" + v + " | default('-') }}"
			}
			code, out, err := run(t.Context(), t, hosts, site+"\"\n      delegate_to: "+to+"\n", s)
			if err != nil || code != 0 {
				t.Fatal(code, err, out)
			}
			got := "local"
			if o := s.target.SSH; o.Host != "" {
				got = fmt.Sprintf("%s@%s:%d pass=%s", o.User, o.Host, o.Port, o.Password)
			}
			if got += seen; got != want {
				t.Errorf("\n%s, want\n%s", got, want)
			}
		})
	}
}

// TestDelegateKeywordsMatchCore checks where and as whom delegated tasks run, depending on their keywords. The
// expected values are ansible-core's.
func TestDelegateKeywordsMatchCore(t *testing.T) {
	const hosts = `a ansible_user=ua ansible_port=11 ansible_host=ha v=c
b
c ansible_user=uc ansible_port=13 ansible_host=10.0.0.3
l ansible_connection=local
`
	for _, c := range []struct{ task, want string }{
		{`delegate_to: "{{ item }}", loop: [b, c, nowhere, localhost]`, "ku@b:2000 uc@10.0.0.3:13 ku@nowhere:2000 local"},
		{`delegate_to: "{{ to.name }}", loop: [{name: b}, {name: c}], loop_control: {loop_var: to}`, "ku@b:2000 uc@10.0.0.3:13"},
		{`delegate_to: "{{ item }}", run_once: true, with_items: "{{ groups['all'] }}"`, "ua@ha:11 ku@b:2000 uc@10.0.0.3:13 local"},
		{`delegate_to: "{{ v }}"`, "uc@10.0.0.3:13"},
		{`delegate_to: nowhere, vars: {ansible_host: 10.9.9.9, ansible_user: tv, ansible_port: 99}`, "tv@10.9.9.9:99"},
		{`delegate_to: c, vars: {ansible_host: 10.9.9.9, ansible_user: tv, ansible_port: 99}`, "tv@10.9.9.9:99"},
		{`delegate_to: c, vars: {ansible_ssh_host: 10.8.8.8, ansible_ssh_user: sv, ansible_ssh_port: 98}`, "sv@10.8.8.8:98"},
		{`delegate_to: c, vars: {ansible_user: "{{ hostvars['b'].ansible_user | default('none') }}"}`, "none@10.0.0.3:13"},
		{`delegate_to: nowhere, loop: [x], vars: {ansible_host: "{{ item }}"}`, "'item' is undefined"},
		{`delegate_to: c, vars: {ansible_connection: local}`, "local"},
		{`delegate_to: c, connection: local`, "local"},
		{`delegate_to: localhost, vars: {ansible_connection: ssh}`, "ku@localhost:2000"},
		{`delegate_to: localhost, connection: ssh`, "local"},
		{`delegate_to: b, remote_user: tk, port: 77`, "tk@b:77"},
		{`delegate_to: c, remote_user: tk, port: 77`, "uc@10.0.0.3:13"},
		{`delegate_to: localhost.localdomain`, "ku@localhost.localdomain:2000"},
		{`delegate_to: LOCALHOST`, "ku@LOCALHOST:2000"},
		{`delegate_to: 127.0.0.2`, "ku@127.0.0.2:2000"},
	} {
		t.Run(c.task, func(t *testing.T) {
			s := &scripted{answer: good}
			site := "- hosts: a\n  gather_facts: false\n  remote_user: ku\n  port: 2000\n  tasks:\n    - {ping: , " + c.task + "}\n"
			_, out, err := run(t.Context(), t, hosts, site, s)
			if err != nil {
				t.Fatal(err)
			}
			if got := strings.Join(s.logins, " "); got != c.want && (got != "" || !strings.Contains(out, c.want)) {
				t.Errorf("%s, want %s\n%s", got, c.want, out)
			}
		})
	}
}

// TestUndefinedAddressFails: a host with an undefined address is not contacted by its name instead.
func TestUndefinedAddressFails(t *testing.T) {
	s := &scripted{answer: good}
	code, out, err := run(t.Context(), t, "a ansible_host='{{ nope }}'\n", pings, s)
	if err != nil || code == 0 || len(s.sent) > 0 || !strings.Contains(out, "Error processing keyword 'remote_addr': 'nope' is undefined") {
		t.Errorf("%d, %v, sent %q\n%s", code, err, s.sent, out)
	}
}

// TestPortKeywordIsVisibleAfterStart: the port that a keyword sets is a variable once the action has
// begun, not before.
func TestPortKeywordIsVisibleAfterStart(t *testing.T) {
	s := &scripted{answer: good}
	_, out, err := run(t.Context(), t, "a\n", `- hosts: all
  gather_facts: false
  port: 2000
  tasks:
    - debug: msg="{{ ansible_port | default('none') }}"
    - ping:
      changed_when: ansible_port == 2000
`, s)
	if err != nil || !strings.Contains(out, `"msg": "none"`) || !strings.Contains(out, "changed: [a]") {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestDelegateVarsHaveItsAddress: the variables of a delegate tell where it is reached.
func TestDelegateVarsHaveItsAddress(t *testing.T) {
	s := &scripted{answer: good}
	_, out, err := run(t.Context(), t, "a\nb\nq ansible_host=h ansible_port=7 ansible_user=u\n", `- hosts: a
  gather_facts: false
  remote_user: ku
  tasks:
    - debug: msg="{{ d.ansible_host }} {{ d.ansible_user }} {{ d.ansible_port }} {{ d.inventory_hostname }}"
      vars: {d: "{{ ansible_delegated_vars[item] }}"}
      delegate_to: "{{ item }}"
      loop: [b, q, nowhere, localhost]
`, s)
	want := []string{`    "msg": "b ku  a"`, `    "msg": "h u 7 a"`, `    "msg": "nowhere ku  a"`, `    "msg": "localhost ku  a"`}
	if d := cmp.Diff(want, lines(out, `    "msg"`)); d != "" {
		t.Error(err, d)
	}
}

// TestActionOfDelegate: an action plugin of a project is told about the host that
// its task is delegated to.
func TestActionOfDelegate(t *testing.T) {
	s := &scripted{answer: good}
	var got []any
	spec := actions.Spec{Run: func(_ context.Context, r *actions.Run) (actions.Result, error) {
		got = []any{r.Delegate, r.RemoteUser, r.BecomeMethod}
		side, _ := r.Controller.(interface {
			PluginLogin(names []string) (keywords, variables *value.Dict, untrusted []any, err error)
		})
		keywords, variables, _, err := side.PluginLogin([]string{"ansible_host"})
		got = append(got, variables.Lookup("ansible_host"), keywords.Lookup("port"), keywords.Lookup("private_key_file"))
		return value.DictOf("changed", false), err
	}}
	code, out, err := run(t.Context(), t, "a ansible_host=ha ansible_port=1 ansible_user=ua\nb ansible_host=hb ansible_ssh_user=ub\n", `- hosts: a
  gather_facts: false
  port: 2000
  become: true
  become_method: su
  tasks:
    - ping:
      delegate_to: b
`, s, func(o *strategy.Options) {
		o.Actions = func(string) (actions.Spec, bool) { return spec, true }
		o.Login.PrivateKey = "key"
	})
	if d := cmp.Diff([]any{"b", "ub", "su", "hb", int64(2000), "key"}, got); d != "" {
		t.Error(code, err, d, out)
	}
}

// TestHostAddressStaysUntrusted: an address that a host sent stays untrusted in every variable that has the
// address.
func TestHostAddressStaysUntrusted(t *testing.T) {
	s := &scripted{answer: func(context.Context, string, *wire.Task) (*value.Dict, error) {
		return value.DictOf("changed", false, "rc", int64(0), "stdout", "/nosuch/tasks.yml"), nil
	}}
	_, out, err := run(t.Context(), t, "a\n", `- hosts: all
  gather_facts: false
  tasks:
    - ping:
      register: r
    - set_fact: {ansible_host: "{{ r.stdout }}"}
    - include_tasks: "{{ ansible_ssh_host }}"
`, s)
	if !strings.Contains(out, "was named by a managed host") {
		t.Errorf("%v\n%s", err, out)
	}
}
