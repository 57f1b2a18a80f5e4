package run

import (
	"testing"
	"time"

	"volant/bootstrap"
)

func TestAutoIdleFollowsControlPersist(t *testing.T) {
	const usual = "-C -o ControlMaster=auto -o ControlPersist=60s"
	for _, tc := range []struct {
		args      string // "": over UDP
		hosts     int
		scheduled bool
		want      time.Duration
	}{
		{usual, 1, false, time.Minute},
		{usual, 1, true, scheduledIdle},
		{"-o 'controlpersist 1H30m'", 1, true, 90 * time.Minute},
		{"-oControlPersist=600", 1, false, 10 * time.Minute},
		{"-o ControlPersist=yes", 1, false, scheduledIdle},
		{"-o ControlPersist=no", 1, true, 0},
		{usual + " -o ControlPath=none", 1, true, 0},
		{"-C", pooledFrom, true, 0},
		{"", pooledFrom, false, 0},
		{"", pooledFrom - 1, true, 0},
		{"", pooledFrom, true, scheduledIdle},
	} {
		var ssh *bootstrap.Options
		if tc.args != "" {
			ssh = &bootstrap.Options{SSHArgs: tc.args}
		}
		if got := autoIdle(ssh, tc.hosts, tc.scheduled); got != tc.want {
			t.Errorf("%+v: %s", tc, got)
		}
	}
}

func TestParseKeepBecome(t *testing.T) {
	for text, want := range map[string]time.Duration{"no": 0, "1": time.Second, "1h": time.Hour} {
		if got, err := parseKeepBecome(text); err != nil || got != want {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "yes", "-1", "500ms", "61m"} {
		if _, err := parseKeepBecome(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
