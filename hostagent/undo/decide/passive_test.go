package decide

import (
	"testing"

	"volant/wire"
)

func TestLockoutRevertKeepsANamedPackageOnlyIfItIsPassive(t *testing.T) {
	has := func(files ...string) func(*Item) { return func(it *Item) { it.Files = files } }
	needs := func(name string) func(*Item) {
		return func(it *Item) { it.Requires = []Key{{wire.ChangePackage, name}} }
	}
	h := &Host{Lockout: true, Items: []Item{
		item("/etc/web.conf edited", says("plugin daemon firewall job tuning wrapper unlisted")),
		item("package plugin new", has("/usr/lib/web/plugin.so", "/usr/bin/plugin"), needs("library")),
		item("package library new", has("/usr/lib/libplugin.so.1"), needs("plugin")),
		item("package daemon new", has("/etc/init.d/daemon")),
		item("package firewall new", has("/etc/ufw/before.rules")),
		item("package job new", has("/etc/cron.d/ban")),
		item("package tuning new", has("/usr/lib/sysctl.d/50-net.conf")),
		item("package wrapper new", has("/usr/share/doc/wrapper/copyright"), needs("firewall")),
		item("package unlisted new"),
	}}
	if got, want := kept(h), "plugin library"; got != want {
		t.Errorf("expected the revert to keep %q, got %q", want, got)
	}
}
