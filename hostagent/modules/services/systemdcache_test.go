package services

import (
	"os"
	"strings"
	"testing"

	"volant/hostagent/dbus"
)

func TestShownByEarlierProcess(t *testing.T) {
	cache, key := t.TempDir(), shownKey{unit: "a.service"}
	unit := func(state, tasks string) dbus.Properties {
		return dbus.Properties{"ActiveState": state, "TasksCurrent": "u:" + tasks}
	}
	file := key.answer(cache, unit("active", "\x01\x00\x00\x00"))
	file.Save("Environment=hunter2\nTasksCurrent=1")
	if b, err := os.ReadFile(file.Path); err != nil || strings.Contains(string(b), "hunter2") {
		t.Fatalf("%q, %v", b, err)
	}
	now := unit("active", "\x07\x00\x00\x00")
	if out, _ := loadShown(cache, key, now).again(now); out != "Environment=hunter2\nTasksCurrent=7" {
		t.Errorf("with another counter: %q", out)
	}
	for name, got := range map[string]*shownUnit{
		"another state":     loadShown(cache, key, unit("failed", "\x01\x00\x00\x00")),
		"an unset counter":  loadShown(cache, key, unit("active", "\xff\xff\xff\xff")),
		"another time zone": loadShown(cache, shownKey{unit: key.unit, zone: "x"}, now),
	} {
		if got != nil {
			t.Errorf("used with %s", name)
		}
	}
	if err := os.Truncate(file.Path, 5); err != nil || loadShown(cache, key, now) != nil {
		t.Errorf("a damaged file is used (%v)", err)
	}
}
