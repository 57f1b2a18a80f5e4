package template_test

import (
	"testing"

	"volant/controller/project/lang/template"
	"volant/internal/py/value"
)

// The values are those of ansible-core 2.19.
func TestChangeOfAFactEndsWithTheTemplate(t *testing.T) {
	for _, change := range []string{
		"{% set _ = ansible_facts.dns.servers.append('b') %}",
		"{% set _ = ansible_facts.get('dns').servers.append('b') %}",
		"{% for v in ansible_facts.values() %}{% set _ = v.servers.append('b') %}{% endfor %}",
		"{% for e in ansible_facts | dict2items %}{% set _ = e.value.servers.append('b') %}{% endfor %}",
	} {
		facts := value.DictOf("dns", value.DictOf("servers", value.ListOf("a")))
		s := scope(t, value.DictOf("ansible_facts", &template.Facts{Dict: facts, Trusted: func(string, any) bool { return true }}))
		const show = "{{ ansible_facts.dns.servers | join }}"
		for _, step := range [][2]string{{change + show, "ab"}, {show, "a"}} {
			got, _, err := s.Render(op(step[0]))
			if err != nil || got != step[1] {
				t.Errorf("%s, after %s: want %q, got %v and %v", step[0], change, step[1], got, err)
			}
		}
	}
}
