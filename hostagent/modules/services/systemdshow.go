package services

import (
	"encoding/binary"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"volant/hostagent/dbus"
	"volant/hostagent/hostenv"
	"volant/hostagent/modules/native"
)

// `systemctl show` costs as much as twenty other tasks, and formats some 250 properties in
// ways that change between releases. So its output is cached together with the raw
// properties. It is valid while these are unchanged, apart from counters, which are
// replaced in it.

// counters are the properties that change while a unit runs undisturbed, and
// that systemctl prints as plain numbers.
var counters = map[string]bool{
	"MemoryCurrent": true, "MemoryPeak": true, "MemorySwapCurrent": true, "MemorySwapPeak": true, "MemoryZSwapCurrent": true,
	"MemoryAvailable": true, "CPUUsageNSec": true, "TasksCurrent": true, "NFileDescriptorStore": true,
	"IPIngressBytes": true, "IPIngressPackets": true, "IPEgressBytes": true, "IPEgressPackets": true,
	"IOReadBytes": true, "IOReadOperations": true, "IOWriteBytes": true, "IOWriteOperations": true,
}

// shownKey is what an output depends on besides the unit's properties.
type shownKey struct{ unit, systemctl, environ, zone string }

// shownUnit is an output and what it was made of.
type shownUnit struct {
	properties dbus.Properties
	lines      []string
}

// maxShown bounds the cached outputs, of some 50 KB each.
const maxShown = 64

// shownUnits are the cached outputs. They last as long as the process.
var shownUnits struct {
	mu   sync.Mutex // guards kept
	kept map[shownKey]*shownUnit
}

// show is `systemctl show` of the unit.
func (u *unit) show() (*native.Ran, error) {
	key, ok := u.shownKey()
	if !ok {
		return u.ctl("show", u.name)
	}
	before, err := dbus.Unit(key.unit)
	if err != nil {
		return u.ctl("show", u.name)
	}
	shownUnits.mu.Lock()
	kept := shownUnits.kept[key]
	shownUnits.mu.Unlock()
	if kept == nil {
		if kept = loadShown(u.Answers(), key, before); kept != nil {
			keepShown(key, kept)
		}
	}
	if kept != nil {
		if out, ok := kept.again(before); ok {
			return &native.Ran{Stdout: []byte(out)}, nil
		}
	}
	r, err := u.ctl("show", u.name)
	if err != nil || r.RC != 0 || len(r.Stderr) > 0 {
		return r, err
	}
	after, err := dbus.Unit(key.unit)
	fresh := &shownUnit{properties: after, lines: strings.Split(string(r.Stdout), "\n")}
	if err != nil || !sameUnit(before, after) || !slices.Contains(fresh.lines, "Id="+PlainText(after["Id"])) {
		return r, nil
	}
	key.answer(u.Answers(), after).Save(string(r.Stdout))
	keepShown(key, fresh)
	return r, nil
}

func keepShown(key shownKey, s *shownUnit) {
	shownUnits.mu.Lock()
	defer shownUnits.mu.Unlock()
	if shownUnits.kept == nil || len(shownUnits.kept) >= maxShown {
		shownUnits.kept = map[shownKey]*shownUnit{}
	}
	shownUnits.kept[key] = s
}

// shownKey is the key of the unit's output in the cache; false where it must not be cached.
func (u *unit) shownKey() (shownKey, bool) {
	if len(u.systemctl) != 1 || !plainSystemctl(u.Env, u.systemctl[0]) {
		return shownKey{}, false
	}
	k := shownKey{unit: u.name}
	for _, c := range u.name {
		if !(c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.ContainsRune("_.@-:", c)) {
			return k, false
		}
	}
	if !UnitSuffixes[filepath.Ext(u.name)] {
		k.unit += ".service"
	}
	k.systemctl, k.zone = native.Identities(u.systemctl), native.Identities([]string{"/etc/localtime"})
	// SUDO_COMMAND has a random mark in each worker.
	k.environ = strings.Join(slices.DeleteFunc(slices.Clone(u.Environ), func(kv string) bool { return strings.HasPrefix(kv, "SUDO_COMMAND=") }), "\x00")
	return k, true
}

// plainSystemctl reports whether systemctl is known to ask the systemd that the agent asks, and to
// print its answer unchanged.
func plainSystemctl(e *native.Env, bin string) bool {
	for _, kv := range e.Environ {
		switch name, _, _ := strings.Cut(kv, "="); name {
		case "SYSTEMD_EXEC_PID", "SYSTEMD_PAGER", "SYSTEMD_LESS", "SYSTEMD_EDITOR":
		default:
			if strings.HasPrefix(name, "SYSTEMD_") || strings.HasPrefix(name, "SYSTEMCTL_") || name == "DBUS_SYSTEM_BUS_ADDRESS" || name == "LD_PRELOAD" {
				return false
			}
		}
	}
	return !e.NoFastPaths && hostenv.SystemBinary(bin) && !InChroot()
}

// UnitSuffixes are the endings that make a word a unit's full name.
var UnitSuffixes = map[string]bool{
	".service": true, ".socket": true, ".target": true, ".device": true, ".mount": true, ".automount": true,
	".swap": true, ".timer": true, ".path": true, ".slice": true, ".scope": true,
}

// sameUnit reports whether two looks at a unit differ in nothing but counters.
func sameUnit(a, b dbus.Properties) bool {
	if len(a) != len(b) {
		return false
	}
	for name, v := range a {
		w, ok := b[name]
		if !ok || v != w && !counters[name] {
			return false
		}
	}
	return true
}

// again is the output for the properties the unit has now, false when it has
// to be asked for.
func (s *shownUnit) again(now dbus.Properties) (string, bool) {
	if !sameUnit(s.properties, now) {
		return "", false
	}
	var b strings.Builder
	for i, line := range s.lines {
		if i > 0 {
			b.WriteByte('\n')
		}
		name, text, ok := strings.Cut(line, "=")
		if !ok || !counters[name] || s.properties[name] == now[name] {
			b.WriteString(line)
			continue
		}
		n, ok := Counted(now[name])
		if !ok || strings.Trim(text, "0123456789") != "" {
			return "", false // one of both is no number but a word such as [not set]
		}
		fmt.Fprintf(&b, "%s=%d", name, n)
	}
	return b.String(), true
}

// Counted is the value of an unsigned property, false for the one that stands
// for none.
func Counted(v string) (uint64, bool) {
	switch kind, raw, _ := strings.Cut(v, ":"); {
	case kind == "t" && len(raw) == 8:
		n := binary.LittleEndian.Uint64([]byte(raw))
		return n, n != 1<<64-1
	case kind == "u" && len(raw) == 4:
		n := binary.LittleEndian.Uint32([]byte(raw))
		return uint64(n), n != 1<<32-1
	}
	return 0, false
}

// PlainText is the value of a property that is a string.
func PlainText(v string) string {
	if len(v) < 6 || v[:2] != "s:" {
		return ""
	}
	return v[6:]
}
