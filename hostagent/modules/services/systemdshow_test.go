package services

import (
	"encoding/binary"
	"maps"
	"os"
	"strings"
	"testing"

	"volant/hostagent/dbus"
	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

func count(n uint64) string { return "t:" + string(binary.LittleEndian.AppendUint64(nil, n)) }

// TestShownAgain checks when a cached output of systemctl show may be reused, and which values are updated.
func TestShownAgain(t *testing.T) {
	kept := &shownUnit{
		properties: dbus.Properties{"Id": "s:\x05\x00\x00\x00a.svc", "MemoryCurrent": count(5), "CPUUsageNSec": count(1<<64 - 1), "MainPID": "u:\x01\x00\x00\x00"},
		lines:      strings.Split("Id=a.svc\nMemoryCurrent=5\nCPUUsageNSec=[not set]\nMainPID=1\n", "\n"),
	}
	for _, c := range []struct {
		name string
		set  dbus.Properties
		want string
	}{
		{"the same", nil, "Id=a.svc\nMemoryCurrent=5\nCPUUsageNSec=[not set]\nMainPID=1\n"},
		{"a counter", dbus.Properties{"MemoryCurrent": count(123456789)}, "Id=a.svc\nMemoryCurrent=123456789\nCPUUsageNSec=[not set]\nMainPID=1\n"},
		{"another process", dbus.Properties{"MainPID": "u:\x02\x00\x00\x00"}, ""},
		{"one more property", dbus.Properties{"New": "b:\x01\x00\x00\x00"}, ""},
		{"a counter that was none", dbus.Properties{"CPUUsageNSec": count(7)}, ""},
		{"a counter that is none now", dbus.Properties{"MemoryCurrent": count(1<<64 - 1)}, ""},
		{"a counter of another type", dbus.Properties{"MemoryCurrent": "s:\x00\x00\x00\x00"}, ""},
	} {
		now := dbus.Properties{}
		maps.Copy(now, kept.properties)
		maps.Copy(now, c.set)
		got, ok := kept.again(now)
		if got != c.want || ok != (c.want != "") {
			t.Errorf("%s: %q, %v", c.name, got, ok)
		}
	}
}

func TestParseShowJoinsMultilineValues(t *testing.T) {
	got := parseShow("Id=ssh.service\nExecStart={ path=/bin/x ;\n argv }\nExecStop={ path=/bin/y }\nnoise\nEnvironment=A=1 B=2\n")
	const want = "{'Id': 'ssh.service', 'ExecStart': '{ path=/bin/x ;\\n argv }', 'ExecStop': '{ path=/bin/y }', 'Environment': 'A=1 B=2'}"
	if r := value.Repr(got); r != want {
		t.Errorf("got  %s\nwant %s", r, want)
	}
}

func TestSystemctlShortcutsNeedKnownInputs(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/systemctl", []byte("#!/bin/sh\n"), 0o755))
	for _, c := range []struct {
		env  native.Env
		bin  string
		want bool
	}{
		{native.Env{Environ: []string{"SYSTEMD_EXEC_PID=1"}}, "/bin/sh", !InChroot()},
		{native.Env{}, dir + "/systemctl", false},
		{native.Env{NoFastPaths: true}, "/bin/sh", false},
		{native.Env{Environ: []string{"DBUS_SYSTEM_BUS_ADDRESS=x"}}, "/bin/sh", false},
		{native.Env{Environ: []string{"SYSTEMCTL_SKIP_SYSV=1"}}, "/bin/sh", false},
	} {
		if got := plainSystemctl(&c.env, c.bin); got != c.want {
			t.Errorf("%s with %v: got %v, expected %v", c.bin, c.env.Environ, got, c.want)
		}
	}
}
