package modules

import (
	"os"
	"testing"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

func TestCheckModePredictsNoMountWithoutPython(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/fstab", []byte("a "+dir+" tmpfs defaults 0 0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const module = "ansible.posix.mount"
	for state, needsPython := range map[string]bool{"mounted": true, "absent": true, "present": false} {
		env := &native.Env{Name: module, Version: "2.19.0", Check: true, NoPython: true, NoInterpreter: true, NoLog: true}
		args := value.DictOf("path", dir, "src", "b", "fstype", "tmpfs", "state", state, "fstab", dir+"/fstab")
		if _, err := Table[module](t.Context(), env, args); native.IsHandBack(err) != needsPython {
			t.Errorf("%s: expected a hand-back = %t, got %v", state, needsPython, err)
		}
	}
}
