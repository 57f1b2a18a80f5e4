package watch

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"volant/internal/py/value"
)

func task(module string, args ...any) *Item {
	if !strings.Contains(module, ".") {
		module = "ansible.builtin." + module
	}
	return &Item{Module: module, Task: "Name", Args: value.DictOf(args...), Result: value.NewDict(0), User: "root"}
}

func (it *Item) with(change func(*Item)) *Item {
	change(it)
	return it
}

func (it *Item) gives(result ...any) *Item {
	it.Result = value.DictOf(result...)
	return it
}

func setOf(items ...*Item) string {
	t := New()
	for _, it := range items {
		t.Note("h", it)
	}
	var out []string
	for _, m := range t.managed(t.host("h"), func(s string) bool { return strings.Contains(s, "s3cret") }) {
		text := string(m.Resource.Kind) + " " + m.Resource.Name
		for i, on := range []bool{m.Tree, m.Shallow, m.Private, m.Skip != ""} {
			if on {
				text += []string{" tree", " shallow", " private", " skip"}[i]
			}
		}
		out = append(out, text)
	}
	return strings.Join(out, ", ")
}

func TestResourcesOfTasks(t *testing.T) {
	for _, c := range []struct {
		item *Item
		want string
	}{
		{task("copy", "dest", "/etc").with(func(it *Item) { it.Files = []string{"/etc/a", "/etc//b"} }), "file /etc/a, file /etc/b"},
		{task("template", "dest", "/etc/a", "force", "no"), "file /etc/a shallow"},
		{task("copy", "src", "/a/", "dest", "/srv/b", "remote_src", true), "file /srv/b tree"},
		{task("file", "name", "/srv/a/", "recurse", "yes"), "file /srv/a tree shallow"},
		{task("file", "path", "~/a", "state", "touch").gives("dest", "/root/a"), "file /root/a shallow"},
		{task("lineinfile", "destfile", "~/a").gives("diff", value.ListOf(value.DictOf("before_header", "/root/a (content)"))), "file /root/a"},
		{task("replace", "path", "~/a"), "file ~root/a"},
		{task("replace", "path", "a"), "file a skip"},
		{task("get_url", "dest", "/opt").gives("dest", "/opt/a.tgz"), "file /opt/a.tgz"},
		{task("unarchive", "dest", "/opt/app"), "file /opt/app tree"},
		{task("unarchive", "dest", "/opt/"), "task unarchive: Name skip"},
		{task("unarchive", "dest", "/opt", "creates", "/opt/a"), "file /opt/a shallow"},
		{task("community.crypto.openssl_privatekey", "path", "/etc/key"), "file /etc/key"},
		{task("acme.db.user", "name", "a"), "task acme.db.user: Name skip"},
		{task("git", "dest", "/srv/app"), "task git: Name skip"},
		{task("shell", "_raw_params", "make"), "task shell: Name skip"},
		{task("command", "chdir", "/src", "creates", "a", "removes", "/b*"), "file /src/a shallow, file /b* shallow skip"},
		{task("cron", "cron_file", "a"), "file /etc/cron.d/a"},
		{task("cron").with(func(it *Item) { it.Facts = value.DictOf("os_family", "RedHat") }), "file /var/spool/cron/root"},
		{task("cron"), "file /var/spool/cron/crontabs/root, file /var/spool/cron/root, file /var/spool/cron/tabs/root"},
		{task("zypper", "name", "+a,-b"), "package a, package b"},
		{task("zypper", "name", "a", "type", "pattern"), "task zypper: Name skip"},
		{task("ansible.posix.authorized_key").gives("keyfile", "/root/.ssh/authorized_keys"), "file /root/.ssh/authorized_keys"},
		{task("ansible.posix.sysctl", "name", "a.b"), "file /etc/sysctl.conf, sysctl a.b skip"},
		{task("ansible.posix.mount", "path", "/a", "state", "mounted"), "file /etc/fstab, mount /a skip"},
		{task("yum_repository", "name", "epel"), "file /etc/yum.repos.d/epel.repo"},
		{task("service", "name", "php8.2-fpm", "state", "started"), "unit php8.2-fpm.service"},
		{task("systemd", "unit", "a.timer", "enabled", false, "state", "restarted"), "unit a.timer shallow"},
		{task("systemd", "name", "a", "state", "started", "scope", "user"), "unit a.service skip"},
		{task("service", "name", "a", "state", "restarted"), ""},
		{task("systemd", "daemon_reload", true), ""},
		{task("user", "user", "a"), "user a"},
		{task("apt", "pkg", value.ListOf("a=1.*", "b>=2, libc-4.0", "d*")), "package a, package b, package libc-4.0, package d* skip"},
		{task("dnf", "name", "a-1.2-3.el9,java-1.8.0-openjdk,gcc-13,b >= 1,@c"), "package a, package java-1.8.0-openjdk, package gcc-13, package b, task dnf: Name skip"},
		{task("apt", "update_cache", true, "upgrade", false), ""},
		{task("apt", "upgrade", "dist"), "task apt: Name skip"},
		{task("fetch", "dest", "/a"), ""},
		{task("copy", "dest", "/a").with(func(it *Item) { it.Elsewhere = "delegated" }), "task copy: Name skip"},
		{task("copy", "dest", "/a").with(func(it *Item) { it.NoLog = true }), "file /a private"},
		{task("copy", "dest", "/s3cret"), "file /s3cret private"},
		{task("copy", "dest", "s3cret"), "file (hidden) private skip"},
	} {
		if got := setOf(c.item); got != c.want {
			t.Errorf("%s %s manages %q, want %q", c.item.Module, value.Repr(c.item.Args), got, c.want)
		}
	}
}

func TestSetMergesTasksAndOmitsTemporaryFiles(t *testing.T) {
	absent := func(name string) *Item { return task("file", "path", name, "state", "absent") }
	got := setOf(
		task("tempfile").gives("path", "/tmp/x"), task("copy", "dest", "/tmp/x/a"), absent("/tmp/x/b"),
		task("file", "path", "/build"), task("get_url", "dest", "/build/a"), absent("/build"),
		absent("/old"), absent("/old"),
		absent("/new"), task("copy", "dest", "/new/a"), task("file", "path", "/new/a"),
	)
	if diff := cmp.Diff("file /old shallow, file /new shallow, file /new/a", got); diff != "" {
		t.Errorf("unexpected set (-want +got):\n%s", diff)
	}
}

func TestAgeEndsAtTheRunsLastChangeExceptForContent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tracker := New()
		for _, it := range []*Item{
			task("copy", "dest", "/a"), task("file", "path", "/d"), task("user", "name", "app"),
			task("copy", "dest", "/b").with(func(it *Item) { it.Acted = true }), task("copy", "dest", "/c"),
		} {
			tracker.Note("h", it)
			time.Sleep(time.Second) // fake time between tasks
		}
		var got []time.Duration
		for _, m := range tracker.managed(tracker.host("h"), func(string) bool { return false }) {
			got = append(got, m.Age)
		}
		if diff := cmp.Diff([]time.Duration{5 * time.Second, 2 * time.Second, 2 * time.Second, 2 * time.Second, time.Second}, got); diff != "" {
			t.Errorf("unexpected ages (-want +got):\n%s", diff)
		}
	})
}

func TestAgeOfAnAnswerThatWasReadAheadCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tracker := New()
		time.Sleep(time.Minute) // fake time
		tracker.Note("h", task("copy", "dest", "/a").with(func(it *Item) { it.Age = 4 * time.Second }))
		if got := tracker.managed(tracker.host("h"), func(string) bool { return false })[0].Age; got != 4*time.Second+transit {
			t.Errorf("want an edit of the last 4 s to count as later than the task, got %s", got)
		}
	})
}

func TestAllowanceForTransitEndsAtTheRunsOwnChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tracker := New()
		time.Sleep(time.Minute) // fake time
		tracker.Note("h", task("copy", "dest", "/a").with(func(it *Item) { it.Acted = true }))
		time.Sleep(20 * time.Millisecond) // fake time
		tracker.Note("h", task("copy", "dest", "/a").with(func(it *Item) { it.Age = 10 * time.Millisecond }))
		if got := tracker.managed(tracker.host("h"), func(string) bool { return false })[0].Age; got != 20*time.Millisecond {
			t.Errorf("want only edits since the run's own change to count, got %s", got)
		}
	})
}

func TestHostsShareResources(t *testing.T) {
	tracker := New()
	for i := range 500 {
		it := task("copy", "dest", fmt.Sprint("/etc/file", i))
		for _, name := range []string{"a", "b", "c"} {
			tracker.Note(name, it)
		}
	}
	if n, size := len(tracker.resources), cap(tracker.hosts["c"].log); n != 500 || size > 2048 {
		t.Errorf("%d resources and %d bytes per host, want 500 and at most 2048", n, size)
	}
}
