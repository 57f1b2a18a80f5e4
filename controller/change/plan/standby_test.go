package plan

import (
	"encoding/json"
	"testing"
)

func TestStoredBindingNamesTheExpectedHost(t *testing.T) {
	var bindings []*Binding
	if err := json.Unmarshal([]byte(`[{"standby_for": "web1"}]`), &bindings); err != nil {
		t.Fatal(err)
	}
	if got := standbyFor(bindings); got != "web1" {
		t.Errorf("expected a standby for web1, got %q", got)
	}
}
