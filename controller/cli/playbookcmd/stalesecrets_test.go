package playbookcmd

import (
	"maps"
	"testing"
)

func TestOnlySecretsInVariablesAreNamed(t *testing.T) {
	got := secretsByVariable(`{"variable pw db password": "1", "env TOKEN cloud": "2"}`)
	if want := map[string]string{"pw": "db password"}; !maps.Equal(got, want) {
		t.Errorf("expected %v, got %v", want, got)
	}
}
