package relay

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/project/config"
	"volant/controller/project/inventory"
	"volant/controller/server/model"
	"volant/internal/py/value"
	"volant/internal/testkit/storetest"
)

func (s site) setVariables(host string, texts ...string) error {
	return s.Configure(s.Context(), []string{host}, func(h *model.EnrolledHost) (err error) {
		h.Variables, err = ParseVariables(texts...)
		return err
	})
}

func TestVariablesReachTheInventoryAsData(t *testing.T) {
	s := newSite(t)
	s.wantName(1, s.link(model.Enrollment{}), "web", "web")
	s.must(s.setVariables("web", "zone={{ 7*7 }}", `{"id": 9007199254740993, "disks": [{"path": "{{ 7*7 }}"}]}`))
	list, err := s.List(t.Context())
	s.must(err)
	text, err := Inventory(list, "socket")
	s.must(err)
	dir := t.TempDir()
	path := filepath.Join(dir, "enrolled.yml")
	s.must(os.WriteFile(path, text, 0o600))
	c, err := config.Load(config.Source{Getenv: func(string) (string, bool) { return "", false }, Dir: dir})
	s.must(err)
	inv, err := inventory.Load(t.Context(), []string{path}, inventory.Options{Config: c, Dir: dir})
	s.must(err)

	variables := inv.Hosts()[0].Vars
	nested := variables.Lookup("disks").(*value.List).Items[0].(*value.Dict).Lookup("path")
	if zone := variables.Lookup("zone"); zone != "{{ 7*7 }}" || nested != "{{ 7*7 }}" { // a template has another type
		t.Errorf("expected plain strings, got %#v and %#v", zone, nested)
	}
	if id := value.Str(variables.Lookup("id")); id != "9007199254740993" {
		t.Errorf("expected the number as it was given, got %s", id)
	}
	if detail := storetest.Value[string](t, s.DB, "SELECT detail FROM audit WHERE action = 'host configured'"); detail != "variables set: disks, id, zone" {
		t.Errorf("expected only names in the audit log, got %q", detail)
	}
}

func TestInvalidVariablesAreRefused(t *testing.T) {
	s := newSite(t)
	s.wantName(1, s.link(model.Enrollment{}), "web", "web")
	for _, text := range []string{
		"ansible_host=a", "ANSIBLE_host=a", "volant_agent_key=a", "groups=a", "inventory_hostname=a", "a-b=a", "1a=a", "=a", "zone", "a=\x00",
		"a=" + strings.Repeat("x", maxVariablesSize), `{"a": 1`, `{"a": 1} x`, `{"a": {"__ansible_vault": "x"}}`, `{"a": [{"{{ x }}": 1}]}`,
		`{"a": [[[[[[[[[1]]]]]]]]]}`, "db_password=a", "API_TOKEN=a",
	} {
		if s.setVariables("web", text) == nil {
			t.Errorf("expected %.40q to be refused for a host", text)
		}
	}
	if _, err := s.tryLink(t.Context(), &model.Enrollment{Variables: model.HostVariables{"ansible_host": "a"}}); err == nil {
		t.Error("expected ansible_host to be refused for a link")
	}
	if _, err := s.tryLink(t.Context(), &model.Enrollment{Variables: model.HostVariables{"db_password": "a"}}); err == nil {
		t.Error("expected db_password to be refused for a link")
	}
	err := s.Configure(t.Context(), []string{"web", "zulu"}, func(h *model.EnrolledHost) error {
		h.Groups = []string{"g"}
		return nil
	})
	if h := s.host("web"); err == nil || len(h.Groups)+len(h.Variables) > 0 {
		t.Errorf("expected no change with an unknown host, got %+v, %v", h, err)
	}
}

func TestVariablesOutlastExpiryAndReplacement(t *testing.T) {
	s := newSite(t)
	token := s.link(model.Enrollment{Ephemeral: time.Minute, Variables: model.HostVariables{"zone": "a"}})
	s.wantName(1, token, "a", "a")
	s.wantName(2, token, "b", "b")
	s.must(s.setVariables("a", "zone=b"))
	s.must(s.setVariables("b"))
	run(2, s.server())
	s.wantHosts("after a minute", "")
	s.wantName(2, token, "b", "b")
	s.wantName(3, s.link(model.Enrollment{Hosts: 1, Replaces: "a"}), "x", "a")
	if got := fmt.Sprint(s.host("a").Variables, s.host("b").Variables); got != "map[zone:b] map[]" {
		t.Errorf("expected the variables that were set, not those of the link, got %s", got)
	}
}
