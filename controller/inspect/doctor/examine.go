// Package doctor implements `volant agent doctor`: it tells what will work on hosts, and changes
// nothing there.
//
//	Examiner.Examine  logs in to a host and collects Observations
//	Diagnose          turns them into a Finding for each feature, without I/O
//	Report            groups equal hosts, and writes text or JSON
package doctor

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net"
	"strings"

	"volant/bootstrap"
	"volant/bootstrap/enrol"
	"volant/controller/link/fleet"
	"volant/internal/shorten"
	"volant/wire"
	"volant/wire/becomecmd"
	"volant/wire/hosttrial"
	"volant/wire/session"
)

// Host is a host to examine, with its settings.
type Host struct {
	Target  fleet.Target
	Become  *wire.Become // how it becomes root; nil if it logs in as root
	Pythons []string     // the candidates for Python, in order
	NoAgent bool         // agent is set to none
}

// Observations are what is known of a host. Failures are texts, without secrets.
type Observations struct {
	Settings Settings         `json:"settings"`
	Survey   bootstrap.Survey `json:"host"`

	Placement bootstrap.Placement `json:"placement"`
	// Failure says why the agent's program did not run, and FailureKind is its kind.
	Failure     string         `json:"failure,omitempty"`
	FailureKind bootstrap.Kind `json:"failure_kind,omitempty"`
	// NoAgentFits says that such a failure makes a run fall back to ansible-core.
	NoAgentFits bool `json:"no_agent_fits,omitempty"`

	Trial    *hosttrial.Result `json:"trial,omitempty"`     // nil if the program did not run
	UDP      bool              `json:"udp"`                 // a QUIC handshake with it succeeded
	UDPError string            `json:"udp_error,omitempty"` // why it did not
	Hung     bool              `json:"hung,omitempty"`      // the running agent does not respond
	// BridgeError says why the running agent cannot be reached through SSH.
	BridgeError string `json:"bridge_error,omitempty"`
	// Stranded says that an agent is running in one of the directories that Placement refused.
	Stranded bool `json:"stranded,omitempty"`
	// Outdated says that the installed agent is older, and that runs do not upgrade it.
	Outdated bool `json:"outdated,omitempty"`

	Become *ShellBecome `json:"become,omitempty"` // nil if there is a Trial, or it was not tried
}

// Settings are what the controller's configuration says of a host.
type Settings struct {
	Agent        string `json:"agent"` // resident, transient or none
	Fallback     bool   `json:"agent_fallback"`
	Port         int    `json:"agent_port,omitempty"`
	FixedAddress bool   `json:"agent_listen_address,omitempty"`
	NoUDP        bool   `json:"agent_listen_none,omitempty"`
	Undo         bool   `json:"undo"`
	BecomeMethod string `json:"become_method,omitempty"`
	Password     bool   `json:"has_become_password"`
	Core         string `json:"ansible_core,omitempty"`
	// ConfinedBy names the option of ssh that keeps traffic inside SSH.
	ConfinedBy string `json:"confined_by,omitempty"`
	// Remembered is the cause of a fallback that runs still use.
	Remembered string `json:"remembered_fallback,omitempty"`
}

// Values of Settings.Agent.
const (
	resident  = "resident"
	transient = "transient"
	none      = "none"
)

// ShellBecome is the result of becoming root without the agent's program.
type ShellBecome struct {
	Error           string `json:"error,omitempty"`
	MissingPassword bool   `json:"missing_password,omitempty"`
	NeedsTerminal   bool   `json:"needs_terminal,omitempty"`
	HasDirectory    bool   `json:"has_directory"` // root could install the program
}

// Examiner examines hosts. It is safe for concurrent use.
type Examiner struct {
	Agents            bootstrap.Binaries
	Core              string // the version of ansible-core; "" if there is none
	Undo              bool   // the configuration keeps undo data
	StateDir, Release string // to find remembered fallbacks
	// Hide removes secrets from text.
	Hide func(string) string

	shared bootstrap.Shared
}

// Examine logs in to a host and observes it. It fails if it cannot run a command there.
func (e *Examiner) Examine(ctx context.Context, h Host) (*Observations, error) {
	h.Target.SSH.Shared = &e.shared
	c, err := bootstrap.Dial(ctx, h.Target.SSH)
	if err != nil {
		return nil, err
	}
	defer c.Close() //nolint:errcheck // the observations are complete

	o := &Observations{Settings: e.settings(ctx, h)}
	if h.Target.Enrol.Listen == "" {
		o.Settings.ConfinedBy = c.Destination().ConfinedBy
	}
	if o.Survey, err = c.Survey(ctx, h.Pythons); err != nil {
		return nil, err
	}
	become := h.Become
	if become != nil {
		if _, err := becomecmd.New(becomecmd.ParamsOf(become), nil); err != nil {
			become = nil // a plugin in Python, which only a run can load
		}
	}
	if !h.NoAgent {
		e.tryProgram(ctx, c, h.Target.Enrol, become, o)
	}
	if isRunning := o.Trial != nil && o.Trial.Running != ""; isRunning {
		if o.Hung, err = AgentHangs(ctx, c, o.Placement.Home); err != nil {
			o.BridgeError = e.Text(err.Error())
		}
	} else if o.Trial != nil && len(o.Placement.Refused) > 0 {
		o.Stranded = hasRunningAgent(ctx, c)
	}
	if installed := o.Placement.OtherBuild; installed != "" && h.Target.Enrol.Keep {
		o.Outdated = wire.OlderRelease(installed, wire.Release())
	}
	if o.Trial == nil && become != nil && o.Survey.First("uid") != "0" {
		o.Become = e.tryShellBecome(ctx, c, become)
	}
	return o, ctx.Err()
}

// hasRunningAgent asks the installed program, wherever it is.
func hasRunningAgent(ctx context.Context, c *bootstrap.Client) bool {
	var status struct{ Serving *struct{} }
	out, err := c.Agent(ctx, "status", "--json")
	return err == nil && json.Unmarshal(out.Stdout, &status) == nil && status.Serving != nil
}

func (e *Examiner) settings(ctx context.Context, h Host) Settings {
	t := h.Target
	s := Settings{Agent: resident, Fallback: t.Fallback != fleet.NoFallback, Port: t.Enrol.Port, Undo: e.Undo, Core: e.Core}
	s.NoUDP = t.Enrol.Listen == "none"
	s.FixedAddress = t.Enrol.Listen != "" && !s.NoUDP
	if h.NoAgent {
		s.Agent = none
	} else if t.Transient == enrol.TransientAlways {
		s.Agent = transient
	}
	if h.Become != nil {
		s.BecomeMethod, s.Password = h.Become.Method, h.Become.Password != ""
	}
	if chosen := fleet.ChoiceOf(ctx, e.StateDir, e.Release, t); chosen != nil && s.Fallback {
		s.Remembered = e.Text(chosen.Cause)
	}
	return s
}

// tryProgram runs the agent's program on the host, and meanwhile tries to reach it over UDP.
func (e *Examiner) tryProgram(ctx context.Context, c *bootstrap.Client, agent enrol.Request, become *wire.Become, o *Observations) {
	request := hosttrial.Request{Port: agent.Port, Listen: agent.Listen, Become: become}
	if o.Settings.Agent == transient || o.Settings.ConfinedBy != "" {
		request.Listen = "none"
	}
	var err error
	o.Placement, err = c.Try(ctx, e.Agents, request, func(t *hosttrial.Result, address string) {
		if address != "" {
			if err := handshake(ctx, address, t.Key); err != nil {
				o.UDPError = e.Text(err.Error())
			} else {
				o.UDP = true
			}
		}
		t.Key, t.Address = nil, ""
		for _, text := range []*string{&t.Running, &t.HomeError, &t.StartError, &t.Unit, &t.NoUnit, &t.BecomeError, &t.OtherLimits} {
			*text = e.Text(*text)
		}
		if t.Root != nil {
			t.Root.ServiceDir = e.Text(t.Root.ServiceDir)
		}
		o.Trial = t
	})
	if err == nil {
		return
	}
	o.Failure, o.NoAgentFits = e.Text(err.Error()), bootstrap.Lasting(err) != nil
	if failure, ok := errors.AsType[*bootstrap.Error](err); ok {
		o.FailureKind = failure.Kind
	}
}

func (e *Examiner) tryShellBecome(ctx context.Context, c *bootstrap.Client, become *wire.Become) *ShellBecome {
	hasDirectory, err := c.TryRoot(ctx, become)
	if err == nil {
		return &ShellBecome{HasDirectory: hasDirectory}
	}
	text := err.Error()
	fault, isFault := errors.AsType[*wire.Fault](err)
	return &ShellBecome{
		Error:           e.Text(text),
		MissingPassword: isFault && fault.Code == wire.FaultPassword && become.Password == "",
		NeedsTerminal:   strings.Contains(text, "tty") || strings.Contains(text, "terminal"),
	}
}

// Text makes a message, which may quote a host, one short line without secrets.
func (e *Examiner) Text(message string) string {
	const maxText = 600
	line := strings.Join(strings.Fields(e.Hide(message)), " ")
	return shorten.Text(line, maxText, "...")
}

// handshake returns nil if the owner of a key answers a QUIC handshake at address. It uses a new
// key, so that no agent accepts the connection.
func handshake(ctx context.Context, address string, owner ed25519.PublicKey) error {
	remote, err := net.ResolveUDPAddr("udp", address)
	if err != nil {
		return err
	}
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	id, err := session.NewIdentity(key)
	if err != nil {
		return err
	}
	network := "udp6"
	if remote.IP.To4() != nil {
		network = "udp4"
	}
	udp, err := net.ListenUDP(network, nil)
	if err != nil {
		return err
	}
	endpoint := session.NewEndpoint(udp, id)
	defer endpoint.Close() //nolint:errcheck // nothing was sent but the handshake
	if _, err := endpoint.Dial(ctx, remote, owner); err != nil && !errors.Is(err, session.ErrNotServed) {
		return err
	}
	return nil
}
