package undo

import (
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
