package strategy_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/controller/engine/strategy"
	"volant/internal/py/value"
	"volant/wire"
)

func TestSharedResultKeepsTheMarkOfAHost(t *testing.T) {
	s := &scripted{answer: func(context.Context, string, *wire.Task) (*value.Dict, error) {
		return value.DictOf("ping", "true", "changed", false), nil
	}}
	for _, command := range []string{
		`{{ groups.all | map('extract', hostvars, ['answer', 'ping']) | join(';') }}`,
		`{{ groups.all | map('extract', hostvars, ['answer', 'ping']) | list }}`,
		`{% for h in groups.all %}{{ hostvars[h].answer.ping }};{% endfor %}`,
		`{{ (groups.all | reject('eq', inventory_hostname) | map('extract', hostvars) | last).answer.ping }}`,
	} {
		_, out, err := run(t.Context(), t, "h[01:20]", `
- hosts: all
  gather_facts: false
  vars: {command: "`+command+`"}
  tasks:
    - {ping: , register: answer}
    - debug: {msg: "{{ lookup('pipe', command if command is string else command[0]) }}"}
`, s)
		if refused := strings.Count(strings.Join(lines(out, "fatal:"), "\n"), "hosts may not select commands"); err != nil || refused != 20 {
			t.Errorf("%s: expected a refusal on all 20 hosts, got %d and %v:\n%s", command, refused, err, out)
		}
	}
}

func TestInclusionsOfFewHostsRunInTheOrderOfTheirFirstHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		part := `[{name: "disk {{ item }}", ping: , failed_when: item == 'bad'}]`
		if err := os.WriteFile(filepath.Join(dir, "part.yml"), []byte(part), 0o600); err != nil {
			t.Fatal(err)
		}
		_, out, err := runIn(t.Context(), t, dir, "a disks=w\nb disks=y,bad,v\nc disks=z,z\nd disks=w,x\ne disks=x,y", `
- hosts: all
  order: reverse_sorted
  gather_facts: false
  tasks:
    - {include_tasks: part.yml, loop: "{{ disks.split(',') }}"}
    - {name: disk none, ping: }
`, &scripted{answer: good})
		want := []string{
			"TASK [disk x]", "ok: [e]", "ok: [d]", "TASK [disk y]", "ok: [e]", "ok: [b]", "TASK [disk w]", "ok: [d]", "ok: [a]",
			"TASK [disk z]", "ok: [c]", "TASK [disk z]", "ok: [c]", "TASK [disk bad]",
			"TASK [disk none]", "ok: [e]", "ok: [d]", "ok: [c]", "ok: [a]",
		}
		if diff := cmp.Diff(want, lines(out, "TASK [disk", "ok:")); err != nil || diff != "" {
			t.Errorf("expected the order of ansible-core, got %v (-want +got):\n%s", err, diff)
		}
	})
}

func TestManyFreeHostsKeepTheirLimitsAndWaitForNoSlowHost(t *testing.T) {
	for _, c := range []struct {
		strategy, throttle string
		forks              int
		wantAtOnce         int32
	}{
		{"free", "0", 0, 120},
		{"free", "3", 0, 5}, // the slow host, and two others at each task,
		{"host_pinned", "0", 7, 7},
	} {
		synctest.Test(t, func(t *testing.T) {
			var begun sync.Map
			s := &scripted{answer: func(ctx context.Context, host string, task *wire.Task) (*value.Dict, error) {
				duration := time.Second
				if _, second := begun.LoadOrStore(host, true); second {
					duration /= 2 // so it ends before the next hosts arrive
				}
				if host == "h001" {
					duration = time.Hour
				}
				time.Sleep(duration) // on the fake clock
				return good(ctx, host, task)
			}}
			site := "[{hosts: all, gather_facts: false, strategy: " + c.strategy + ", throttle: " + c.throttle + ", tasks: [ping: , ping: ]}]"
			_, out, err := run(t.Context(), t, "h[001:120]", site, s, func(o *strategy.Options) { o.Forks = c.forks })
			results := lines(out, "ok:")
			if err != nil || len(results) != 240 || results[238] != "ok: [h001]" {
				t.Errorf("%+v: expected 240 results, the last two from the slow host, got %v:\n%s", c, err, out)
			}
			if most := s.most.Load(); most != c.wantAtOnce {
				t.Errorf("%+v: expected %d tasks at once, got %d", c, c.wantAtOnce, most)
			}
		})
	}
}
