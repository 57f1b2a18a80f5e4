package bootstrap

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"volant/internal/agenthome"
	"volant/internal/py/shlex"
	"volant/internal/rootcopy"
	"volant/internal/shellscript"
	"volant/wire"
)

// ErrNoAgent says that no agent is installed for the login account.
var ErrNoAgent = errors.New("no agent is installed")

// ErrBlocked is the cause where an agent is installed, but its program cannot be run.
var ErrBlocked = errors.New("the agent's program cannot be run")

// agentSource runs the installed agent.
//
//go:embed agent.sh
var agentSource string

var agentScript = agenthome.Script + rootcopy.CheckScript + agentSource

// Agent runs the agent program that is installed for the login account with
// these arguments, and gives what it printed; ErrNoAgent when there is none.
func (c *Client) Agent(ctx context.Context, args ...string) (Output, error) {
	return c.agent(ctx, "report", nil, args...)
}

// AgentHomes lists the homes of the login's agents that can be run, starting with that of Agent.
// A login has several if a directory was unusable for a time.
func (c *Client) AgentHomes(ctx context.Context) (homes []string, _ error) {
	out, err := c.script(ctx, probeWithin, agentLine("list", ":", nil), nil)
	if err != nil {
		return nil, err
	}
	if !bytes.Contains(out.Stdout, []byte("VOLANT-NO-AGENT")) { // the script's last line
		return nil, hostError(KindNoise, nil, "The agents on this host could not be listed: %s", printed(out))
	}
	for line := range strings.Lines(string(out.Stdout)) {
		if home, ok := strings.CutPrefix(line, "VOLANT-HOME "); ok {
			homes = append(homes, strings.TrimSuffix(home, "\n"))
		}
	}
	return homes, nil
}

// AgentIn is Agent for one of AgentHomes.
func (c *Client) AgentIn(ctx context.Context, home string, args ...string) (Output, error) {
	return c.runAgentScript(ctx, agentLineIn(home, args), nil)
}

func agentLineIn(home string, args []string) string {
	return "VOLANT_AGENT_HOME=" + shlex.Quote(home) + "; " + AgentLine(args...)
}

// AgentBecoming is AgentIn for a command with the flag --credential, which may become the user of
// become. That may be nil.
func (c *Client) AgentBecoming(ctx context.Context, home string, become *wire.Become, args ...string) (Output, error) {
	if become == nil {
		return c.AgentIn(ctx, home, args...)
	}
	input, err := json.Marshal(agenthome.Credential{Method: become.Method, User: become.User, Password: become.Password}) //nolint:gosec // for standard input only
	if err != nil {
		return Output{}, fmt.Errorf("encoding the become password: %w", err)
	}
	return c.runAgentScript(ctx, agentLineIn(home, append(args, "--credential")), input)
}

// AgentLine is the shell code with which Agent runs the program. Its output follows the line VOLANT-AGENT.
func AgentLine(args ...string) string { return agentLine("run", "report", args) }

// orphanActions maps commands to what agent.sh does with a running agent whose home was deleted.
// For other commands, such a host has no agent.
var orphanActions = map[string]string{"status": "report", "uninstall": "stop"}

func agentLine(onUsable, onBlocked string, args []string) string {
	words := make([]string, len(args))
	for i, a := range args {
		words[i] = shlex.Quote(a)
	}
	var onOrphan string
	if len(args) > 0 {
		onOrphan = orphanActions[args[0]]
	}
	placeholders := strings.NewReplacer("ARGUMENTS", strings.Join(words, " "), "ON_USABLE", onUsable, "ON_BLOCKED", onBlocked, "ON_ORPHAN", onOrphan)
	return placeholders.Replace(shellscript.Line(agentScript))
}

// enrolInstalled is EnsureAgent with the program that is installed; ErrNoAgent when there is none.
func (c *Client) enrolInstalled(ctx context.Context, e Enrolment) (AgentInfo, error) {
	info := AgentInfo{HostKey: c.hostKey, HostKeyOK: c.verified, Route: c.to.Route, LoginEnds: int64(c.ends)}
	e.LoginKey, e.LoginEnds = c.loginKey, int64(c.ends)
	request, err := json.Marshal(e)
	if err != nil {
		return info, hostError(KindConfig, err, "encoding the enrollment: %v", err)
	}
	out, err := c.agent(ctx, "report", append(request, '\n'), "enrol")
	if err == nil {
		err = c.accept(&info, out)
	}
	return info, err
}

// Uninstall removes the agent, also one that is blocked. The password of become, which may be
// nil, lets the agent remove the caches of other users.
func (c *Client) Uninstall(ctx context.Context, become *wire.Become) error {
	var input []byte
	if become != nil && become.Password != "" {
		var err error
		if input, err = json.Marshal(agenthome.Credential{Method: become.Method, User: become.User, Password: become.Password}); err != nil { //nolint:gosec // for standard input only
			return fmt.Errorf("encoding the become password: %w", err)
		}
	}
	out, err := c.agent(ctx, "remove", input, "uninstall")
	switch {
	case errors.Is(err, ErrNoAgent):
		return nil
	case err == nil && out.Code != 0:
		return errors.New(printed(out))
	}
	return err
}

// armedScript prints the run of each lockout guard. Only root can list their directories.
const armedScript = `for f in /etc/systemd/system/volant-agent-lockout-*.service; do f=${f##*-}; d=/var/lib/volant-lockout/${f%.service}; ` +
	`[ ! -e "$d/state.json" ] || echo "VOLANT-ARMED $(cat "$d/timer.json" 2> /dev/null)"; done`

// CheckUnarmed returns an error while the host has a lockout guard. It does not ask the agent,
// which may be older or blocked.
func (c *Client) CheckUnarmed(ctx context.Context) error {
	out, err := c.script(ctx, probeWithin, armedScript, nil)
	_, text, armed := bytes.Cut(out.Stdout, []byte("VOLANT-ARMED "))
	if !armed {
		return err
	}
	var timer struct{ Run string }
	_ = json.NewDecoder(bytes.NewReader(text)).Decode(&timer) // 0.3.0 did not write it
	if shlex.Quote(timer.Run) != timer.Run {                  // a host must not add to the printed command
		timer.Run = ""
	}
	return agenthome.ArmedError(timer.Run)
}

// RemoveRootCache removes what workers cached and saved for undo as root, for a login that has no agent to do so.
// It leaves root's own agent, and a cache that is in use.
func (c *Client) RemoveRootCache(ctx context.Context, e Enrolment) error {
	const dir = "/var/lib/volant-agent"
	out, err := c.script(ctx, probeWithin, "[ -d "+dir+` ] && echo "VOLANT-UID $(id -u)"`, nil)
	if err != nil || out.Code != 0 {
		return err
	}
	var uid uint32
	_, answer, _ := strings.Cut(string(out.Stdout), "VOLANT-UID ")
	if _, err := fmt.Sscan(answer, &uid); err != nil {
		return fmt.Errorf("reading the login's UID: %w", err)
	}

	leave := fmt.Sprintf("rm -f %s/undo/%d%s; ", dir, uid, agenthome.LoginSuffix)
	// The agent of another login shares the cache if it has become another user.
	const exitIfShared = "for f in " + dir + "/undo/*" + agenthome.LoginSuffix +
		` /home/*/.local/share/volant-agent*/became.json /var/tmp/volant-agent-*/became.json; do [ ! -e "$f" ] || exit 0; done; `
	const exitIfInUse = "cd " + dir + ` || exit; [ ! -e bin ] && [ -z "$(ls -A staging 2> /dev/null)" ] || exit 0; `
	const remove = "rm -rf cache staging since undo || exit; rmdir " + dir + " || :"
	const done = "VOLANT-DONE"
	said, err := c.asRoot(ctx, e, "("+leave+exitIfShared+exitIfInUse+remove+") && echo "+done+"\n", nil)
	if err == nil && !strings.Contains(said, done) {
		err = errors.New(printed(Output{Stdout: []byte(said), Code: 1}))
	}
	if err != nil {
		return fmt.Errorf("cannot remove root's cache in %s: %w", dir, err)
	}
	return nil
}

// agent runs agent.sh. onBlocked is one of its functions; input is for standard input.
func (c *Client) agent(ctx context.Context, onBlocked string, input []byte, args ...string) (Output, error) {
	script := agentLine("run", onBlocked, args)
	if input != nil && onBlocked == "remove" {
		script = "export " + agenthome.CredentialFollows + "=1; " + script
	}
	return c.runAgentScript(ctx, script, input)
}

// runAgentScript returns the output of the program that agent.sh has run, or why it ran none.
func (c *Client) runAgentScript(ctx context.Context, script string, input []byte) (Output, error) {
	out, err := c.script(ctx, probeWithin, script, bytes.NewReader(input))
	if err != nil {
		return out, err
	}
	if _, rest, ok := bytes.Cut(out.Stdout, []byte("\nVOLANT-AGENT\n")); ok {
		out.Stdout = rest
		return out, nil
	}
	if _, why, ok := strings.Cut(string(out.Stdout), "\nVOLANT-BLOCKED "); ok {
		return out, hostError(KindExec, ErrBlocked, "%s Run `volant agent uninstall` to remove it, or `volant agent upgrade --become` to replace it.", clip(strings.TrimSpace(why), 600))
	}
	if home := markedPath(out, "VOLANT-RUNNING-INACCESSIBLE"); home != "" {
		return out, hostError(KindExec, ErrBlocked, "The agent in %s is running, but the login cannot access that directory. "+
			"Restore the owner and mode of it and its parents.", home)
	}
	if bytes.Contains(out.Stdout, []byte("VOLANT-NO-AGENT")) {
		return out, ErrNoAgent
	}
	return out, hostError(KindNoise, nil, "The login shell of %s on this host does not run commands correctly: %s", c.s.user, printed(out))
}

// InaccessibleHome returns a directory in which Agent could not look for a stopped agent, or "".
// out is what Agent returned with ErrNoAgent.
func InaccessibleHome(out Output) string { return markedPath(out, "VOLANT-INACCESSIBLE") }

// markedPath returns the path that agent.sh printed after mark, or "".
func markedPath(out Output, mark string) string {
	_, rest, _ := strings.Cut(string(out.Stdout), "\n"+mark+" ")
	path, _, _ := strings.Cut(rest, "\n")
	return clip(path, 300)
}
