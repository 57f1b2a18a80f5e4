package daemon

import (
	"slices"
	"testing"

	"volant/wire"
)

func TestTaskGetsSSHConnectionOfItsLink(t *testing.T) {
	login := []string{"SSH_CONNECTION=10.0.0.9 4000 10.0.0.1 22"}
	for connection, added := range map[string]bool{
		"10.0.0.9 4001 10.0.0.2 22":   true,
		"10.0.0.9 4001 10.0.0.1 2222": true,
		"fd00::9 4001 fd00::1 22":     true,
		"10.0.0.9 4001 10.0.0.1 22":   false,
		"10.0.0.9 4001 name 22":       false,
		"":                            false,
	} {
		var want []wire.EnvVar
		if added {
			want = []wire.EnvVar{{Name: "SSH_CONNECTION", Value: connection}}
		}
		if got := withConnection(nil, login, connection); !slices.Equal(got, want) {
			t.Errorf("withConnection(%q) = %v, want %v", connection, got, want)
		}
	}
	own := []wire.EnvVar{{Name: "SSH_CONNECTION", Value: "own"}}
	if got := withConnection(own, login, "10.0.0.9 4001 10.0.0.2 22"); !slices.Equal(got, own) {
		t.Errorf("withConnection = %v, want the task's own value", got)
	}
}
