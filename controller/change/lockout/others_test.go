package lockout

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"volant/controller/link/fleet"
	"volant/controller/report/record"
	"volant/internal/py/value"
	"volant/wire"
)

const otherGuard = "0123456789abcdef"

// agent is a link to a host that gives one reply to every lockout request.
type agent struct {
	fleet.Link
	hello    wire.Hello
	reply    wire.LockoutReply
	requests int
}

func (a *agent) Info() wire.Hello { return a.hello }

func (a *agent) Run(context.Context, *fleet.Request) (*fleet.Answer, error) {
	a.requests++
	reply, err := json.Marshal(a.reply)
	result := value.DictOf("reply", string(reply))
	return &fleet.Answer{Outcome: &wire.Outcome{Result: wire.Dict{Dict: result}}}, err
}

func TestGuardsOfOtherRuns(t *testing.T) {
	current := wire.Hello{Features: wire.FeatureLockout}
	armed := current
	armed.Guards = []string{otherGuard}
	ended := func(state wire.LockoutState) wire.LockoutReply {
		return wire.LockoutReply{Ended: map[string]wire.LockoutState{otherGuard: state}}
	}
	for name, c := range map[string]struct {
		agent    agent
		guards   []string // after the sub-task
		fault    error
		requests int
		reason   string
	}{
		"unarmed host":               {agent: agent{hello: current}},
		"own guard":                  {agent: agent{hello: current}, guards: []string{"own"}},
		"reverted before the task":   {agent: agent{hello: armed, reply: ended(wire.LockoutReverted)}, requests: 1},
		"distant deadline":           {agent: agent{hello: armed, reply: wire.LockoutReply{Error: "in 1h"}}, requests: 1, reason: "in 1h"},
		"confirmed after the task":   {agent: agent{hello: current, reply: ended(wire.LockoutDisarmed)}, guards: armed.Guards, requests: 1},
		"reverted after the task":    {agent: agent{hello: current, reply: ended(wire.LockoutReverted)}, guards: armed.Guards, requests: 1, reason: "during this task"},
		"unknown end after the task": {agent: agent{hello: current}, guards: armed.Guards, requests: 1, reason: "during this task"},
		"refused sub-task":           {agent: agent{hello: current}, fault: &wire.Fault{Code: wire.FaultArmed, Text: "in 1h"}, reason: "in 1h"},
	} {
		t.Run(name, func(t *testing.T) {
			k := New(Options{Warn: func(string) {}, Record: func(*record.Lockout) {}})
			k.guards.Store("own", true)
			link := &c.agent
			err := k.Before(t.Context(), "web1", link, nil)
			if err == nil {
				err = k.After(t.Context(), "web1", func() (fleet.Link, error) { return link, nil }, nil, &wire.Outcome{Guards: c.guards}, c.fault)
			}
			next := k.Before(t.Context(), "web1", link, nil)
			failures := k.Confirm(t.Context())
			if link.requests != c.requests {
				t.Errorf("%d requests, want %d", link.requests, c.requests)
			}
			if c.reason == "" && (err != nil || next != nil || len(failures) > 0) {
				t.Errorf("expected no failure, got %v, %v and %v", err, next, failures)
			}
			if c.reason != "" && (err == nil || next == nil || len(failures) != 1 || !strings.Contains(err.Error(), c.reason)) {
				t.Errorf("expected the task, the next one and the run to fail with %q, got %v, %v and %v", c.reason, err, next, failures)
			}
		})
	}
}

// waitingAgent has a guard that waits for a login, and then ends.
type waitingAgent struct {
	agent
	timers
	loginError error
	logins     int
}

func (a *waitingAgent) Run(ctx context.Context, r *fleet.Request) (*fleet.Answer, error) {
	request, _ := r.Task.Args.Str("request")
	a.reply = wire.LockoutReply{}
	if strings.Contains(request, "can_log_in") && (a.logins == 0 || a.loginError != nil) {
		a.reply.State = wire.LockoutWaiting
	}
	return a.agent.Run(ctx, r)
}

func (a *waitingAgent) Lockout(_ context.Context, _ fleet.Target, _, _ string, r *wire.LockoutRequest) (*wire.LockoutReply, error) {
	if r.Op == wire.LockoutReach {
		a.logins++
	}
	return &wire.LockoutReply{State: wire.LockoutReverted}, a.loginError
}

func TestLaterRunLogsInOnceForAWaitingGuard(t *testing.T) {
	for _, loginError := range []error{nil, errors.New("refused")} {
		a := &waitingAgent{agent: agent{hello: wire.Hello{Guards: []string{otherGuard}}}, loginError: loginError}
		var warnings string
		k := New(Options{Logins: a, Warn: func(text string) { warnings += text }})
		err := k.Before(t.Context(), "web1", a, func() (*Login, error) { return &Login{}, nil })
		if err != nil || a.logins != 1 || strings.Contains(warnings, "refused") != (loginError != nil) {
			t.Errorf("with the login error %v: got %v, %d logins and the warnings %q", loginError, err, a.logins, warnings)
		}
	}
}

func TestWarningListsAllButPrograms(t *testing.T) {
	v := &wire.LockoutVerdict{Remaining: 20}
	for _, kind := range []wire.ChangeKind{wire.ChangeProgram, wire.ChangeFile} {
		for range 10 {
			v.Items = append(v.Items, wire.UndoItem{Change: wire.Change{Kind: kind, Name: "x"}, Status: wire.UndoConflict})
		}
	}
	text := describe("web1", v, "")
	if strings.Count(text, "file x") != 10 || strings.Count(text, "program x") != shownPrograms || !strings.Contains(text, "5 more") {
		t.Errorf("expected all files, 5 programs and 5 more, got: %s", text)
	}
}

func TestWarningNamesTheTaskOfAProgram(t *testing.T) {
	raw := wire.Change{Kind: wire.ChangeProgram, Name: "raw"}
	items := []wire.UndoItem{{Change: raw, Task: "Reboot", Status: wire.UndoNotReversed}}
	text := describe("web1", &wire.LockoutVerdict{Remaining: 1, Items: items}, "")
	if !strings.Contains(text, "[task: Reboot]") {
		t.Errorf("expected the name of the task, got: %s", text)
	}
}

func TestWarningEndsWithACommandThatTheHostCannotChoose(t *testing.T) {
	const (
		run     = "20260102-030405-abcd"
		server  = "https://volant.example"
		command = "volant undo " + run + "-revert --limit web1"
	)
	for want, v := range map[string]wire.LockoutVerdict{
		command:                        {Run: run, Host: "all", Saved: true},
		command + " --on " + server:    {Run: run, Saved: true, Server: server},
		command + " --on SERVER_URL":   {Run: run, Saved: true, Server: "https://other.example"},
		"were undone.":                 {Run: "last --purge", Saved: true},
		"without saving them: /etc/a.": {Items: []wire.UndoItem{{Change: wire.Change{Kind: wire.ChangeFile, Name: "/etc/a"}, Status: wire.UndoRestored, Reason: "full"}}},
		"are down: app.service.":       {Run: run, Down: []string{"app.service"}},
	} {
		if text := describe("web1", &v, server); !strings.HasSuffix(text, want) {
			t.Errorf("got the warning %q, want one that ends with %q", text, want)
		}
	}
}

func TestWarningSummarizesATree(t *testing.T) {
	v := &wire.LockoutVerdict{Remaining: 15}
	for _, name := range "abcdefghijklm" {
		file := wire.Change{Kind: wire.ChangeFile, Name: "/srv/app/.git/" + string(name)}
		v.Items = append(v.Items, wire.UndoItem{Change: file, Status: wire.UndoConflict, Reason: "needed"})
	}
	v.Items[0].Reason = "edited"

	const want = "file /srv/app/.git/a (conflict: edited); 12 files in /srv/app/.git (conflict: needed); 2 more"
	if text := describe("web1", v, ""); !strings.Contains(text, want) {
		t.Errorf("expected %q, got: %s", want, text)
	}
}
