package undo

import (
	"bytes"
	"context"
	"os"
	"strings"
	"testing"

	"volant/hostagent/undo/resource"
	"volant/internal/py/value"
	"volant/wire"
)

// service makes an init script that starts only if the file conf says "good", and logs what it does.
func (h *host) service(running bool) (name string, do func(kind wire.ChangeKind, up bool)) {
	dir := h.TempDir()
	name = dir + "/service"
	h.check(os.WriteFile(name, []byte(`#!/bin/sh
cd "${0%/*}"
case $1 in status) test -f up; exit;; esac
echo "$1 $(cat `+h.path("conf")+`)" >>log
case $1 in start) grep -q good `+h.path("conf")+` && touch up;; stop) rm up;; esac
`), 0o700))
	set := func(up bool) {
		_ = os.Remove(dir + "/up")
		if up {
			h.check(os.WriteFile(dir+"/up", nil, 0o600))
		}
	}
	set(running)
	h.put("conf", "good")
	return name, func(kind wire.ChangeKind, up bool) { h.task(resource.Named(kind, name), func() { set(up) }) }
}

func TestServicesStartWithRestoredFiles(t *testing.T) {
	type step struct {
		kind wire.ChangeKind // empty for a change of the configuration
		up   bool
	}
	restart, start, stop := step{wire.ChangeRestart, true}, step{wire.ChangeUnit, true}, step{wire.ChangeUnit, false}
	for name, c := range map[string]struct {
		running bool
		steps   []step
		want    string
	}{
		"restarted twice":         {true, []step{{}, restart, restart}, "stop good,start good,"},
		"stopped after an edit":   {true, []step{{}, stop}, "start good,"},
		"stopped during an edit":  {true, []step{stop, {}, start}, "stop bad,start good,"},
		"started and restarted":   {false, []step{{}, start, restart}, "stop bad,"},
		"started only for a time": {false, []step{start, {}, stop}, ""},
	} {
		h := newHost(t)
		script, do := h.service(c.running)
		for _, s := range c.steps {
			if s.kind == "" {
				h.write("conf", "bad")
			} else {
				do(s.kind, s.up)
			}
		}
		for _, it := range h.serve(h.request("run"), Options{}).Items {
			if !succeeded(it.Status) {
				t.Errorf("%s: got %+v, want a success", name, it)
			}
		}
		log, _ := os.ReadFile(strings.TrimSuffix(script, "service") + "log")
		if got := strings.ReplaceAll(string(log), "\n", ","); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestCommandHandlersRunOnlyOnRequest(t *testing.T) {
	h := newHost(t)
	h.scope.Handler = true
	for range 2 {
		r := h.store.Record("session", &wire.Task{Module: "ansible.legacy.command", Args: wire.Dict{Dict: value.DictOf("cmd", "load --token")}, Undo: &h.scope})
		r.Describe(t.Context(), resource.Program("load"))
		r.End(t.Context())
	}
	if bytes.Contains(must(os.ReadFile(h.log("run"))), []byte("--token")) {
		t.Error("the command is readable in the log")
	}
	ran := ""
	opt := Options{Run: func(_ context.Context, task *wire.Task, _ func(resource.Change)) (*wire.Outcome, error) {
		ran += value.Str(task.Args.Lookup("cmd"))
		return &wire.Outcome{Result: wire.Dict{Dict: value.DictOf("rc", int64(0))}}, nil
	}}
	req := h.request("run")
	if got := h.summary(h.serve(req, opt)); got != "load not_reversed" || ran != "" {
		t.Errorf("got %q after running %q, want the handler only listed", got, ran)
	}
	req.Handlers = true
	if got := h.summary(h.serve(req, opt)); got != "load restored" || ran != "load --token" {
		t.Errorf("got %q after running %q, want the handler run once", got, ran)
	}

	h.scope.Handler = false
	h.put("conf", "one")
	h.write("conf", "two")
	req = h.request("run")
	req.Handlers = true
	for content, runs := range map[string]bool{"edited": false, "one": true} {
		ran = ""
		h.put("conf", content)
		got := h.summary(h.serve(req, opt))
		if (ran != "") != runs {
			t.Errorf("with the content %q, got %q after running %q", content, got, ran)
		}
	}
}
