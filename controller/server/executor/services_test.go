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

// endedUnit imitates a host that finished its boot at $boot, and had a wave from 200 to 300. Its
// enabled unit started at $1 and ended at $2. Its process exited at $3.
const endedUnit = `began=200 finished=300 start=$1 end=$2 exit=$3
systemctl() {
	if [ "$2" = -p ]; then echo "FinishTimestampMonotonic=$boot"; return; fi
	printf '%s\n' Id=a.service SubState=dead WantedBy=multi-user.target "ExecMainExitTimestampMonotonic=$exit" \
		"InactiveExitTimestamp=@$start" "InactiveExitTimestampMonotonic=$start" "ActiveExitTimestamp=@$end" "ActiveExitTimestampMonotonic=$end"
}
`

func TestServiceThatEndsDuringAWaveIsReported(t *testing.T) {
	const reported = "stopped/a.service\n"
	for name, c := range map[string]struct{ boot, start, end, exit, planned, want string }{
		"stopped before the wave":     {"100", "50", "150", "151", "", ""},
		"stopped":                     {"100", "50", "250", "251", "", reported},
		"exited":                      {"100", "50", "250", "250", "", reported},
		"stopped by a task":           {"100", "50", "250", "251", "a", ""},
		"stopped again later":         {"100", "50", "350", "351", "a", reported},
		"planned name is a template":  {"100", "50", "250", "251", "a {{ b }}", reported},
		"stopped after a reboot":      {"240", "230", "250", "251", "", reported},
		"job of a reboot":             {"240", "230", "250", "250", "", ""},
		"stopped by a reboot's units": {"240", "230", "235", "236", "", ""},
	} {
		script := strings.Join([]string{
			"boot=" + c.boot, plannedServices([]string{c.planned}), endedUnit, strings.Replace(listServices, "/run/systemd/system", "/", 1),
		}, "\n")
		got, err := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", c.start, c.end, c.exit).CombinedOutput()
		if err != nil || string(got) != c.want {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}
