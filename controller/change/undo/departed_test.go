package undo

import (
	"errors"
	"strings"
	"testing"
)

func TestUnreadInventoryIsNotReportedAsADeparture(t *testing.T) {
	got := absence([]string{"/srv/hosts.ini"}).Error()
	if strings.Contains(got, "has left") || !strings.Contains(got, "/srv/hosts.ini is missing") {
		t.Errorf("expected the error to name the missing source, got %q", got)
	}
	if got := absence(nil).Error(); !strings.Contains(got, "has left the inventory") {
		t.Errorf("expected the host to have left an inventory that was read, got %q", got)
	}
}

func TestRemovedBecomeUserIsRecognized(t *testing.T) {
	var l login
	l.BecomeMethod, l.BecomeUser = "sudo", "shop"
	for message, want := range map[string]bool{"sudo: unknown user shop": true, "sudo-rs: user 'shop' not found": true, "sudo: not found": false} {
		if got := l.lacksUser(errors.New(message)); got != want {
			t.Errorf("%s: expected %t, got %t", message, want, got)
		}
	}
}
