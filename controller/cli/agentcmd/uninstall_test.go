package agentcmd

import (
	"io"
	"testing"
)

func TestRemovedNeedsAHostWithoutAnAgent(t *testing.T) {
	for _, c := range []struct {
		agents  int
		lookErr error
		want    string
	}{{1, nil, "removed"}, {2, nil, "removed"}, {maxHomes + 1, nil, "running"}, {1, io.EOF, ""}} {
		s, left := &agentState{State: "running"}, c.agents
		remove := func() error {
			left--
			return nil
		}
		err := s.removeAll(remove, func() error {
			if left > 0 {
				s.State = "running"
			} else if c.lookErr == nil {
				s.State = "absent"
			}
			return c.lookErr
		})
		if s.State != c.want || (err == nil) != (c.want == "removed") || (err == nil && left > 0) {
			t.Errorf("%+v: got %q with %d agents left, %v", c, s.State, left, err)
		}
	}
}
