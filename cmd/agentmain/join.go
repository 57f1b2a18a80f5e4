package agentmain

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"volant/bootstrap/enrol"
	"volant/hostagent/home"
	"volant/hostagent/hostenv"
	"volant/internal/py/shlex"
	"volant/wire"
	"volant/wire/outbound"
)

// joinCmd is the last step of the command that `volant agent enroll` prints.
type joinCmd struct {
	homeFlag
	Proof   string         `help:"Send this file to the server's admit command: UTF-8 text of at most 12 KiB." placeholder:"FILE"`
	Wait    bool           `help:"Wait until the jobs of the enrollment link have configured this host."`
	Timeout *time.Duration `help:"How long --wait waits. The default is 30m." placeholder:"DURATION"`
}

const (
	maxJoin    = 64 << 10
	joinWithin = time.Minute      // for the server to answer the agent
	waitWithin = 30 * time.Minute // for that and the host's jobs
)

// Validate is called by the parser.
func (c *joinCmd) Validate() error {
	if c.Timeout != nil && (!c.Wait || *c.Timeout <= 0) {
		return errors.New("--timeout requires --wait and a positive duration")
	}
	return nil
}

func (c *joinCmd) timeout() time.Duration {
	switch {
	case c.Timeout != nil:
		return *c.Timeout
	case c.Wait:
		return waitWithin
	}
	return joinWithin
}

// Run installs the agent without a port, and waits until the server has admitted it.
func (c *joinCmd) Run() error {
	text, err := io.ReadAll(io.LimitReader(os.Stdin, maxJoin))
	if err != nil {
		return fmt.Errorf("reading the server's enrollment data: %w", err)
	}
	var call home.Call
	if err := json.Unmarshal(text, &call); err != nil {
		return fmt.Errorf("reading the server's enrollment data: %w", err)
	}
	if err := call.Check(); err != nil {
		return err
	}
	call.Proxy = takeProxy(call.Addresses[0])
	proof, err := c.readProof()
	if err != nil {
		return err
	}
	h, err := c.home()
	if err != nil {
		return err
	}
	if err := checkExecution(h); err != nil {
		return err
	}
	exe, err := copySelf(h, Name)
	if err != nil {
		return err
	}
	if home.FapolicydRuns() {
		fmt.Fprintln(os.Stderr, "Warning: fapolicyd is running. Its usual rules stop an outbound agent from starting its own program, which become and lockout reverts need. Manage this host over SSH instead.")
	}
	if hostenv.FIPS() {
		fmt.Fprintln(os.Stderr, "Warning: this host is in FIPS mode, but the agent's cryptography is not FIPS-validated and ignores the host's crypto policy.")
	}
	if _, err := h.LoadKey(home.MachineHash()); err != nil { // forgets what a cloned home knows, before the call is added
		return err
	}
	if err := errors.Join(home.ForgetJoin(h), home.ForgetDeparture(h, call.Relay)); err != nil {
		return err
	}
	if proof != "" { // first, because a running agent connects as soon as the call is added
		if err := home.ProofFile.Save(h, call.Relay, proof); err != nil {
			return err
		}
	}
	interrupted, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	if c.Wait {
		if err := home.WaitFile.Save(h, call.Relay, c.timeout()); err != nil {
			return err
		}
		defer home.WaitFile.Remove(h) //nolint:errcheck // the agent then asks once in vain for each connection
	}
	if err := h.AddCall(call); err != nil {
		return err
	}
	_ = os.Remove(h.Path(home.JoinedFile)) // of an earlier call
	e := home.Enrolment{Local: true, Joining: true, Listen: "none", Restart: true}
	if s := h.Serving(); s != nil && s.Port != 0 { // controllers still connect to it directly
		e.Listen = s.Listen
	}
	ctx, cancel := context.WithTimeout(interrupted, enrolTimeout)
	defer cancel()
	for _, k := range call.Controllers {
		e.Controller, e.Name = k.Key, k.Name
		if _, _, err := h.Enrol(ctx, exe, wire.Release(), e); err != nil {
			return err
		}
		e.Restart = false
	}
	warnUnlessStartedAtBoot(h)
	return c.await(interrupted, h, call)
}

// checkExecution refuses a home on a noexec mount. The home need not exist yet.
func checkExecution(h home.Home) error {
	var fs unix.Statfs_t
	dir := string(h)
	for unix.Statfs(dir, &fs) != nil && dir != "/" {
		dir = filepath.Dir(dir)
	}
	if fs.Flags&unix.ST_NOEXEC != 0 {
		return fmt.Errorf("the agent cannot be installed in %s, which is mounted noexec; mount a file system that allows execution there", h)
	}
	return nil
}

// warnUnlessStartedAtBoot tells the user if nothing starts the agent after a reboot.
func warnUnlessStartedAtBoot(h home.Home) {
	s := h.Serving()
	if s == nil || s.Unit != "" {
		return
	}
	installed, err := h.SystemFiles().InstallBootService()
	if installed {
		return
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "volant-agent:", err)
	}
	fmt.Fprintf(os.Stderr, "Warning: The agent has no systemd unit or OpenRC service, so this host is unreachable after a reboot.\n"+
		"Run this command at boot, for example with @reboot in the crontab:\n  %s start --home %s\n",
		shlex.Quote(h.Path("bin/"+Name)), shlex.Quote(string(h)))
	if os.Getuid() != 0 && s.EndsWithSession() {
		fmt.Fprintln(os.Stderr, "systemd-logind also stops the agent when you log out. Run loginctl enable-linger and enroll again, or enroll as root.")
	}
}

// readProof returns the content of the file that --proof names, or "" without that option.
func (c *joinCmd) readProof() (string, error) {
	if c.Proof == "" {
		return "", nil
	}
	f, err := os.Open(c.Proof)
	if err != nil {
		return "", fmt.Errorf("reading the proof: %w", err)
	}
	defer f.Close() //nolint:errcheck // nothing was written
	text, err := io.ReadAll(io.LimitReader(f, outbound.MaxProof+1))
	if err != nil {
		return "", fmt.Errorf("reading the proof: %w", err)
	}
	if len(text) == 0 {
		return "", fmt.Errorf("the proof in %s is empty", c.Proof)
	}
	return string(text), outbound.CheckProof(string(text))
}

// addCall makes the agent call the server of a controller that connected over SSH. It reports whether the
// agent must restart for that.
func addCall(h home.Home, req *enrol.Request) (again bool, err error) {
	if len(req.Call) == 0 {
		return false, nil
	}
	var call home.Call
	if err := json.Unmarshal(req.Call, &call); err != nil {
		return false, fmt.Errorf("reading the server's enrollment data: %w", err)
	}
	call.OverSSH = true
	call.Controllers = []home.Called{{Key: req.Controller, Name: req.Name}}
	if err := h.Open(); err != nil {
		return false, err
	}
	before, err := h.Calls()
	if err != nil {
		return false, err
	}
	return len(before) == 0, h.AddCall(call) // an agent that already calls a server sees the change
}
