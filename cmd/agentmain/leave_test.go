package agentmain

import "testing"

func TestOnlyPoweroffAndHaltAreDepartures(t *testing.T) {
	const stopping = "310 volant-leave.service stop  running\n295 shutdown.target      start waiting\n"
	for jobs, want := range map[string]bool{
		"": false,
		"310 volant-leave.service restart running\n": false,
		stopping: false,
		stopping + "290 poweroff.target start waiting\n":                              true,
		stopping + "290 halt.target start waiting\n":                                  true,
		stopping + "290 poweroff.target stop waiting\n":                               false,
		stopping + "290 reboot.target start waiting\n":                                false,
		stopping + "290 kexec.target start waiting\n":                                 false,
		stopping + "290 soft-reboot.target start waiting\n":                           false,
		stopping + "290 halt.target start waiting\n291 reboot.target start waiting\n": false,
	} {
		if got := poweringOff(jobs); got != want {
			t.Errorf("expected %t for the jobs:\n%s", want, jobs)
		}
	}
}
