package executor

import (
	"os/exec"
	"strings"
	"testing"
)

// restartedUnit imitates a host with one restarted unit. $1 and $2 are its journal before and
// after the start of the wave.
const restartedUnit = `began=100000 finished=100001 before=$1 after=$2
systemctl() { printf 'Id=a.service\nSubState=running\nNRestarts=3\nInactiveExitTimestamp=@100002\n'; }
journalctl() { case $* in *--until*) echo "$before" ;; *) echo "$before$after" ;; esac; }
`

func TestRestartOfAWorkerIsNotACrash(t *testing.T) {
	const (
		clean  = "a.service: Deactivated successfully.\na.service: Scheduled restart job, restart counter is at 1.\n"
		failed = "a.service: Failed with result 'exit-code'.\na.service: Scheduled restart job, restart counter is at 2.\n"
	)
	script := restartedUnit + strings.Replace(listServices, "/run/systemd/system", "/", 1)
	for name, c := range map[string]struct{ before, after, want string }{
		"worker":         {clean, clean, ""},
		"broken worker":  {clean, failed + clean, "crashed/a.service\n"},
		"begins to exit": {"", clean, "crashed/a.service\n"},
		"no journal":     {"", "", "crashed/a.service\n"},
	} {
		got, err := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", c.before, c.after).CombinedOutput()
		if err != nil || string(got) != c.want {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}
