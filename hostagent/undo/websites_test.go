package undo

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"volant/hostagent/baseline/sites"
	"volant/wire"
	"volant/wire/multistore"
)

// serveSite gives a host a site that works only with one content of the file conf.
func serveSite(h *host, accepted string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if conf, _ := os.ReadFile(h.path("conf")); string(conf) != accepted {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	h.Cleanup(server.Close)
	socket := netip.MustParseAddrPort(server.Listener.Addr().String())
	h.store.findSites = func([]string) []sites.Site {
		return []sites.Site{{Address: socket.Addr().String(), Port: socket.Port()}}
	}
}

func TestFailingSite(t *testing.T) {
	for name, c := range map[string]struct {
		req               wire.UndoRequest
		accepted          string
		isNew             bool
		putBack, reported bool
	}{
		"broken by the undo":  {req: wire.UndoRequest{AskSites: true}, accepted: "two", putBack: true, reported: true},
		"broken before":       {req: wire.UndoRequest{AskSites: true}, accepted: "three"},
		"application removed": {req: wire.UndoRequest{AskSites: true}, accepted: "two", isNew: true, reported: true},
		"other hosts pending": {req: wire.UndoRequest{AskSites: true, OthersPending: true}, accepted: "two", reported: true},
		"lockout":             {req: wire.UndoRequest{Lockout: true}, accepted: "two", reported: true},
		"check skipped":       {accepted: "two"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			if !c.isNew {
				h.put("conf", "one")
			}
			h.write("conf", "two")
			serveSite(h, c.accepted)

			req := c.req
			req.Op = wire.UndoRestore
			req.Run = h.scope.Run
			req.Keys = h.unwrap(h.serve(wire.UndoRequest{Op: wire.UndoList, Run: req.Run}, Options{}).Keys)
			req.Planned = true
			req.Finish = true
			req.Stores = 1
			for _, id := range []string{"first", "repeated"} {
				scope := h.scope
				scope.Run = id
				reply := h.serve(req, Options{Scope: &scope})
				reported := slices.ContainsFunc(reply.Items, func(it wire.UndoItem) bool { return strings.Contains(it.Reason, "HTTP 500") })
				conf, _ := os.ReadFile(h.path("conf"))
				if reported != c.reported || reply.Aborted != c.putBack || (string(conf) == "two") != c.putBack {
					t.Errorf("the %s undo left %q: %+v", id, conf, reply.Items)
				}
			}
		})
	}
}

func TestSurveyReportsOnlySitesThatWorked(t *testing.T) {
	h := newHost(t)
	h.write("conf", "two")
	serveSite(h, "two")
	keys := h.unwrap(h.serve(wire.UndoRequest{Op: wire.UndoList, Run: h.scope.Run}, Options{}).Keys)
	survey := func(want int, worked ...wire.Change) []wire.UndoItem {
		t.Helper()
		items := h.serve(wire.UndoRequest{Op: wire.UndoSites, Run: h.scope.Run, Keys: keys, Previewed: worked}, Options{Check: true}).Items
		if len(items) != want {
			t.Fatalf("expected %d items, got %+v", want, items)
		}
		return items
	}

	site := survey(1)[0].Change
	survey(0, site)

	h.put("conf", "three")
	survey(0)
	survey(0, siteChange(sites.Site{Name: "other"}))
	if it := survey(1, site)[0]; it.Status != wire.UndoNotReversed || !strings.Contains(it.Reason, "HTTP 500") {
		t.Errorf("expected a failing site, got %+v", it)
	}
}

func TestOnlyAProvisionalUndoIsPutBackAfterItsEnd(t *testing.T) {
	for _, c := range []struct {
		provisional bool
		by, want    string
	}{{true, "undo", "two"}, {true, "another", "one"}, {false, "undo", "one"}} {
		h := newHost(t)
		h.put("conf", "one")
		h.write("conf", "two")
		listed := h.serve(wire.UndoRequest{Op: wire.UndoList, Run: h.scope.Run}, Options{})
		scope := h.scope
		send := func(ctx context.Context, req wire.UndoRequest) (*wire.UndoReply, error) {
			req.Run = h.scope.Run
			req.Host = h.scope.Host
			req.Keys = h.unwrap(listed.Keys)
			req.Provisional = c.provisional
			reply, _, err := h.store.Serve(ctx, &req, Options{Scope: &scope})
			return reply, err
		}
		stores := []multistore.Store{{Times: listed.Times, Send: send}}

		scope.Run = "undo"
		if err := multistore.Undo(t.Context(), stores); err != nil {
			t.Fatal(err)
		}
		scope.Run = c.by
		err := multistore.PutBack(t.Context(), stores)
		if conf, _ := os.ReadFile(h.path("conf")); string(conf) != c.want || (err == nil) != (c.want == "two") {
			t.Errorf("%+v: got %q and the error %v", c, conf, err)
		}
	}
}
