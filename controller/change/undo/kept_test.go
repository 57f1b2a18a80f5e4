package undo

import (
	"slices"
	"strings"
	"testing"

	"volant/wire"
)

func TestKeptNamesAreValidated(t *testing.T) {
	got, err := CleanKept([]string{"/etc/app/", "/etc//app", "nginx", "user/app.service"})
	if want := []string{"/etc/app", "nginx", "user/app.service"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("expected %q, got %q (%v)", want, got, err)
	}

	tooMany := slices.Repeat([]string{"a"}, wire.MaxKept+1)
	for _, names := range [][]string{{""}, {"./app.conf"}, {"~/.profile"}, {"a\x00b"}, {strings.Repeat("a", maxKeptName+1)}, tooMany} {
		if _, err := CleanKept(names); err == nil {
			t.Errorf("expected an error for %.40q", names)
		}
	}
}
