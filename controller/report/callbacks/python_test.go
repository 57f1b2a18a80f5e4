package callbacks

import "testing"

func TestMayExit(t *testing.T) {
	for source, want := range map[string]bool{
		"def v2_playbook_on_start(self, playbook):\n  sys.exit(1)": true,
		"def check(self):\n  exit('no')":                           true,
		"def check(self):\n  raise SystemExit(2)":                  true,
		"def handler(sig, frame):\n  sys.exit(128 + sig)":          false,
		"def handler(sig, frame): pass\ndef f(self): sys.exit(1)":  true,
		"def f(self):\n  self.span.exit()\n  atexit(self.f)":       false,
	} {
		if got := mayExit([]byte(source)); got != want {
			t.Errorf("%q: want %v, got %v", source, want, got)
		}
	}
}
