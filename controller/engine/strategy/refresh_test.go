package strategy_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"volant/internal/py/value"
	"volant/wire"
)

// The module ping records its data. Data that begins with = replaces the group web.
func TestRefreshInventoryDropsHosts(t *testing.T) {
	const (
		refresh = "  - meta: refresh_inventory\n"
		notify  = "  - {debug: {}, changed_when: true, notify: h}\n"
		show    = "  - ping: {data: '{{ g }}/{{ ansible_play_hosts | join }}/{{ ansible_play_batch | join }}'}\n"
		later   = "- hosts: all\n  gather_facts: false\n  tasks:\n  - ping: {data: later}\n"
	)
	keep := func(hosts string) string { return "  - ping: {data: '=" + hosts + "'}\n" + refresh }
	for name, c := range map[string]struct {
		keywords, tasks, want string
		code                  int
	}{
		"tasks, handlers and later plays": {tasks: notify + keep("bx") + show + later, want: "b:1/bx/b b:h b:later x:later"},
		"run_once follows the new order":  {tasks: keep("cb") + "  - {ping: {data: once}, run_once: true}\n", want: "c:once"},
		"later batches":                   {keywords: "serial: 1", tasks: keep("ac") + show, want: "a:1/ac/a c:1/ac/c"},
		"no host is left":                 {tasks: notify + keep("") + show},
		"add_host keeps a host":           {tasks: "  - add_host: {name: a, groups: web}\n" + keep("b") + show, want: "a:1/ba/ba b:1/ba/ba"},
		"a host that returns continues":   {tasks: keep("bc") + "  - ping: {data: x}\n" + keep("abc"), want: "a:x b:x c:x"},
		"a failure still counts":          {tasks: "  - {fail: {}, when: inventory_hostname == 'a'}\n" + keep("b") + show, want: "b:1/b/b", code: 2},
		"free finishes a started task":    {keywords: "strategy: free", tasks: notify + "  - ping: {data: 'slow{{ g }}'}\n" + keep("a") + show, want: "a:1/a/a a:h a:slow1 b:slow1 c:slow1"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				inventory := func(hosts string) string {
					return "[web]\n" + strings.Join(strings.Split(hosts, ""), "\n") + "\n[web:vars]\ng=1\n"
				}
				var mu sync.Mutex
				var got []string
				s := &scripted{answer: func(ctx context.Context, host string, task *wire.Task) (*value.Dict, error) {
					data, _ := task.Args.Str("data")
					if strings.HasPrefix(data, "slow") {
						time.Sleep(time.Second) // on the fake clock, so that all hosts have started the task
						if host != "a" {
							time.Sleep(time.Minute) // so that the refresh comes first
						}
					}
					mu.Lock()
					defer mu.Unlock()
					if hosts, ok := strings.CutPrefix(data, "="); ok {
						return value.NewDict(0), os.WriteFile(filepath.Join(dir, "hosts"), []byte(inventory(hosts)), 0o600)
					}
					if ctx.Err() == nil {
						got = append(got, host+":"+data)
					}
					return value.NewDict(0), nil
				}}
				site := "- hosts: web\n  gather_facts: false\n  " + c.keywords + "\n  handlers: [{name: h, ping: {data: h}}]\n  tasks:\n" + c.tasks
				code, out, err := runIn(t.Context(), t, dir, inventory("abc"), site, s)
				slices.Sort(got)
				if ran := strings.Join(got, " "); err != nil || code != c.code || ran != c.want {
					t.Errorf("got %q and code %d (%v), want %q and code %d\n%s", ran, code, err, c.want, c.code, out)
				}
			})
		})
	}
}

func TestMetaHandlerRunsOnceForAllHosts(t *testing.T) {
	for _, action := range []string{"refresh_inventory", "clear_facts", "clear_host_errors", "end_play, when: inventory_hostname == 'b'"} {
		t.Run(action, func(t *testing.T) {
			site := "- hosts: all\n  gather_facts: false\n  handlers: [{name: h, meta: " + action + "}]\n" +
				"  tasks: [{debug: {}, changed_when: true, notify: h}]\n"
			code, out, err := runIn(t.Context(), t, t.TempDir(), "a\nb\nc\n", site, &scripted{})
			if n := strings.Count(out, "RUNNING HANDLER [h]"); err != nil || code != 0 || n != 1 {
				t.Errorf("the handler ran %d times, with code %d (%v), want once and code 0\n%s", n, code, err, out)
			}
		})
	}
}
