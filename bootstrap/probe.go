package bootstrap

import (
	"bytes"
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/klauspost/compress/gzip"

	"volant/internal/agenthome"
	"volant/internal/py/shlex"
	"volant/internal/rootcopy"
	"volant/internal/shellscript"
)

// probed is what the probe found on a host.
type probed struct {
	system, machine string // uname -s, -m
	goarch          string // "" when there is no agent for it
	uid             string
	home            string // the agent's directory: writable, lets programs run; "" none
	made            string // the topmost directory that the probe created for it
	linked          bool   // the program there is a link to root's copy
	staged          bool   // root has the wanted program too, and the home has a link to it
	writable        bool   // a refused directory could be the home if root had a copy
	rootFailed      bool   // root could not install that copy
	freeKiB         int64  // there; -1 unknown
	installed       bool   // the wanted agent is there and has enrolled this controller
	installs        bool   // there was none, and the host has installed the one it was sent in the same command
	wants           string // the short digest of that agent
	sent            Binary // that agent
	found           string // version of another agent that is there
	build           string // and the first 16 hex digits of its SHA-256
	onTrial         bool   // that agent stays installed until its replacement is confirmed
	gzip, zstd      bool
	python          string
	refused         []string // candidate directories and why not
}

// probeSource looks at the host and, where the wanted agent is there, enrols.
//
//go:embed probe.sh
var probeSource string

var probeScript = agenthome.Script + rootcopy.CheckScript + probeSource

// probeEnrols is what the probe ends with when the wanted agent is there.
const probeEnrols = `exec "$x" enrol --home "$d"`

// architectures maps uname -m to GOARCH. The agent is static, so only the kernel matters:
// the arm64 agent also serves a 32-bit user space on a 64-bit kernel.
var architectures = map[string]string{
	"x86_64": "amd64", "amd64": "amd64", "aarch64": "arm64", "arm64": "arm64",
	"armv6l": "arm", "armv7l": "arm", "armv8l": "arm",
}

// probe looks at the host. Where the wanted agent is there, it does what then
// says, with the request on its standard input. Where there is no agent at all and install is
// not empty, it uploads the agent and does what install says. The directories in skip are no
// candidates.
func (c *Client) probe(ctx context.Context, bins Binaries, request []byte, then, install string, skip []string) (*probed, Output, error) {
	var wanted strings.Builder
	agent := &agentOnDemand{agents: map[string]Binary{}, settled: make(chan struct{})}
	for machine, arch := range architectures {
		bin, err := bins.Open(arch)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, Output{}, hostError(KindArch, err, "Reading the agent for %s: %v", arch, err)
		}
		fmt.Fprintf(&wanted, "%s) w=%s; sum=%s; need=%d;; ", machine, short(bin), bin.SHA256, bin.room()>>10+1)
		agent.agents[short(bin)] = bin
	}
	may, upload := "false", ":"
	if install != "" {
		may = "true"
		upload = strings.NewReplacer("HOME_DIR", `"$d"`, "MADE_DIR", `"$made"`, "SHORT", "$w", "DIGEST", `"$sum"`, "ENROL", install, "SWITCH", switchProgram).Replace(shellscript.Line(uploadScript))
	}
	script := strings.NewReplacer("ENROL", then, "WANTED) ;; ", wanted.String(), "RANDOM_NAME", strings.ToLower(rand.Text()[:12]),
		"SKIPPED", shlex.Quote("|"+strings.Join(skip, "|")+"|"), "ROOT_BASES", strings.Join(rootcopy.Bases, " "),
		"ONLY_LOOKS", strconv.FormatBool(then == probeLooks), "MAY_INSTALL", may, "INSTALL", upload).Replace(shellscript.Line(probeScript))
	out, err := c.scriptWith(ctx, probeWithin, script, bytes.NewReader(append(request, '\n')), agent)
	if err != nil {
		return nil, out, err
	}
	p, err := parseProbe(string(out.Stdout))
	if err == nil && p.installs {
		p.sent = agent.sent()
		return p, out, uploadError(out, p.sent, p)
	}
	if err != nil && c.pipe != "" {
		return nil, out, hostError(KindNoise, errors.Join(ErrNoShell, err), "Failed to connect to the host via %s: %s", c.pipe, printed(out))
	}
	if err != nil {
		return nil, out, hostError(KindNoise, err, "The login shell of %s on this host does not run commands correctly: %s", c.s.user, printed(out))
	}
	return p, out, nil
}

// parseProbe reads what probeScript printed, whatever login scripts printed around it.
func parseProbe(text string) (*probed, error) {
	_, rest, ok := strings.Cut(text, "VOLANT-PROBE-BEGIN\n")
	if !ok {
		return nil, errors.New("the output has no start marker")
	}
	facts, _, ok := strings.Cut(rest, "VOLANT-PROBE-END")
	if !ok {
		return nil, errors.New("the output has no end marker")
	}
	p := &probed{freeKiB: -1}
	for line := range strings.Lines(facts) {
		name, value, _ := strings.Cut(strings.TrimRight(line, "\r\n"), " ")
		switch name {
		case "system":
			p.system = clip(value, 64)
		case "machine":
			p.machine = clip(value, 64)
		case "uid":
			p.uid = value
		case "gzip":
			p.gzip = true
		case "zstd":
			p.zstd = true
		case "python":
			p.python = clip(value, 256)
		case "home":
			p.home = value
		case "made":
			p.made = value
		case "linked":
			p.linked = true
		case "trial":
			p.onTrial = true
		case "staged":
			p.staged = true
		case "writable":
			p.writable = true
		case "free":
			if n, err := strconv.ParseInt(value, 10, 64); err == nil && n >= 0 && n < 1<<50 {
				p.freeKiB = n
			}
		case "installed":
			p.installed = true
		case "installs":
			p.installs, p.wants = true, value
		case "found":
			p.found = clip(value, 64)
		case "build":
			p.build = clip(value, 64)
		case "refused":
			if value = clip(value, 300); len(p.refused) < 16 && !slices.Contains(p.refused, value) {
				p.refused = append(p.refused, value)
			}
		}
	}
	if p.system == "Linux" {
		p.goarch = architectures[p.machine]
	}
	return p, nil
}

// raw is the executable itself.
func (b Binary) raw() ([]byte, error) {
	z, err := gzip.NewReader(bytes.NewReader(b.Gzip))
	if err != nil {
		return nil, err
	}
	out := bytes.NewBuffer(make([]byte, 0, min(b.Size, maxBinary)+bytes.MinRead))
	_, err = out.ReadFrom(io.LimitReader(z, b.Size+1))
	return out.Bytes(), err
}
