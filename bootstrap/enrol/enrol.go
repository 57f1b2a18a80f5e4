// Package enrol is the contract between the bootstrap over SSH and the agent
// binary: what the controller sends to `volant-agent enrol` on its standard
// input, and what that answers on its standard output. It imports nothing heavy
// so that the agent can use it without carrying an SSH client.
//
// The exchange, within one SSH channel:
//
//	controller                                     host
//	  exec: BINARY enrol --home DIR            ->
//	  stdin: one line of JSON, a Request       ->  volant-agent enrol
//	                                                 - when no agent serves DIR, or an older one does:
//	                                                   starts `serve --home DIR` in a new session
//	                                                   (double fork), waits until it listens
//	                                                 - adds or renews the controller's key
//	                                           <-  stdout: Mark, one line of JSON, a Reply
//
// Whatever precedes Mark on standard output is noise of login scripts and is
// skipped. The agent that was started owns no descriptor of the SSH session.
package enrol

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"volant/wire"
)

// Mark begins the line that carries a Reply.
const Mark = "VOLANT-ENROL "

// BridgeMark is the line behind which the output of `volant-agent bridge` is
// datagrams of the agent that serves the home.
const BridgeMark = "VOLANT-BRIDGE"

// MaxLine bounds a Request or Reply line, in bytes.
const MaxLine = 64 << 10

// Request is what a controller asks of an agent over SSH, as one line of JSON.
type Request struct {
	Controller ed25519.PublicKey `json:"controller"`         // the key to serve
	Name       string            `json:"name,omitempty"`     // who that is, for people: "user@machine"
	TTLSeconds int64             `json:"ttl,omitempty"`      // lease of the enrolment; 0: the agent's default of 30 days
	Port       int               `json:"port,omitempty"`     // UDP port to bind; 0: keep the one in use, else a free one above 20000
	Listen     string            `json:"listen,omitempty"`   // address to bind; "": the one the SSH session arrived at; "none": no socket
	Restart    bool              `json:"restart,omitempty"`  // replace a running agent even when it is current
	NoUnit     bool              `json:"no_unit,omitempty"`  // do not install a systemd unit
	Protocol   int               `json:"protocol,omitempty"` // the controller's wire version
	// LoginKey is the fingerprint (SHA256:...) of the key by which this SSH session
	// was let in; "": by something else, or not known.
	LoginKey string `json:"login_key,omitempty"`
	// LoginEnds is when the first certificate of this SSH session ends, including those for jump
	// hosts, in Unix seconds. It is zero if none is known, and in the past if the end is unknown.
	LoginEnds int64 `json:"login_ends,omitempty"`
	// Confined says that this controller stays inside SSH, as behind a proxy. The agent then has
	// a port only while another controller may use it.
	Confined bool `json:"confined,omitempty"`
	// KeepPort says that a confined controller leaves the port of a running agent open.
	KeepPort bool `json:"keep_port,omitempty"`
	// Call is a server that the agent is to call from now on, as hostagent/home.Call has it.
	Call json.RawMessage `json:"call,omitempty"`
	// Passive is for a controller that only listens. It installs and upgrades nothing, and
	// leaves it to systemd to start an agent that has a unit.
	Passive bool `json:"passive,omitempty"`
	// Limits are those of the agent's own work.
	Limits Limits `json:"limits,omitzero"`
	// Met tells where this run has met the agent before. It is not sent. An agent that has
	// disappeared since was uninstalled and is not installed again.
	Met Met `json:"-"`
	// Transient makes the process that reads this request the agent, for as long
	// as its standard input lasts: behind the Reply, QUIC datagrams travel on its
	// standard input and output. "always", or "absent": only where no agent serves.
	Transient string `json:"transient,omitempty"`
	// NoInstall makes a transient agent leave no program on a host that has none.
	NoInstall bool `json:"no_install,omitempty"`
	// Replaces is for the bootstrap alone: the build of the agent, as the first 16
	// hex digits of its SHA-256, that makes way for the controller's though nothing
	// tells which is the newer. AnyBuild: whatever is there.
	Replaces string `json:"-"`
	// Keep, for the bootstrap alone, too, leaves the agent that is there, whatever its
	// build, as long as controller and agent have a version of the protocol in common.
	Keep bool `json:"-"`
	// LeaveOlder, for the bootstrap alone, leaves an older agent: it took the place of ours,
	// and would do so again.
	LeaveOlder bool `json:"-"`
	// MayReplace, for the bootstrap alone, is asked before a working program is replaced, and may
	// block. If it agrees, the new program is put on trial; see Reply.Trial. nil replaces at once.
	MayReplace func(context.Context) bool `json:"-"`
	// AsRoot, for the bootstrap alone, is how the play becomes root; nil if it does not.
	AsRoot *wire.Become `json:"-"`
	// RootCopyOnly limits AsRoot to replacing a program that root has installed.
	RootCopyOnly bool `json:"-"`
}

// Limits is hostagent/limits.Limits: zero selects the default, and a negative value no limit.
type Limits struct {
	CPUs   int   `json:"cpus,omitempty"`
	Memory int64 `json:"memory,omitempty"` // bytes
}

// AnyBuild is a value of Request.Replaces.
const AnyBuild = "any"

// Met is an agent that was met. Its zero value is none.
type Met struct {
	Boot string    // the host's boot id then
	Home string    // the agent's directory
	At   time.Time // when the link came up
}

// Values of Request.Transient.
const (
	TransientAlways = "always"
	TransientAbsent = "absent"
)

// Reply is what the agent answers, as Mark followed by one line of JSON.
type Reply struct {
	Agent    ed25519.PublicKey `json:"agent"`             // the agent's key, to be pinned
	Port     int               `json:"port"`              // UDP port it listens on; 0 with Listen "none"
	Address  string            `json:"address,omitempty"` // address it is bound to; "" or unspecified: all
	BootID   string            `json:"boot_id"`           // /proc/sys/kernel/random/boot_id
	Machine  string            `json:"machine,omitempty"` // hash of machine-id
	Version  string            `json:"version"`           // of the serving agent
	Protocol int               `json:"protocol"`          // wire version of the serving agent
	PID      int               `json:"pid"`               // of the serving agent
	Home     string            `json:"home"`              // its directory
	Started  bool              `json:"started"`           // this call started it
	// Connection is SSH_CONNECTION of this login; empty from earlier releases.
	Connection string `json:"connection,omitempty"`
	// LoginLeft is the time until the key or certificate of this login ends by the host's clock. It
	// is zero if no end is known.
	LoginLeft time.Duration `json:"login_left,omitempty"`
	// Trial is the path of the serving agent's program while its upgrade awaits confirmation.
	// Without `Trial confirm-upgrade`, the host returns to the previous program after a minute.
	Trial string `json:"trial,omitempty"`
	// Transient says that the process that answers is the agent: datagrams follow.
	Transient bool   `json:"transient,omitempty"`
	Unit      string `json:"unit,omitempty"`    // what keeps it alive: "system" or "user" unit of systemd, "" nothing
	Session   bool   `json:"session,omitempty"` // it ends with the SSH session that started it, which therefore has to stay open
	Error     string `json:"error,omitempty"`   // why it could not be done; the fields above are then empty
	// BadSettings says that Error is due to the request, and that a running agent was left alone.
	BadSettings bool `json:"bad_settings,omitempty"`
	// NotResident says that Error is about starting the agent, so a transient one may still work.
	NotResident bool `json:"not_resident,omitempty"`
}

// WriteReply writes r as the agent does: a newline, so that a prompt left by a
// login script cannot hide the mark, then Mark and the JSON.
func WriteReply(w io.Writer, r Reply) error {
	b, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("encoding reply: %w", err)
	}
	_, err = fmt.Fprintf(w, "\n%s%s\n", Mark, b)
	return err
}

// ReadRequest reads one Request line from r, byte by byte so that nothing
// behind it is consumed.
func ReadRequest(r io.Reader) (Request, error) {
	var req Request
	line, err := readLine(r)
	if err != nil {
		return req, fmt.Errorf("reading request: %w", err)
	}
	if err := json.Unmarshal(line, &req); err != nil {
		return req, fmt.Errorf("decoding request: %w", err)
	}
	if len(req.Controller) != ed25519.PublicKeySize {
		return req, fmt.Errorf("decoding request: controller key has %d bytes, not %d", len(req.Controller), ed25519.PublicKeySize)
	}
	return req, nil
}

// ParseReply finds and decodes the Reply in out, everything a host printed.
// ErrNoReply when there is no mark in it.
func ParseReply(out string) (Reply, error) {
	var rep Reply
	_, rest, ok := strings.Cut(out, Mark)
	if !ok {
		return rep, ErrNoReply
	}
	line, _, _ := strings.Cut(rest, "\n")
	if len(line) > MaxLine {
		return rep, fmt.Errorf("decoding reply: line of %d bytes", len(line))
	}
	if err := json.Unmarshal([]byte(line), &rep); err != nil {
		return rep, fmt.Errorf("decoding reply: %w", err)
	}
	if rep.Error == "" && len(rep.Agent) != ed25519.PublicKeySize {
		return rep, fmt.Errorf("decoding reply: agent key has %d bytes, not %d", len(rep.Agent), ed25519.PublicKeySize)
	}
	return rep, nil
}

// ErrNoReply is returned when the host's output has no Reply: the agent did not run, or its
// output was lost.
var ErrNoReply = errors.New("no reply from the agent")

func readLine(r io.Reader) ([]byte, error) {
	var line []byte
	var b [1]byte
	for len(line) <= MaxLine {
		n, err := r.Read(b[:])
		if n == 1 {
			if b[0] == '\n' {
				return line, nil
			}
			line = append(line, b[0])
			continue
		}
		if err == io.EOF && len(line) > 0 {
			return line, nil
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("line longer than %d bytes", MaxLine)
}
