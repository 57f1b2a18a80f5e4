package fleet

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"volant/bootstrap"
	"volant/internal/py/shlex"
	"volant/internal/py/value"
	"volant/wire"
)

// AgentHome returns the directory of the resident agent that t is linked to, or "".
func (f *Fleet) AgentHome(ctx context.Context, t Target) string {
	key, _ := keyOf(ctx, f.shared, &t)
	f.mu.Lock()
	defer f.mu.Unlock()
	if l := f.links[key]; l != nil {
		if d, ok := l.build.(*dialer); ok && d.pin.Load() != nil {
			return d.pin.Load().Home
		}
	}
	return ""
}

// Lockout sends a request through a new SSH login, which runs program or else the agent in home. An
// agent that is only reached through the relay opens a new connection to the server instead.
func (f *Fleet) Lockout(ctx context.Context, t Target, home, program string, r *wire.LockoutRequest) (*wire.LockoutReply, error) {
	if t.Relay != nil || t.Way == WayRelay {
		l, err := f.Link(ctx, t)
		if err != nil {
			return nil, err
		}
		return AskLockout(ctx, l.Run, r)
	}
	ctx, release, err := f.reserved.Take(ctx)
	if err != nil {
		return nil, err
	}
	defer release()
	t.SSH.Retries = 0
	ssh, err := f.cfg.Dial(ctx, unshared(t.SSH))
	if err != nil {
		return nil, err
	}
	defer ssh.Close() //nolint:errcheck // the reply tells the result

	request := *r
	if client, ok := ssh.(*bootstrap.Client); ok && r.Op != wire.LockoutRenew {
		request.Algorithms = client.Algorithms()
	}
	return CallLockout(ctx, ssh.Run, home, program, &request)
}

// ErrNoProgram means that a login succeeded, but could not run the agent's program.
var ErrNoProgram = errors.New("the agent's program was not found")

// CallLockout sends a request through an SSH login. See Fleet.Lockout.
func CallLockout(ctx context.Context, run func(context.Context, string, io.Reader) (bootstrap.Output, error), home, program string, r *wire.LockoutRequest) (*wire.LockoutReply, error) {
	request, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}

	const script = `p=$1; [ -x "$p" ] || p=$2/bin/volant-agent; exec "$p" lockout call --home "$2"`
	out, err := run(ctx, "/bin/sh -c "+shlex.Quote(script)+" sh "+shlex.Quote(program)+" "+shlex.Quote(home), bytes.NewReader(request))
	if err != nil {
		return nil, err
	}
	if at := bytes.LastIndex(out.Stdout, []byte("\n{")); at >= 0 && out.Code == 0 {
		line, _, _ := bytes.Cut(out.Stdout[at+1:], []byte("\n"))
		return lockoutReply(line)
	}
	if out.Code == 127 && bytes.Contains(out.Stderr, []byte("/bin/volant-agent")) {
		return nil, fmt.Errorf("%w in %s", ErrNoProgram, home)
	}

	stdout := bytes.TrimSpace(out.Stdout)
	lastLine := stdout[bytes.LastIndexByte(stdout, '\n')+1:] // PAM prints the MOTD before its reason
	cause := strings.TrimSpace(fmt.Sprintf("%.300s %.300s", bytes.TrimSpace(out.Stderr), lastLine))
	return nil, fmt.Errorf("the login's command exited with status %d: %s", out.Code, cause)
}

// AskLockout sends a request as a sub-task.
func AskLockout(ctx context.Context, run func(context.Context, *Request) (*Answer, error), r *wire.LockoutRequest) (*wire.LockoutReply, error) {
	request, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	ans, err := run(ctx, &Request{Task: wire.Task{
		ID: wire.TaskID{Host: wire.LockoutModule + "/" + rand.Text()}, Module: wire.LockoutModule, Native: true,
		Args: wire.Dict{Dict: value.DictOf("request", string(request))}, Options: wire.Dict{Dict: value.NewDict(0)},
	}})
	if err != nil {
		return nil, err
	}
	text := ""
	if ans.Result.Dict != nil {
		text, _ = ans.Result.Str("reply")
	}
	return lockoutReply([]byte(text))
}

func lockoutReply(text []byte) (*wire.LockoutReply, error) {
	reply := new(wire.LockoutReply)
	if len(text) > wire.MaxLockoutMessage || json.Unmarshal(text, reply) != nil {
		return nil, errors.New("the host's reply is not valid")
	}
	return reply, nil
}
