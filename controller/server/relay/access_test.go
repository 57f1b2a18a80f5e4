package relay

import (
	"bytes"
	"log/slog"
	"testing"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/wire/outbound"
)

// TestOnlyAllowedUsersReachHost asks for a host as a local run, and as the run of another server.
func TestOnlyAllowedUsersReachHost(t *testing.T) {
	set := &settings.Settings{Projects: map[string]settings.Project{
		"a": {User: "a", Access: &settings.Access{}}, "b": {User: "b", Access: &settings.Access{}}, "c": {User: "c"}, "d": {User: "d"},
	}}
	for _, c := range []struct {
		host model.EnrolledHost
		want string // the users that reach it; ? is an unknown one
	}{
		{model.EnrolledHost{Project: "a"}, ":servera"},
		{model.EnrolledHost{Project: "c"}, ":servercd"},
		{model.EnrolledHost{}, ":servercd"},
		{model.EnrolledHost{Project: "removed"}, ":server"},
		{model.EnrolledHost{ByRun: true}, ":serverabcd?"},
		{model.EnrolledHost{ByRun: true, Project: "b"}, ":serverb"},
	} {
		r := New(Options{Log: slog.New(slog.DiscardHandler), Access: &Access{Settings: set}})
		r.roster.hosts[string(fuzzKey)] = assignmentOf(c.host)
		var local, peer string
		for _, user := range []string{ServerUser, "a", "b", "c", "d", ""} {
			name := []byte(user)
			if user == "" {
				name = []byte("?")
			}
			local += string(forwarded(r, func() { r.forwarder(user)(t.Context(), scripted{in: bytes.NewReader(name)}, fuzzKey) }))
			peer += string(forwarded(r, func() {
				var in bytes.Buffer
				if err := outbound.Write(&in, peerRequest{Agent: fuzzKey, User: user}); err != nil {
					t.Fatal(err)
				}
				conn, _ := streamOf(t, append(in.Bytes(), name...))
				s, _ := conn.AcceptStream(t.Context())
				r.answerPeer(s)
			}))
		}
		if local != c.want || peer != c.want {
			t.Errorf("%+v is reached by %q here and by %q through a peer, expected %q", c.host, local, peer, c.want)
		}
	}
}
