package home

import "testing"

func TestLimitsOfUnitAndLogin(t *testing.T) {
	old := []Limit{{"NOFILE", "1024", "4096"}, {"NPROC", "31000", "31000"}, {"CORE", "0", "infinity"}}
	login := []Limit{{"NOFILE", "3333", "5555"}, {"NPROC", "31002", "31002"}, {"CORE", "infinity", "infinity"}}
	if got, want := differentLimits(old, login), "nofile is 1024 instead of 3333, core is 0 instead of infinity"; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
	u := &unit{home: Home(t.TempDir()), kind: unitUser}
	if got, want := withLimits(u.text(Login{Limits: old}), login), u.text(Login{Limits: login}); got != want {
		t.Errorf("expected:\n%s\ngot:\n%s", want, got)
	}
}
