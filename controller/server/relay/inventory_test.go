package relay

import (
	"crypto/ed25519"
	"encoding/json"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/internal/testkit/storetest"
	"volant/wire/outbound"
)

// TestHostTextIsNotTemplate: text that a host reports is not a template in the inventory.
func TestHostTextIsNotTemplate(t *testing.T) {
	db, err := storetest.OpenFile(t, filepath.Join(t.TempDir(), "volant.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := db.Close(); err != nil {
			t.Error(err)
		}
	}()
	h := NewHosts(db, slog.New(slog.DiscardHandler))
	token, err := h.Enroll(t.Context(), &model.Enrollment{Hosts: 1, Expires: time.Now().Add(time.Hour)})
	if err != nil {
		t.Fatal(err)
	}
	key := make(ed25519.PublicKey, ed25519.PublicKeySize)
	const text = "Odd {{ 7*7 }} {% if x %} {# y #} {{{ OS"
	if w, err := h.admit(t.Context(), key, "192.0.2.1:1", outbound.Hello{Token: token, Name: text, User: text, System: text, Release: text}); err != nil || w.Refused != "" {
		t.Fatalf("%+v, %v", w, err)
	}
	enrolled, err := h.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	inventory, err := Inventory(enrolled, "socket")
	if err != nil {
		t.Fatal(err)
	}
	var got struct {
		All struct{ Hosts map[string]map[string]string }
	}
	if err := json.Unmarshal(inventory, &got); err != nil || len(got.All.Hosts) != 1 {
		t.Fatalf("%s: %v", inventory, err)
	}
	for host, vars := range got.All.Hosts {
		for name, v := range vars {
			if strings.ContainsAny(host+v, "{}") {
				t.Errorf("%s of %s is a template: %s", name, host, v)
			}
		}
		if !strings.HasPrefix(vars["volant_system"], "Odd ") {
			t.Errorf("the system is %q", vars["volant_system"])
		}
	}
}
