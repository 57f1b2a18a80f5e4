package runscmd

import (
	"strings"
	"testing"
)

func TestRepeatedHostIsDetected(t *testing.T) {
	for args, want := range map[string]bool{"rerun 1": false, "rerun 1 --host a": false, "rerun --host a 1 --host=b": true} {
		if got := repeatsHost(strings.Fields(args)); got != want {
			t.Errorf("%s: got %v, want %v", args, got, want)
		}
	}
}
