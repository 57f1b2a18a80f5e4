package services

import (
	"os"
	"testing"

	"volant/hostagent/modules/native"
	"volant/internal/py/value"
)

func TestServiceFactsAskForTheStateOfAliases(t *testing.T) {
	bin := t.TempDir() + "/systemctl"
	const script = `#!/bin/sh
for word; do
  case $word in
    sshd.service) echo ActiveState=active ;;
    *.service) echo ActiveState=inactive ;;
  esac
done
`
	if err := os.WriteFile(bin, []byte(script), 0o700); err != nil { //nolint:gosec // a program
		t.Fatal(err)
	}
	for _, status := range []string{"alias", "enabled"} { // the second is that of systemd 239, in RHEL 8
		s := &services{Call: &native.Call{Env: &native.Env{Umask: -1}}, ctx: t.Context(), all: value.NewDict(0)}
		if err := s.unitFiles(bin, "idle.service static\nsshd.service "+status+"\n", true); err != nil {
			t.Fatal(err)
		}
		for name, want := range map[string]string{"idle.service": "inactive", "sshd.service": "active"} {
			if unit, _ := s.all.Lookup(name).(*value.Dict); unit.Lookup("state") != want {
				t.Errorf("with an alias that is listed as %s: got %s, expected the state %s", status, value.Repr(unit), want)
			}
		}
	}
}
