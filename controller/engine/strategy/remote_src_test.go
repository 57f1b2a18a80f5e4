package strategy_test

import (
	"context"
	"strings"
	"testing"

	"volant/internal/py/value"
	"volant/wire"
)

func TestRefusalOfAHostsPathNamesRemoteSrcFirst(t *testing.T) {
	for task, hasOption := range map[string]bool{
		`copy: {src: "{{ dir.stdout }}/a", dest: out}`:                        true,
		`unarchive: {src: "{{ dir.stdout }}/a", dest: out}`:                   true,
		`assemble: {src: "{{ dir.stdout }}/a", dest: out, remote_src: false}`: true,
		`uri: {src: "{{ dir.stdout }}/a", url: "file:///nowhere"}`:            true,
		`template: {src: "{{ dir.stdout }}/a", dest: out}`:                    false,
	} {
		s := &scripted{answer: func(context.Context, string, *wire.Task) (*value.Dict, error) {
			return value.DictOf("stdout", "/tmp/made"), nil
		}}
		code, out, err := run(t.Context(), t, "a\n", "- hosts: all\n  gather_facts: false\n  tasks:\n  - {command: pwd, register: dir}\n  - "+task+"\n", s)
		before, _, advised := strings.Cut(out, "volant_trust: [dir]")
		if err != nil || code != 2 || !advised || strings.Contains(before, "`remote_src: true`") != hasOption {
			t.Errorf("%s: expected a refusal that names volant_trust, and remote_src before it: %v; got code %d, %v:\n%s", task, hasOption, code, err, out)
		}
	}
}
