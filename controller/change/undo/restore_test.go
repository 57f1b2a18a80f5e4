package undo

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"volant/controller/change"
	"volant/controller/report/record"
	"volant/wire"
)

// scriptedStore is the store of one become user.
type scriptedStore struct {
	uid     int64
	times   []int64
	status  wire.UndoStatus
	listErr error
}

func TestOrderAndResult(t *testing.T) {
	file := wire.Change{Kind: wire.ChangeFile, Name: "/f", Reversal: wire.ReversalExact}
	restart := wire.Change{Kind: wire.ChangeRestart, Name: "app", Reversal: wire.ReversalCounter}
	program := wire.Change{Kind: wire.ChangeProgram, Name: "sh", Reversal: wire.ReversalNone}
	removal := wire.Change{Kind: wire.ChangeUser, Name: "app", Before: "uid 1000", Reversal: wire.ReversalCounter}
	step := func(user string, c wire.Change) change.Step {
		return change.Step{User: user, Changes: []wire.Change{c}}
	}
	root := func(status wire.UndoStatus, times ...int64) scriptedStore {
		return scriptedStore{times: times, status: status}
	}
	for name, tc := range map[string]struct {
		steps     []change.Step
		root, app scriptedStore
		want      record.UndoState
		requests  []string
	}{
		"users take turns": {
			[]change.Step{step("root", file), step("app", restart), step("root", file), step("root", file)},
			root(wire.UndoRestored, 1, 3, 4),
			scriptedStore{uid: 1, times: []int64{2}, status: wire.UndoRestored},
			record.HostUndone,
			[]string{"root 3-4", "app 2-2", "root 1-1", "app finish", "root finish"},
		},
		"a failure":        {[]change.Step{step("root", file)}, root(wire.UndoFailed, 1), scriptedStore{}, record.HostUndoFailed, []string{"root 1-1 finish"}},
		"only a program":   {[]change.Step{step("root", program)}, root(""), scriptedStore{}, record.HostPartlyUndone, nil},
		"no data":          {[]change.Step{step("root", file)}, root(""), scriptedStore{}, record.HostNotUndoable, nil},
		"a task is lost":   {[]change.Step{step("root", file), step("root", file)}, root(wire.UndoRestored, 1), scriptedStore{}, record.HostLeftAlone, nil},
		"a store is empty": {[]change.Step{step("root", file), step("app", restart)}, root(wire.UndoRestored, 1), scriptedStore{uid: 1}, record.HostLeftAlone, nil},
		"a missing store has a change of the same file": {
			[]change.Step{step("app", file), step("root", file)}, root(wire.UndoRestored, 2), scriptedStore{uid: 1}, record.HostLeftAlone, nil,
		},
		"an unreadable store stops everything": {
			[]change.Step{step("root", file), step("app", file)}, root(wire.UndoRestored, 1), scriptedStore{listErr: errors.New("denied")}, record.HostLeftAlone, nil,
		},
		"the reversal of an undo creates the user of a store": {
			[]change.Step{step("app", file), step("root", removal)},
			root(wire.UndoRestored, 1),
			scriptedStore{listErr: errors.New("unknown user")},
			record.HostPartlyUndone,
			[]string{"root 1-1 finish"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			plan := &hostPlan{name: "h", steps: tc.steps}
			stores := map[string]scriptedStore{"root": tc.root, "app": tc.app}
			for _, user := range []string{"root", "app"} {
				plan.logins = append(plan.logins, change.Login{Login: record.Login{BecomeMethod: "sudo", BecomeUser: user}})
			}
			var requests []string
			u := &hostUndo{hostPlan: plan, logins: route{}.logins(plan), opt: &Options{}, ofUndo: true}
			u.unwrap = func(b []byte) ([]byte, error) { return b, nil }
			u.ask = func(_ context.Context, via *login, req wire.UndoRequest) (*wire.UndoReply, error) {
				s := stores[via.BecomeUser]
				switch {
				case req.Op == wire.UndoList:
					return &wire.UndoReply{UID: s.uid, Times: s.times, Keys: make([][]byte, min(1, len(s.times)))}, s.listErr
				case req.Irreversible:
					return &wire.UndoReply{LeftAlone: true}, nil
				case req.Op == wire.UndoPlan, req.Op == wire.UndoCheck, req.Op == wire.UndoCommit:
				case req.Op == wire.UndoFinish:
					requests = append(requests, via.BecomeUser+" finish")
				case req.Finish:
					requests = append(requests, fmt.Sprintf("%s %d-%d finish", via.BecomeUser, req.From, req.To))
				default:
					requests = append(requests, fmt.Sprintf("%s %d-%d", via.BecomeUser, req.From, req.To))
				}
				return &wire.UndoReply{Items: []wire.UndoItem{{Change: file, Status: s.status}}}, nil
			}
			if got := u.result(u.undo(t.Context())); got.State != tc.want {
				t.Errorf("expected %s, got %+v", tc.want, got)
			}
			if diff := cmp.Diff(tc.requests, requests); diff != "" {
				t.Errorf("requests (-want +got):\n%s", diff)
			}
		})
	}
}

func TestStoreLearnsTheAccountThatHasLoggedIn(t *testing.T) {
	for recorded, wantChanged := range map[string]bool{"old": true, "ops": false, "": false, record.Hidden: false} {
		via := route{}.login(change.Login{Login: record.Login{User: recorded}})
		u := &hostUndo{hostPlan: &hostPlan{}, logins: []*login{via}, opt: &Options{}}
		var got wire.UndoRequest
		u.ask = func(_ context.Context, via *login, req wire.UndoRequest) (*wire.UndoReply, error) {
			via.account, got = "ops", req
			return &wire.UndoReply{}, nil
		}

		if err := u.list(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := u.send(t.Context(), &store{logins: u.logins}, wire.UndoRequest{Op: wire.UndoPlan}); err != nil {
			t.Fatal(err)
		}
		if !cmp.Equal(got.Logins, []string{"ops"}) || got.LoginChanged != wantChanged {
			t.Errorf("recorded %q: got logins %q, changed %t", recorded, got.Logins, got.LoginChanged)
		}
	}
}
