package evidence

import (
	"testing"

	"volant/internal/py/value"
)

func TestOnlyArgumentsThatWriteRestrainAModule(t *testing.T) {
	for _, c := range []struct {
		module string
		args   []any
		want   Restraint
	}{
		{"user", []any{"generate_ssh_key", true, "force", "yes"}, Skip},
		{"user", []any{"generate_ssh_key", true, "force", "no"}, Run},
		{"user", []any{"force", true}, Run},
		{"mount", []any{"fstab", "~/fstab"}, Skip},
		{"mount", []any{"fstab", "/srv/$HOME"}, Skip},
		{"pam_limits", []any{"backup", true}, Skip},
		{"pam_limits", nil, Run},
		{"mount", []any{"fstab", "/etc/fstab"}, Run},
		{"mount", nil, Run},
		{"apt", []any{"clean", true}, Skip},
		{"apt", []any{"policy_rc_d", int64(0)}, Skip},
		{"apt", []any{"update_cache", true}, Run},
		{"git", []any{"accept_hostkey", true}, Skip},
		{"git", []any{"accept_newhostkey", true}, Skip},
		{"git", nil, RunWithoutDiff},
		{"file", []any{"force", true}, Run},
	} {
		if got := RestraintOf(c.module, value.DictOf(c.args...)); got != c.want {
			t.Errorf("expected %q for %s with %v, got %q", c.want, c.module, c.args, got)
		}
	}
}

func TestModulesThatCreateTheirFileRequireIt(t *testing.T) {
	for _, c := range []struct {
		module string
		args   []any
		want   string
	}{
		{"mount", nil, "/etc/fstab"},
		{"mount", []any{"fstab", "/srv/fstab"}, "/srv/fstab"},
		{"mount", []any{"state", "ephemeral"}, ""},
		{"crypttab", nil, "/etc/crypttab"},
		{"kernel_blacklist", []any{"blacklist_file", "/srv/list"}, "/srv/list"},
		{"file", []any{"path", "/srv/file"}, ""},
	} {
		if got := RequiredFile(c.module, value.DictOf(c.args...)); got != c.want {
			t.Errorf("expected %q for %s with %v, got %q", c.want, c.module, c.args, got)
		}
	}
}
