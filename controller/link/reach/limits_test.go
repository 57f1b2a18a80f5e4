package reach

import (
	"strings"
	"testing"

	"volant/bootstrap/enrol"
)

func TestAgentLimitsAreParsedOrRefused(t *testing.T) {
	for values, want := range map[[2]string]enrol.Limits{
		{"auto", ""}:               {},
		{"3", "1GiB"}:              {CPUs: 3, Memory: 1 << 30},
		{"unlimited", "unlimited"}: {CPUs: -1, Memory: -1},
	} {
		if got, err := agentLimits(values[0], values[1]); err != nil || got != want {
			t.Errorf("expected %+v for %q, got %+v, %v", want, values, got, err)
		}
	}
	for _, values := range [][2]string{{"0", ""}, {"-1", ""}, {"0.5", ""}, {"", "0"}, {"", "256"}, {"", "plenty"}} {
		if got, err := agentLimits(values[0], values[1]); err == nil || !strings.Contains(err.Error(), "at least") {
			t.Errorf("expected %q to be refused with the valid range, got %+v, %v", values, got, err)
		}
	}
}
