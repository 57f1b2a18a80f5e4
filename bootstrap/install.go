package bootstrap

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"volant/bootstrap/enrol"
	"volant/internal/py/shlex"
	"volant/internal/shellscript"
	"volant/internal/shorten"
	"volant/internal/throttle"
	"volant/wire"
)

const (
	maxChatter   = 1 << 20          // bytes a host may print while the agent is installed
	probeWithin  = time.Minute      // for a probe, and an enrolment that needs no upload
	uploadWithin = 10 * time.Minute // for an upload over a poor line
)

// EnsureAgent makes sure that an agent runs on the host that is not older than bins and
// serves the controller in e. It returns how to reach it. A current agent only renews the
// lease. So does one whose age is unknown, unless e.Replaces names it: otherwise two
// controllers of different builds would keep replacing each other's agent. Errors are
// *Error, or the context's.
//
// Where the agent is present and current, or there is none, this takes one channel: probe,
// upload and enrol. Where another agent makes way it takes two: probe, and then upload and
// enrol.
func (c *Client) EnsureAgent(ctx context.Context, bins Binaries, e Enrolment) (info AgentInfo, err error) {
	c.confine(&e)
	defer c.hidePort(&e, &info)
	if e.Passive {
		return c.enrolInstalled(ctx, e)
	}
	var u upgrade
	err = c.place(ctx, bins, e, func(skip []string) (err error) {
		info, err = c.ensureAgent(ctx, bins, e, skip, &u)
		return err
	})
	if err == nil && u.begun && info.Trial == "" && wire.OlderRelease(info.Version, bins.Version()) {
		err = hostError(KindStart, nil, "The new agent did not take over; %s is still running", clip(info.Version, 64))
	}
	if u.begun && ctx.Err() == nil && blamesProgram(err) {
		return c.returnToOld(ctx, e, &u, err)
	}
	return info, err
}

// ensureAgent is one attempt of EnsureAgent, without the directories in skip.
func (c *Client) ensureAgent(ctx context.Context, bins Binaries, e Enrolment, skip []string, u *upgrade) (AgentInfo, error) {
	if len(e.Controller) == 0 {
		return AgentInfo{}, hostError(KindConfig, nil, "no controller key to enroll")
	}
	e.LoginKey, e.LoginEnds = c.loginKey, int64(c.ends)
	request, err := json.Marshal(e)
	if err != nil {
		return AgentInfo{}, hostError(KindConfig, err, "encoding the enrollment: %v", err)
	}
	install := uploadEnrols
	if e.Met.Boot != "" { // an agent was there: see first why it is gone
		install = ""
	}
	p, out, err := c.probe(ctx, bins, request, probeEnrols, install, skip)
	if err != nil {
		return AgentInfo{}, err
	}
	info := AgentInfo{Python: p.python, HostKey: c.hostKey, HostKeyOK: c.verified, Route: c.to.Route, LoginEnds: int64(c.ends)}
	damaged := func() bool {
		_, err := enrol.ParseReply(string(out.Stdout))
		return errors.Is(err, enrol.ErrNoReply)
	}
	if p.installs {
		info.Installed, info.Build = true, short(p.sent)
		return info, c.accept(&info, out)
	}
	newer, keep := wire.NewerRelease(p.found, bins.Version()), p.found != "" && (e.Keep || p.linked && e.AsRoot == nil && e.Replaces != enrol.AnyBuild)
	returned := e.LeaveOlder && wire.OlderRelease(p.found, bins.Version()) && p.found != ""
	if !p.installed && (newer || keep || returned || !p.older(bins, e)) {
		if out, err = c.enrolProgram(ctx, p.home, request); err != nil {
			return info, err
		}
		if err = c.accept(&info, out); keep && err == nil {
			why := "of the agent_upgrade setting"
			if !e.Keep {
				why, info.NeedsRoot = "only root can replace its program", true
			}
			c.verbose("The agent on this host (%s) is not upgraded because %s; run `volant agent upgrade` to install %s", p.found, why, bins.Version())
			return info, nil
		}
		speaks := err == nil && info.Protocol >= wire.MinVersion && info.Protocol <= wire.Version
		if returned && speaks {
			c.verbose("The agent on this host (%s) is older than this controller (%s), but an older controller reinstalled it for this account. Automatic upgrades are suspended for a day; run `volant agent upgrade` to upgrade it now", p.found, bins.Version())
			return info, nil
		}
		if newer || !returned && speaks {
			c.verbose("The agent on this host (%s) is a different build than this controller (%s) and is not known to be older, so it is left in place; run `volant agent upgrade` to replace it", p.found, bins.Version())
			return info, err
		}
	}
	var bin Binary
	if p.installed && !damaged() {
		bin, err = bins.Open(p.goarch)
	} else {
		if gone, err := c.uninstalled(ctx, p, e.Met); err != nil || gone {
			return info, cmp.Or(err, error(hostError(KindRemoved, nil, "The agent was uninstalled from this host while it was in use. It will not be reinstalled during this run.")))
		}
		if !u.begin(ctx, p, e) {
			c.verbose("The agent on this host (%s) is not upgraded now; run `volant agent upgrade` to install %s", p.found, bins.Version())
			if out, err = c.enrolProgram(ctx, p.home, request); err != nil {
				return info, err
			}
			return info, c.accept(&info, out)
		}
		if bin, err = c.choose(bins, p); err != nil {
			return info, err
		}
		if p.found != "" {
			c.verbose("Replacing the agent on this host (%s) with version %s", p.found, bins.Version())
		}
		u.program = p.home + "/bin/volant-agent-" + short(bin)
		if out, err = c.upload(ctx, bin, p, request, uploadEnrols); err != nil {
			return info, err
		}
		info.Installed = true
	}
	if err != nil {
		return info, hostError(KindArch, err, "Reading the agent for %s: %v", p.goarch, err)
	}
	info.Build = short(bin)
	return info, c.accept(&info, out)
}

// enrolProgram gives a request to the program that is installed in home.
func (c *Client) enrolProgram(ctx context.Context, home string, request []byte) (Output, error) {
	return c.script(ctx, probeWithin, shlex.Quote(home+"/bin/volant-agent")+" enrol --home "+shlex.Quote(home), bytes.NewReader(append(request, '\n')))
}

// older tells whether the agent that is there makes way for that of bins.
func (p *probed) older(bins Binaries, e Enrolment) bool {
	return p.found == "" || wire.OlderRelease(p.found, bins.Version()) || e.Replaces == enrol.AnyBuild || e.Replaces != "" && e.Replaces == p.build
}

// verbose says something to those who ask for more words.
func (c *Client) verbose(format string, args ...any) {
	if c.showVerbose != nil {
		c.showVerbose(fmt.Sprintf("<%s> AGENT: "+format, append([]any{c.host}, args...)...))
	}
}

// uninstalled reports whether an agent that this run has met was uninstalled since. After a
// boot, or in a container that was created again, it may be missing for other reasons. One
// that made way for a command such as usermod (see hostagent/idle) may be installed again,
// too.
func (c *Client) uninstalled(ctx context.Context, p *probed, met enrol.Met) (bool, error) {
	home := cmp.Or(p.home, met.Home)
	if met.Boot == "" || home == "" {
		return false, nil
	}
	script := strings.NewReplacer(
		"HOME_DIR", shlex.Quote(home), "MET_DIR", shlex.Quote(cmp.Or(met.Home, p.home)), "MET_BOOT", shlex.Quote(met.Boot),
		"MET_AGO", strconv.FormatInt(time.Since(met.At).Milliseconds()/10, 10),
	).Replace(shellscript.Line(uninstalledScript))
	out, err := c.script(ctx, probeWithin, script, nil)
	return strings.Contains(string(out.Stdout), "VOLANT-UNINSTALLED"), err
}

// uninstalledScript tells whether the agent was uninstalled since it was met.
//
//go:embed uninstalled.sh
var uninstalledScript string

// accept takes the agent's answer from what the host printed.
func (c *Client) accept(info *AgentInfo, out Output) error {
	rep, err := enrol.ParseReply(string(out.Stdout))
	switch {
	case errors.Is(err, enrol.ErrNoReply) && refusesToExecute(string(out.Stderr)):
		return cannotExecute(printed(out))
	case errors.Is(err, enrol.ErrNoReply):
		return hostError(KindStart, err, "The agent on this host did not start: %s", printed(out))
	case err != nil:
		return hostError(KindStart, err, "The agent on this host sent an invalid response: %v", err)
	case rep.BadSettings:
		return hostError(KindStart, errBadSettings, "The agent on this host %s", clip(rep.Error, 500))
	case rep.NotResident:
		return hostError(KindStart, ErrNotResident, "The agent on this host did not start: %s", clip(rep.Error, 500))
	case rep.Error != "":
		return hostError(KindStart, nil, "The agent on this host did not start: %s", clip(rep.Error, 500))
	}
	info.Reply, info.Answered = rep, time.Now()
	info.DialAddress = c.dialAddress(rep.Address, rep.Port)
	return nil
}

// dialAddress is where to reach an agent that has bound address and port; "" if it has no port.
func (c *Client) dialAddress(address string, port int) string {
	if port == 0 {
		return ""
	}
	host := c.dialHost()
	if a := net.ParseIP(address); a != nil && !a.IsUnspecified() && !c.direct {
		host = address
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// uploadScript installs the agent that comes behind the request.
//
//go:embed upload.sh
var uploadScript string

// What an upload ends with.
const (
	uploadEnrols = `printf '%s\n' "$req" | "$n" enrol --home "$d"`
	uploadOnly   = `echo VOLANT-UPLOADED`
)

// switchProgram makes the program $n the installed one in the home $d, and removes the others.
const switchProgram = `ln -sfn "${n##*/}" "$d/bin/volant-agent" || { echo VOLANT-UPLOAD write; exit 1; }; ` +
	`for f in "$d"/bin/volant-agent-*; do [ "$f" = "$n" ] || rm -f "$f"; done`

// upload puts the agent on the host and does what then says.
func (c *Client) upload(ctx context.Context, bin Binary, p *probed, request []byte, then string) (Output, error) {
	install := switchProgram
	if p.onTrial {
		install = ":"
	}
	if p.staged {
		script := fmt.Sprintf(`IFS= read -r req; d=%s; n="$d/bin/volant-agent-%s"; %s; %s`, shlex.Quote(p.home), short(bin), install, then)
		return c.script(ctx, uploadWithin, script, bytes.NewReader(append(request, '\n')))
	}
	packing, body := bin.packedFor(p)
	if !p.gzip {
		raw, err := bin.raw()
		if err != nil {
			return Output{}, hostError(KindUpload, err, "Unpacking the agent for %s: %v", p.goarch, err)
		}
		packing, body = "none\n", raw
	}
	script := strings.NewReplacer("HOME_DIR", shlex.Quote(p.home), "MADE_DIR", shlex.Quote(p.made), "SHORT", short(bin), "DIGEST", bin.SHA256, "SWITCH", install, "ENROL", then).Replace(shellscript.Line(uploadScript))
	out, err := c.script(ctx, uploadWithin, script, io.MultiReader(bytes.NewReader(append(request, '\n')), strings.NewReader(packing), bytes.NewReader(body)))
	if err != nil {
		return out, err
	}
	return out, uploadError(out, bin, p)
}

// script runs a one-line shell script through the host's login shell, whatever
// that is: the shell sees a fixed short command, and sh reads the script from
// standard input up to the newline (read takes no byte more).
func (c *Client) script(ctx context.Context, within time.Duration, script string, stdin io.Reader) (Output, error) {
	if stdin == nil {
		stdin = strings.NewReader("")
	}
	return c.scriptWith(ctx, within, script, stdin, nil)
}

// scriptWith is script with an agent for the host to ask for. That may take uploadWithin.
func (c *Client) scriptWith(ctx context.Context, within time.Duration, script string, stdin io.Reader, agent *agentOnDemand) (Output, error) {
	if strings.ContainsAny(script, "\n\x00") {
		return Output{}, hostError(KindConfig, nil, "A directory on this host has a newline in its name")
	}
	limited, late, cancel := throttle.WithTimer(ctx, within, context.DeadlineExceeded)
	defer cancel()
	if within == uploadWithin {
		stdin = throttle.Reader(limited, stdin)
	}
	in := []io.Reader{strings.NewReader(script + "\n"), stdin}
	var seen func([]byte)
	if agent != nil {
		agent.asked = func() {
			within = uploadWithin
			late.Reset(within)
		}
		defer agent.settle(nil, nil)
		in, seen = append(in, throttle.Reader(limited, agent)), agent.seen
	}
	out, err := c.run(limited, `exec /bin/sh -c 'IFS= read -r l && eval "$l"'`, io.MultiReader(in...), maxChatter, seen)
	if err != nil && ctx.Err() == nil && limited.Err() != nil {
		return out, hostError(KindTimeout, err, "The login succeeded, but the agent installation did not finish within %s: %s", within, printed(out))
	}
	return out, err
}

// short is the part of the digest that names the file on the host.
func short(b Binary) string {
	if len(b.SHA256) < 16 {
		return b.SHA256
	}
	return b.SHA256[:16]
}

// printed is the host's output for an error message.
func printed(out Output) string {
	text := strings.TrimSpace(string(out.Stderr))
	if text == "" {
		text = strings.TrimSpace(string(out.Stdout))
	}
	if text == "" {
		return fmt.Sprintf("it exited with status %d and no output", out.Code)
	}
	return clip(text, 500)
}

// clip shortens to n bytes and drops control characters, which terminals would obey.
func clip(s string, n int) string {
	s = strings.Map(func(r rune) rune {
		if r < ' ' && r != '\n' && r != '\t' || r == 0x7f || r >= 0x80 && r < 0xa0 {
			return -1
		}
		return r
	}, strings.ToValidUTF8(s, "?"))
	return shorten.Text(s, n, "...")
}
