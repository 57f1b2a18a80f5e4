package agentcmd

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"volant/bootstrap"
)

// twoHomes is a login whose first home is read-only. Its second agent serves the controller ci.
type twoHomes struct{ revoked bool }

func (*twoHomes) AgentHomes(context.Context) ([]string, error) {
	return []string{"/first", "/second"}, nil
}

func (h *twoHomes) AgentIn(_ context.Context, home string, args ...string) (bootstrap.Output, error) {
	if args[0] == "status" {
		return bootstrap.Output{Stdout: fmt.Appendf(nil, `{"Home": %q, "Controllers": [{"Name": "ci"}]}`, home)}, nil
	}
	if home == "/first" {
		return bootstrap.Output{Code: 1, Stderr: []byte("read-only file system")}, nil
	}
	h.revoked = true
	return bootstrap.Output{}, nil
}

func TestRevokeReachesEveryAgent(t *testing.T) {
	for key, want := range map[string]struct{ found, revoked, fails bool }{
		"ci":     {found: true, revoked: true},
		"laptop": {found: true, fails: true},
		"all":    {found: true, revoked: true, fails: true},
		"typo":   {},
	} {
		var host twoHomes
		s := agentState{Home: "/first", Controllers: []controller{{Name: "laptop"}}}
		found, err := s.revoke(t.Context(), &host, key)
		if found != want.found || host.revoked != want.revoked || (err != nil) != want.fails {
			t.Errorf("%s: found %t, revoked %t, error %v; want %+v", key, found, host.revoked, err, want)
		}
	}
}

func TestStatusShowsEveryAgent(t *testing.T) {
	s := agentState{Home: "/first"}
	err := s.noteOtherHomes(t.Context(), &twoHomes{})
	if err != nil || !s.serves("ci") || !strings.Contains(s.Cause, "/second") {
		t.Errorf("got %+v, %v; want the second agent and its controller", s, err)
	}
}
