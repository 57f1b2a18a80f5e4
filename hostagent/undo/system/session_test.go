package system

import "testing"

func TestOnlyPackagedUserUnitsBelongToTheSession(t *testing.T) {
	list := parseServices("Id=gpg-agent.socket\nFragmentPath=/usr/lib/systemd/user/gpg-agent.socket\n\n"+
		"Id=shop.service\nFragmentPath=/home/shop/.config/systemd/user/shop.service\n", "user")
	markSessionUnits(list)
	if !list[0].Temporary || list[1].Temporary {
		t.Errorf("expected only gpg-agent.socket to be temporary, got %+v", list)
	}
}
