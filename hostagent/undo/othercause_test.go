package undo

import (
	"testing"

	"volant/hostagent/undo/decide"
	"volant/wire"
)

func TestOnlyAccessExplainsLockout(t *testing.T) {
	for name, want := range map[string]bool{"/etc/sudoers.d/a": true, "/etc/nginx/nginx.conf": false} {
		items := make([]decide.Item, 1)
		items[0].Kind = wire.ChangeFile
		items[0].Name = name
		if got := new(Applications).haveOtherCause(items); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
		if (*Applications)(nil).haveOtherCause(items) {
			t.Errorf("%s explains the lockout, although logins may need a service", name)
		}
	}
}
