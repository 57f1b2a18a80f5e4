package task

import (
	"testing"

	"volant/internal/py/value"
)

func TestOnlyRestarts(t *testing.T) {
	unit := func(active, file string) *value.Dict {
		return value.DictOf("enabled", true, "status", value.DictOf("ActiveState", active, "UnitFileState", file))
	}
	for _, c := range []struct {
		name, action string
		args, result *value.Dict
		want         bool
	}{
		{"a reload", "ansible.builtin.service", value.DictOf("state", "reloaded"), unit("active", "enabled"), true},
		{"a restart without systemd", "ansible.builtin.sysvinit", value.DictOf("state", "restarted"), value.DictOf(), true},
		{"an enabled unit", "ansible.builtin.systemd", value.DictOf("state", "restarted", "enabled", true), unit("active", "enabled"), true},
		{"a disabled unit", "ansible.builtin.systemd", value.DictOf("state", "restarted", "enabled", true), unit("active", "disabled"), false},
		{"a stopped unit", "ansible.builtin.service", value.DictOf("state", "reloaded"), unit("inactive", "enabled"), false},
		{"a start", "ansible.builtin.service", value.DictOf("state", "started"), value.DictOf(), false},
		{"another module", "community.general.ufw", value.DictOf("state", "reloaded"), value.DictOf(), false},
	} {
		if got := onlyRestarts(c.action, c.args, c.result); got != c.want {
			t.Errorf("%s: expected %t, got %t", c.name, c.want, got)
		}
	}
}
