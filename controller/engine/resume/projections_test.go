package resume_test

import (
	"crypto/ed25519"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/engine/strategy"
	"volant/controller/project/compat"
	"volant/internal/testkit/strategytest"
)

const play = "- hosts: all\n  gather_facts: false\n  tasks:\n"

func behaving(version string) func(*strategy.Options) {
	return func(o *strategy.Options) { o.Behavior = compat.Of(version) }
}

// A projection keeps a host's text untrusted, and the operator's trusted, also after --resume.
func TestProjectionsKeepProvenance(t *testing.T) {
	dir := t.TempDir()
	secret := filepath.Join(dir, "secret")
	if err := os.WriteFile(secret, []byte("content"), 0o600); err != nil {
		t.Fatal(err)
	}
	site := play + `
    - command: "{{ item }}"
      loop: [` + secret + `]
      register:
        sent: _task.result.stdout[4:]
        chained: sent
        whole: _task.loop_result
        own: _task.result.item
        drawn: 1000000000 | random
    - command: "keep {{ drawn }}"
      register: kept
    - command: heard
    - debug: {msg: "{{ kept.stdout == 'did keep ' ~ drawn }}"}
    - debug: {msg: "{{ lookup('file', own) }}"}
    - {debug: {msg: "{{ lookup('file', sent) }}"}, ignore_errors: true}
    - {debug: {msg: "{{ lookup('file', chained) }}"}, ignore_errors: true}
    - {debug: {msg: "{{ lookup('file', whole.results[0].stdout[4:]) }}"}, ignore_errors: true}
    - {command: ` + secret + `, register: {read: "lookup('file', _task.result.stdout[4:])"}, ignore_errors: true}
    - debug: {msg: "{{ read | default('undefined') }}"}
`
	_, key, _ := ed25519.GenerateKey(nil)
	past, journal := cutShort(t, dir, site, key)
	t.Cleanup(func() { _ = journal.Close() })
	for name, change := range map[string]func(*strategy.Options){
		"2.22": behaving("2.22"),
		"resumed": func(o *strategy.Options) {
			o.Resume.Journal, o.Resume.Past, o.Resume.BootID = journal, past, "controller"
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, out, err := strategytest.Run(t.Context(), t, dir, "a\n", site, newWorld(), change)
			strategytest.WantMessages(t, out, err, "true", "content", "undefined")
			if n := strings.Count(out, "...ignoring"); n != 4 {
				t.Errorf("%d tasks failed, want the 4 that read a file that the host named:\n%s", n, out)
			}
		})
	}
}

// A resumed run has the failures of projections, the end of a loop and the added hosts of the
// first.
func TestResumeUniformResults(t *testing.T) {
	site := play + `
    - {command: "say {{ item }}", loop: [1, 2], register: {broken: nope, whole: _task.loop_result}, ignore_errors: true}
    - {add_host: {name: b, groups: new}, failed_when: true, ignore_errors: true}
    - command: "{{ item }}"
      loop: [one, heard, three, four]
      loop_control: {break_when: count == 3}
      register: {count: _task.loop_result.results | length}
    - debug: {msg: "{{ broken | default('undefined') }} {{ whole.results | length }} {{ groups.new[0] }} {{ count }}"}
`
	dir := t.TempDir()
	_, key, _ := ed25519.GenerateKey(nil)
	past, journal := cutShort(t, dir, site, key, behaving("2.22"))
	t.Cleanup(func() { _ = journal.Close() })
	then := newWorld()
	_, out, err := strategytest.Run(t.Context(), t, dir, "a\n", site, then, behaving("2.22"), func(o *strategy.Options) {
		o.Resume.Journal, o.Resume.Past, o.Resume.BootID = journal, past, "controller"
	})
	strategytest.WantMessages(t, out, err, "undefined 2 b 3")
	if !strings.Contains(out, "ignored=2") || len(then.ran) != 1 {
		t.Errorf("ran %v, want only the third item, and two ignored failures:\n%s", then.ran, out)
	}
}
