package undo

import (
	"os"
	"testing"

	"volant/hostagent/undo/decide"
	"volant/wire"
)

func TestServiceOfARemovedPackageIsNotEnabledAgain(t *testing.T) {
	const unit, link = "systemd/system/app.service", "systemd/system/alias.service"
	for packaged, stays := range map[string]bool{unit: true, "program": true, "other": false} {
		h := newHost(t)
		h.put("program", "x")
		h.put("other", "x")
		h.put(unit, "ExecStart="+h.path("program")+" --serve")
		h.check(os.Symlink(h.path(unit), h.path(link)))
		h.remove(link)
		if packaged != unit {
			h.remove(unit)
		}
		h.check(os.Remove(h.path(packaged)))

		p := h.plan()
		p.host.Items = append(p.host.Items, decide.Item{Key: decide.Key{Kind: wire.ChangePackage, Name: "app"}, Absent: true})
		addUninstalledServices(p)
		for _, it := range p.host.Items {
			if want := stays && it.Name == h.path(link); (it.Obstacle != nil) != want {
				t.Errorf("without %s: expected stays = %t for %s, got %+v", packaged, want, it.Name, it.Obstacle)
			}
		}
	}
}
