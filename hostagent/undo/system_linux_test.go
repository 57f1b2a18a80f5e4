package undo

import (
	"os"
	"slices"
	"strings"
	"testing"

	"volant/hostagent/modules/sandbox"
	"volant/internal/testkit/testneed"
	"volant/wire"
)

func TestMain(m *testing.M) { os.Exit(sandbox.Run(m)) }

const debs = `cd /srv
build() { # NAME VERSION DEPENDS
	rm -rf p; mkdir -p p/DEBIAN p/etc/$1
	printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: x\nDepends: %s\nDescription: x\n' $1 $2 "$3" >p/DEBIAN/control
	echo $2 >p/etc/$1/conf; echo /etc/$1/conf >p/DEBIAN/conffiles
	dpkg-deb -Znone -b p $1$2.deb
}
build lib 1 tar; build lib 2 tar; build app 1 lib; build app 2 lib; build other 1 app
dpkg -i lib1.deb
`

func TestCausesOfPackagesAndAccounts(t *testing.T) {
	testneed.SystemTier(t)
	box := sandbox.New(t)
	box.Start(t, sandbox.AptSystem+debs)
	const install, removed = "dpkg -i /srv/app1.deb", "! dpkg -s app | grep 'ok installed'"
	for name, c := range map[string]struct {
		run, later string
		cause      wire.UndoCause
		// after succeeds once the host is undone, with an override if there is a cause.
		after string
	}{
		"a new package":           {install, "", "", removed},
		"an upgraded dependency":  {"dpkg -i /srv/lib2.deb /srv/app1.deb", "", "", removed},
		"an upgrade":              {"dpkg -i /srv/lib2.deb", "", wire.CauseIrreversible, "grep 2 /etc/lib/conf"},
		"a later upgrade":         {install, "dpkg -i /srv/app2.deb", wire.CauseChangedSince, removed},
		"its edited settings":     {install, "echo mine >/etc/app/conf", wire.CauseChangedSince, "grep mine /etc/app/conf; " + removed},
		"its newer settings":      {install, "echo mine >/etc/app/site.conf", wire.CauseDependency, removed},
		"a package that needs it": {install, "dpkg -i /srv/other1.deb", wire.CauseDependency, "dpkg -s app | grep 'ok installed'"},
		"a changed account":       {"usermod -c run games", "usermod -c later games", wire.CauseChangedSince, "getent passwd games | grep :games:"},
	} {
		t.Run(name, func(t *testing.T) {
			box.Fresh(t)
			h := newHost(t)
			h.scope.Tracked = []string{"/etc"}
			h.store.searched["/etc/app"] = 1
			const path = "PATH=/usr/sbin:/usr/bin:/sbin:/bin; "
			r := h.startCommand(c.run)
			h.shell(path + c.run)
			r.End(t.Context())
			settle()
			h.shell(path + c.later)

			req := h.request("run")
			reply := h.serve(req, Options{})
			hasCause := slices.ContainsFunc(reply.Items, func(it wire.UndoItem) bool { return it.Cause == c.cause })
			if reply.LeftAlone != (c.cause != "") || !hasCause {
				t.Fatalf("expected the cause %q, got %s", c.cause, h.summary(reply))
			}
			if reply.LeftAlone {
				req.Override = true
				reply = h.serve(req, Options{})
			}
			got := h.summary(reply)
			if reply.LeftAlone || strings.Contains(got, "failed") || (c.cause == "" && strings.Contains(got, "not_reversed")) {
				t.Errorf("expected no failure, and only notes to remain without a cause, got %s", got)
			}
			h.shell(path + c.after)
		})
	}
}
