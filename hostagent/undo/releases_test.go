package undo

import (
	"os"
	"testing"
)

func TestReleaseStaysIfItsPredecessorUsesARemovedName(t *testing.T) {
	h := newHost(t)
	h.put("v1/app.py", "select item, price")
	h.put("v2/app.py", "select sku, price")
	h.check(os.Symlink("v1", h.path("current")))
	h.link("current", "v2")
	for name, want := range map[string]string{"item": "current conflict", "price": "current restored", "sku": "current restored"} {
		req := h.request("run")
		req.Removed = []string{name}
		h.wantItems(h.serve(req, Options{Check: true}), want)
	}
}
