package bootstrap

import (
	"cmp"
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"io"
	"strconv"
	"strings"
	"time"

	"volant/internal/agenthome"
	"volant/internal/py/shlex"
	"volant/internal/rootcopy"
	"volant/internal/shellscript"
	"volant/internal/throttle"
	"volant/wire"
	"volant/wire/hosttrial"
)

// trialScript uploads the agent's program, runs its command trial, and removes it.
//
//go:embed trial.sh
var trialScript string

// probeLooks is what a probe ends with that leaves the host as it is.
const probeLooks = "exit 0"

// Placement is where the probe would install the agent.
type Placement struct {
	Home    string   `json:"home,omitempty"`
	Refused []string `json:"refused,omitempty"` // directories, with the reasons
	// NeedsRoot says that the login could keep an agent's data, but not its program.
	NeedsRoot bool `json:"needs_root,omitempty"`
	// RootCopy says that root has installed the program.
	RootCopy bool `json:"root_copy,omitempty"`
	// OtherBuild is the version of an installed agent that is not the controller's.
	OtherBuild string `json:"other_build,omitempty"`
}

// Try runs the agent's program where EnsureAgent would install it, and leaves no file. It calls
// listening with the result while the program accepts handshakes at address, which is "" if it
// does not. Its errors are those of EnsureAgent.
func (c *Client) Try(ctx context.Context, bins Binaries, r hosttrial.Request, listening func(t *hosttrial.Result, address string)) (where Placement, err error) {
	request, err := json.Marshal(r) //nolint:gosec // for standard input only
	if err != nil {
		return where, hostError(KindConfig, err, "encoding the request: %v", err)
	}
	err = c.place(ctx, bins, Enrolment{}, func(skip []string) error {
		p, _, err := c.probe(ctx, bins, nil, probeLooks, "", skip)
		if err != nil {
			return err
		}
		needsRoot := p.home == "" && p.writable && p.uid != "0"
		where = Placement{Home: clip(p.home, 300), Refused: p.reasons(), NeedsRoot: needsRoot, RootCopy: p.linked, OtherBuild: p.found}
		bin, err := c.choose(bins, p)
		if err != nil {
			return err
		}
		return c.runTrial(ctx, bin, p, request, listening)
	})
	return where, err
}

// runTrial is one attempt of Try.
func (c *Client) runTrial(ctx context.Context, bin Binary, p *probed, request []byte, listening func(*hosttrial.Result, string)) error {
	script, body, err := trialCommand(bin, p)
	if err != nil {
		return hostError(KindUpload, err, "Unpacking the agent for %s: %v", p.goarch, err)
	}
	upload, cancel := throttle.WithTimeout(ctx, uploadWithin, context.DeadlineExceeded)
	defer cancel()
	st, err := c.stream(upload, script, body)
	if err != nil {
		return err
	}
	defer st.finish()
	if _, out, err := st.untilWithin(ctx, uploadWithin, "VOLANT-UPLOADED"); err != nil {
		return cmp.Or(ctx.Err(), uploadError(out, bin, p), error(hostError(KindUpload, err, "Uploading the agent failed: %s", printed(out))))
	}

	_, _ = st.Write(append(request, '\n')) // a failure shows in the missing reply
	line, out, err := st.untilWithin(ctx, probeWithin, hosttrial.Mark)
	if err != nil {
		return c.accept(new(AgentInfo), Output{Stderr: st.stderr.Bytes(), Code: out.Code}) // it finds no reply
	}
	t := new(hosttrial.Result)
	if err := json.Unmarshal([]byte(line[len(hosttrial.Mark):]), t); err != nil {
		return hostError(KindStart, err, "The agent on this host sent an invalid response: %v", err)
	}
	listening(t, c.dialAddress(t.Address, t.Port))
	return nil
}

// trialCommand returns the script of a trial and its input. A program that is installed is used.
func trialCommand(bin Binary, p *probed) (script string, body []byte, err error) {
	if p.installed {
		program := shlex.Quote(p.home + "/bin/volant-agent-" + short(bin))
		return "echo; echo VOLANT-UPLOADED; exec " + program + " trial --home " + shlex.Quote(p.home), nil, nil
	}
	packing, body := bin.packedFor(p)
	unpack := strings.TrimSpace(packing) + " -dc"
	if !p.gzip {
		unpack = "cat"
		body, err = bin.raw()
	}
	script = strings.NewReplacer(
		"HOME_DIR", shlex.Quote(p.home), "RUN_NAME", agenthome.TransientPrefix+strings.ToLower(rand.Text()[:12]),
		"SHORT", short(bin), "DIGEST", bin.SHA256, "SIZE", strconv.Itoa(len(body)), "UNPACK", unpack,
	).Replace(shellscript.Line(trialScript))
	return script, body, err
}

// finish ends the command's input and waits for it to clean up. The connection stays open.
func (st *stream) finish() {
	ended := make(chan struct{})
	go func() { // ends with the command or the connection
		defer close(ended)
		_ = st.in.Close()
		_, _ = io.CopyN(io.Discard, st.out, maxChatter)
	}()
	select {
	case <-ended:
	case <-time.After(bridgeWithin):
	}
	st.free()
}

// TryRoot becomes root as it would to install the agent's program, and installs nothing. It
// reports whether root has a directory that lets the program run.
func (c *Client) TryRoot(ctx context.Context, become *wire.Become) (hasDirectory bool, err error) {
	line := `for b in ` + strings.Join(rootcopy.Bases, " ") + `; do t=$(mktemp "$b/.volant.XXXXXX") || continue; ` +
		`echo '#!/bin/sh' > "$t" && chmod 700 "$t" && "$t" && echo VOLANT-RUNS; rm -f "$t"; done` + "\n"
	said, err := c.asRoot(ctx, Enrolment{AsRoot: become}, line, nil)
	return strings.Contains(said, "VOLANT-RUNS"), err
}
