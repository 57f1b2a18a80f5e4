package bootstrap

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"strings"

	"volant/internal/agenthome"
	"volant/internal/py/shlex"
	"volant/internal/shellscript"
)

// ErrNoAgent says that no agent is installed for the login account.
var ErrNoAgent = errors.New("no agent is installed")

// agentSource runs the installed agent.
//
//go:embed agent.sh
var agentSource string

var agentScript = agenthome.Script + agentSource

// Agent runs the agent program that is installed for the login account with
// these arguments, and gives what it printed; ErrNoAgent when there is none.
func (c *Client) Agent(ctx context.Context, args ...string) (Output, error) {
	words := make([]string, len(args))
	for i, a := range args {
		words[i] = shlex.Quote(a)
	}
	out, err := c.script(ctx, probeWithin, strings.ReplaceAll(shellscript.Line(agentScript), "ARGUMENTS", strings.Join(words, " ")), nil)
	if err != nil {
		return out, err
	}
	if _, rest, ok := bytes.Cut(out.Stdout, []byte("\nVOLANT-AGENT\n")); ok {
		out.Stdout = rest
		return out, nil
	}
	if bytes.Contains(out.Stdout, []byte("VOLANT-NO-AGENT")) {
		return out, ErrNoAgent
	}
	return out, hostError(KindNoise, nil, "The login shell of %s on this host does not run commands as it should: %s", c.s.user, printed(out))
}
