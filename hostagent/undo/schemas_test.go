package undo

import (
	"os"
	"testing"
	"time"

	"volant/hostagent/undo/usage"
)

func TestNewerTablesCountOnlyForARelease(t *testing.T) {
	for _, c := range []struct {
		changed string
		release bool
		want    int
	}{{"shop", true, 1}, {"shop", false, 0}, {"shop/orders.ibd", true, 0}, {"mysql", true, 0}} {
		h := newHost(t)
		if c.release {
			h = hostWithRelease(t)
		}
		h.write("motd", "new")
		for _, file := range []string{"ibdata1", "mysql/user.frm", "shop/orders.ibd"} {
			h.put("data/"+file, "x")
		}
		h.check(os.Chtimes(h.path("data/shop"), time.Time{}, time.Now().Add(-time.Hour)))
		h.check(os.Chtimes(h.path("data/"+c.changed), time.Time{}, time.Now().Add(time.Hour)))

		p := h.plan()
		p.services = func() []*usage.Service {
			return []*usage.Service{{Processes: []usage.Process{{Dir: h.path("data")}}}}
		}
		if got := changedSchemas(p); len(got) != c.want {
			t.Errorf("%+v: got %d databases", c, len(got))
		}
	}
}
