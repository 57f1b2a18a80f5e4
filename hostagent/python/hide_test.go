package python

import (
	"os/exec"
	"testing"

	"volant/internal/testkit/testneed"
)

// TestHideInLog expects the log to lack a secret, and the module to keep it.
func TestHideInLog(t *testing.T) {
	testneed.Programs(t, "python3")
	out, err := exec.CommandContext(t.Context(), "python3", "-c", hideSource+`
class Module:
    params = {'a': ['x hunter\\2', 1], 'b': None, 'overlap': 'abcdef', 'inside': 'my-abcd-pin'}
    no_log_values = {'my-abcd-pin'}
    def log(self, msg, log_args=None): print(msg)
    def _log_invocation(self): self.log(str(self.params))
class basic: AnsibleModule = Module
hide_in_log(basic, {'secrets': ['hunter\\2', 'abcd', 'cdef'], 'registered': None})
m = Module()
m._log_invocation()
m.log('y hunter\\2')
print(m.params['a'][0])
`).CombinedOutput()
	if want := "{'a': ['x ********', 1], 'b': None, 'overlap': '********', 'inside': '********'}\ny ********\nx hunter\\2\n"; err != nil || string(out) != want {
		t.Errorf("got %q and %v, want %q", out, err, want)
	}
}
