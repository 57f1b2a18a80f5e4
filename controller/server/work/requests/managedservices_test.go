package requests

import (
	"testing"

	"volant/controller/change"
	"volant/wire"
)

func TestServiceThatTheReleaseEnablesTooIsNoLeftover(t *testing.T) {
	steps := []change.Step{{Action: "ansible.builtin.service", Changes: []wire.Change{{Kind: wire.ChangeUnit, Name: "nginx", After: "enabled"}}}}
	for repeated, want := range map[bool]int{true: 0, false: 1} {
		m := ManagedFiles{
			written:  map[taskOnHost][]fileInput{{run: "1", host: "a"}: {{digest: "enable"}}},
			repeated: map[hostInput]bool{{"a", "enable"}: repeated},
		}
		if names := Unrestored(m.Append(nil, "1", "a", steps), nil); len(names) != want {
			t.Errorf("repeated %t: expected %d leftovers, got %v", repeated, want, names)
		}
	}
}
