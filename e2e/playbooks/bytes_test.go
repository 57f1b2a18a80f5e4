package playbooks

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/e2e/harness"
)

// The expected values are those of ansible-core 2.19.12.
func TestBytesAndOtherValuesInPlaceOfText(t *testing.T) {
	const unserializable = "Object of type 'bytes' is not JSON serializable"
	cases := []struct{ task, content, failure string }{
		{task: `copy: {content: !!binary aGVsbG8K, dest: OUT}`, content: "hello\n"},
		{task: `copy: {content: "{{ b }}", dest: OUT}`, content: "\xff\x00\xfe"},
		{task: `copy: {content: !!binary "", dest: OUT}`},
		{task: `copy: {content: "{{ 'é'.encode('latin-1') }}", dest: OUT}`, content: "\xe9"},
		{task: `copy: {content: "x{{ b }}y", dest: OUT}`, content: "x\xff\x00\xfey"},
		{task: `copy: {content: "{{ lookup('template', '7') }}", dest: OUT}`, content: "\xff\x00\xfe"},
		{task: `copy: {content: 2020-01-02, dest: OUT}`, content: "2020-01-02"},
		{task: `copy: {content: false, dest: OUT}`, content: "False"},
		{task: `copy: {content: 1.50, dest: OUT}`, content: "1.5"},
		{task: `copy: {content: ["{{ b }}"], dest: OUT}`, failure: "could not write content temp file"},
		{task: `copy: {content: x, dest: OUT, mode: !!binary MDY0NA==}`, failure: unserializable},
		{task: `template: {src: 7, dest: OUT}`, content: "\xff\x00\xfe"},
		{task: `template: {src: 7, dest: OUT, output_encoding: utf-16}`, content: "\xff\x00\xfe"},
		{task: `raw: "{{ 'echo x > OUT'.encode() }}"`, content: "x\n"},
		{task: `script: "{{ ('s.sh ' ~ playbook_dir ~ '/OUT').encode() }}"`, content: "s\n"},
		{task: `assemble: {src: parts, dest: OUT, remote_src: false, delimiter: !!binary LQ==}`, content: "a\n-\nb\n"},
		{task: `assemble: {src: parts, dest: OUT, remote_src: false, delimiter: 5}`, failure: "delimiter must be a string"},
		{task: `lineinfile: {path: OUT, line: "{{ b }}", create: true}`, failure: unserializable},
		{task: `command: {argv: [touch, OUT, "{{ b }}"]}`, failure: unserializable},
	}
	out := func(i int) string { return "./out-" + string(rune('a'+i)) }
	var site strings.Builder
	site.WriteString("- hosts: localhost\n  gather_facts: false\n  vars: {b: !!binary /wD+}\n  tasks:\n")
	for i, c := range cases {
		site.WriteString("  - " + strings.ReplaceAll(c.task, "OUT", out(i)) + "\n")
		if c.failure != "" {
			site.WriteString("    register: r\n    ignore_errors: true\n  - assert:\n      that: |\n        r is failed and \"" + c.failure + "\" in r.msg\n")
		}
	}
	l := harness.ProjectWith(t, map[string]string{
		"site.yml": site.String(), "7": "{{ b }}\n", "s.sh": "#!/bin/sh\necho s > $1\n", "parts/a": "a\n", "parts/b": "b\n",
	})
	if text, code := l.Run(time.Minute, "volant", "playbook", "site.yml"); code != 0 {
		t.Fatalf("expected exit code 0, got %d:\n%s", code, text)
	}
	for i, c := range cases {
		got, err := os.ReadFile(filepath.Join(l.Home, out(i)))
		if (err != nil) != (c.failure != "") || string(got) != c.content {
			t.Errorf("%s: expected content %q, got %q, %v", c.task, c.content, got, err)
		}
	}
}
