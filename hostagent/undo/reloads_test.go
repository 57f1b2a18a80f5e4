package undo

import (
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/resource"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

func TestServiceThatLacksAnAddressAfterItsReloadIsRestartedAndReported(t *testing.T) {
	h := newHost(t)
	d := newDaemon(h)
	d.set("daemon", strings.Replace(string(must(os.ReadFile(d.script))), "start)", "reload) ;;\nstart)", 1))
	listener := must(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))
	address := listener.Addr().String()
	all, _ := system.ReadListeners()
	if !slices.ContainsFunc(all, func(l system.Listener) bool { return l.String() == address }) {
		t.Errorf("expected %s among %v", address, all)
	}

	h.put("conf", "listen "+address)
	h.write("conf", "two")
	h.task(resource.Named(wire.ChangeReload, d.script), func() { d.set("loaded", "two") })
	h.check(listener.Close())

	want := "conf restored, " + d.script + " restored, " + d.script + " restored, addresses of the service " + d.script + " not_reversed"
	h.wantItems(attempt("run", "undo", h), want)
	d.wantLoaded("listen " + address)
}

func TestServiceThatNeedsAnotherToRestartFirstGetsASecondTry(t *testing.T) {
	h := newHost(t)
	first, second := newDaemon(h), newDaemon(h)
	portIsFree := "start) grep -q one " + strings.TrimSuffix(second.script, "daemon") + "loaded || exit 1;"
	first.set("daemon", strings.Replace(string(must(os.ReadFile(first.script))), "start)", portIsFree, 1))
	h.write("conf", "two")
	first.restart("two")
	second.restart("two")

	h.wantItems(attempt("run", "undo", h), "conf restored, "+second.script+" restored, "+first.script+" restored")
	first.wantLoaded("one")
}

func TestLinkThatLeadsToItsOldTargetAgainHasNotChanged(t *testing.T) {
	const same, other = "current unchanged", alone + "current changed_since"
	for target, want := range map[string]string{"r1": same, "./r1/": same, "r3": other, "r2/../r1": other} {
		h := newHost(t)
		point := func(to string) {
			h.check(os.RemoveAll(h.path("current")))
			h.check(os.Symlink(to, h.path("current")))
		}
		h.put("r1/index", "")
		h.put("r2/index", "")
		point(h.path("r1"))
		h.task(resource.File(h.path("current")), func() { point(h.path("r2")) })
		point(target)
		h.undo("run", want)
	}
}

func TestReloadOfNginxNeedsANewWorker(t *testing.T) {
	worker := func(pid int, unit string) usage.Process {
		return usage.Process{PID: pid, Unit: unit, Args: []string{"nginx: worker process"}}
	}
	old := worker(10, "nginx.service")
	r := baseline.Reloaded{Workers: []int{9, 10}}
	for name, c := range map[string]struct {
		now      []usage.Process
		rejected bool
	}{
		"same worker":      {[]usage.Process{old}, true},
		"reload command":   {[]usage.Process{old, {PID: 11, Unit: old.Unit, Args: []string{"nginx", "-s", "reload"}}}, true},
		"another instance": {[]usage.Process{old, worker(11, "proxy.service")}, true},
		"new worker":       {[]usage.Process{old, worker(11, old.Unit)}, false},
		"stopped":          {nil, false},
	} {
		if got := r.Rejected(nginxWorkers(c.now, "nginx")); got != c.rejected {
			t.Errorf("%s: expected rejected = %t, got %t", name, c.rejected, got)
		}
	}
}
