package lockout

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"filippo.io/age"

	"volant/hostagent/lockout/gate"
	"volant/hostagent/unitfile"
	"volant/internal/filelock"
	"volant/internal/shorten"
	"volant/wire"
)

const programDir = "/usr/local/sbin" // rarely mounted noexec, and SELinux lets systemd start what is in it

const unitText = `# Written by volant-agent, and removed when the run is confirmed or reverted.
[Unit]
Description=Volant revert on lockout
IgnoreOnIsolate=yes
RefuseManualStop=yes
StartLimitIntervalSec=0

[Service]
Type=notify
ExecStart=%s lockout guard %s
Restart=always
RestartSec=1s
RestartPreventExitStatus=0 203
KillMode=process
OOMScoreAdjust=-900
`

// Serve arms, renews or disarms a guard. It requires root.
func Serve(ctx context.Context, r wire.LockoutRequest) *wire.LockoutReply {
	if os.Geteuid() != 0 {
		return &wire.LockoutReply{Error: "become did not make this process root"}
	}
	reply, err := thisHost().serve(ctx, r)
	if err != nil {
		return &wire.LockoutReply{Error: err.Error()}
	}
	return reply
}

func (h *host) serve(ctx context.Context, r wire.LockoutRequest) (*wire.LockoutReply, error) {
	if r.Op == wire.LockoutKeep {
		return h.keep(ctx, r)
	}
	if r.Op == wire.LockoutReach {
		return h.reach(ctx, r)
	}
	if refusal := h.refuseLogin(ctx, r); refusal != nil {
		return refusal, nil
	}
	if r.Op == wire.LockoutDisarm {
		return h.disarm(ctx, r)
	}
	return h.apply(ctx, r)
}

// disarm disarms a guard, and warns of what the login has not tested.
func (h *host) disarm(ctx context.Context, r wire.LockoutRequest) (*wire.LockoutReply, error) {
	files := h.armedFiles(r.Guard) // disarming removes them
	ports := h.untestedPorts(ctx, r)
	reply, err := h.apply(ctx, r)
	if err == nil && reply.State == wire.LockoutDisarmed {
		reply.Warnings = append(h.untestedFiles(ctx, files), ports...)
	}
	return reply, err
}

// refuseLogin returns the reply to a login that would end a guard, but that saved settings would
// lock out, or nil. It takes no lock, so that a slow check cannot delay the revert.
func (h *host) refuseLogin(ctx context.Context, r wire.LockoutRequest) *wire.LockoutReply {
	if h.guardDir(r.Guard) == "" {
		return nil
	}
	g, err := h.load(r.Guard)
	stage := g.stage()
	endsGuard := stage == stageWaiting || (stage == stageArmed && r.Op == wire.LockoutDisarm)
	if err != nil || !endsGuard {
		return nil //nolint:nilerr // apply reports both
	}
	if err := g.checkRestart(ctx); err != nil {
		return &wire.LockoutReply{State: wire.LockoutArmed, Error: err.Error(), CannotRestart: true}
	}

	l, settings := h.sshdSettings(ctx, r)
	c, listens := parseConnection(r.Connection), listenAddresses(settings)
	if err := g.checkListening(c, listens); err != nil {
		return &wire.LockoutReply{State: wire.LockoutArmed, Error: err.Error(), CannotRestart: true, Denied: true}
	}
	for _, option := range l.deniedBy(settings) {
		if !slices.Contains(g.SSHD.Denials, option) {
			return &wire.LockoutReply{State: wire.LockoutArmed, Error: option + " in its configuration excludes the login", CannotRestart: true, Denied: true}
		}
	}
	if g.SSHD.Authenticates && !h.mayAuthenticate(r, l.name, settings) {
		const reason = "its configuration has no authentication method for which the login has a password or an accepted key"
		return &wire.LockoutReply{State: wire.LockoutArmed, Error: reason, CannotRestart: true, Denied: true}
	}
	if err := g.checkFirewalld(ctx, c, listens); err != nil {
		return &wire.LockoutReply{State: wire.LockoutArmed, Error: err.Error(), CannotRestart: true, Denied: true, Firewall: true}
	}
	return nil
}

// apply arms, renews or disarms one guard.
func (h *host) apply(ctx context.Context, r wire.LockoutRequest) (*wire.LockoutReply, error) {
	dir := h.guardDir(r.Guard)
	switch {
	case dir == "" || r.Within <= 0 || r.Op != wire.LockoutArm && r.Op != wire.LockoutRenew && r.Op != wire.LockoutDisarm:
		return nil, errors.New("invalid lockout request")
	case r.Op == wire.LockoutArm && !unitfile.Booted(h.root):
		return nil, errors.New("the host does not run systemd, which keeps the timer; run it without this option")
	case r.Op == wire.LockoutArm:
		if err := h.makeRoot(dir); err != nil {
			return nil, err
		}
	}
	var g *guard
	unlock, err := filelock.Dir(dir, 0)
	if err == nil {
		defer unlock()
		g, err = h.load(r.Guard)
	}
	absent := errors.Is(err, fs.ErrNotExist)
	switch {
	case absent && r.Op == wire.LockoutArm:
		g = &guard{host: h, timer: timer{Run: r.Run}, ID: r.Guard, Host: r.Host, UID: r.UID, Home: r.Home}
		err = g.arm(ctx, r)
		if errors.Is(err, errBusy) {
			_ = g.remove() // only its directory exists
			return &wire.LockoutReply{State: wire.LockoutBusy, Error: err.Error()}, nil
		}
		if err != nil {
			return nil, errors.Join(err, g.remove())
		}
	case absent:
		return h.endedReply(ctx, r.Guard), nil
	case err != nil:
		return nil, err
	case g.decided():
		return g.lateLogin()
	case r.Op == wire.LockoutDisarm:
		err := g.remove()
		if exists(g.file(stateFile)) {
			return nil, err
		}
		return &wire.LockoutReply{State: wire.LockoutDisarmed}, nil
	default:
		g.Wait = min(r.Wait, wire.MaxLockout)
		if err := g.setDeadline(r.Within); err != nil {
			return nil, err
		}
	}
	return g.armedReply(), nil
}

// keep disarms the guards of a run, whose IDs only its controller knew.
func (h *host) keep(ctx context.Context, r wire.LockoutRequest) (*wire.LockoutReply, error) {
	reply := &wire.LockoutReply{State: wire.LockoutUnknown}
	for _, id := range h.guardUnits() {
		if r.Run == "" || h.peek(id).Run != r.Run {
			continue
		}

		one, err := h.disarm(ctx, wire.LockoutRequest{Op: wire.LockoutDisarm, Guard: id, Within: time.Second, Connection: r.Connection})
		if err != nil {
			return nil, err
		}
		if reply.State != wire.LockoutReverted && reply.State != wire.LockoutReverting {
			reply = one
		}
	}
	return reply, nil
}

// reach serves the login of another run, which does not know the guards that wait for one.
func (h *host) reach(ctx context.Context, r wire.LockoutRequest) (*wire.LockoutReply, error) {
	reply := &wire.LockoutReply{State: wire.LockoutUnknown}
	for _, id := range h.guardUnits() {
		if h.peek(id).stage() != stageWaiting { // it would renew an armed one
			continue
		}

		r.Op, r.Guard, r.Within = wire.LockoutRenew, id, time.Second
		one, err := h.serve(ctx, r)
		if err != nil || one.Error != "" {
			return one, err
		}
		reply.State = one.State
	}
	return reply, nil
}

// makeRoot makes a guard's directory. Another guard that ends may remove the parent meanwhile.
func (h *host) makeRoot(dir string) (err error) {
	for range 3 {
		if err = h.disk.makeDir(h.path(gate.Root)); err == nil {
			err = h.disk.makeDir(dir)
		}
		if err == nil {
			break
		}
	}
	return err
}

func (g *guard) unit() unitfile.Service {
	return unitfile.Service{Root: g.root, Name: gate.UnitPrefix + g.ID + ".service"}
}

// programs are the places for the guard's program, in order of preference.
func (g *guard) programs() []string {
	name := "volant-agent-lockout-" + g.ID
	return []string{g.path(programDir, name), g.file(name)}
}

var errBusy = errors.New("another run has armed the host")

// arm writes the guard's files and starts its service, unless another run has a guard. The caller holds the lock.
func (g *guard) arm(ctx context.Context, r wire.LockoutRequest) error {
	if len(g.otherGuards(g.Run, g.ID)) > 0 { // its revert may hold the next lock for long
		return errBusy
	}
	unlock, err := filelock.Dir(g.path(gate.Root), 0)
	if err != nil {
		return err
	}
	defer unlock()
	if len(g.otherGuards(g.Run, g.ID)) > 0 {
		return errBusy
	}
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return err
	}
	g.Recipient, g.Armed = identity.Recipient().String(), g.clock.now().UnixNano()
	if err := g.installProgram(ctx); err != nil {
		return err
	}
	g.Groups = g.groupsOf(ctx, g.UID)
	g.Login = g.nameOf(ctx, g.UID)
	g.Wait = min(r.Wait, wire.MaxLockout)
	g.AuditUID = auditUID()
	g.Server = shorten.Text(r.Server, maxText, "")
	g.Connection = parseConnection(r.Connection)
	if r.Connection != "" {
		g.SSHD = g.readSSHD(ctx, r)
	}
	g.Services, _ = g.running(ctx) // starting the guard fails if systemd does not answer
	g.Ports = g.ports()
	paths := g.loginPaths(ctx, r.LoginHome)
	g.Permissions, _ = inTime(func() []permission { return g.readPermissions(paths) })

	private := g.file(gate.Private(g.Recipient))
	err = errors.Join(
		g.disk.write(g.file(identityFile), []byte(identity.String()), 0o600),
		g.writeJSON(g.file(savedFile), g.readSaved(), 0o600),
		os.Mkdir(private, 0o700),
		os.Chmod(private, os.ModeSticky|0o777),
		g.disk.write(g.file(gate.Open), nil, 0o644),
		g.disk.write(g.file(tasksFile), nil, 0o600),
		os.Lchown(g.file(tasksFile), g.UID, -1),
	)
	if err == nil {
		err = g.prove(ctx)
	}
	if err != nil {
		return err
	}
	return g.setDeadline(r.Within) // last, so that no state is left without a service; the service waits for the lock
}

// start installs and starts the guard's service. systemd loads a new unit without daemon-reload, which
// would also apply the pending changes of other units.
func (g *guard) start(ctx context.Context) error {
	unit := g.unit()
	err := errors.Join(g.disk.write(unit.File(), fmt.Appendf(nil, unitText, g.Program, g.ID), 0o644), unit.MakeWantsDir())
	if err != nil {
		return err
	}
	if err := unit.Enable(); err != nil {
		return err
	}
	if err := g.disk.sync(g.path(unitfile.WantsDir)); err != nil {
		return err
	}
	if _, err := g.runner(ctx, command{args: []string{"systemctl", "start", unit.Name}, within: trialWithin}); err != nil {
		return g.startError(ctx, err)
	}
	return nil
}

// remove removes all files of the guard, whose process then ends. Without its state the guard is disarmed.
func (g *guard) remove() error {
	if err := g.disk.removeAll(g.file(stateFile)); err != nil {
		return err
	}
	_ = g.disk.sync(g.file("")) // it may be gone
	var errs []error
	for _, path := range []string{g.file(""), g.unit().Link(), g.unit().File(), g.programs()[0], g.profileCopies()} {
		if exists(path) {
			errs = append(errs, g.disk.removeAll(path))
		}
	}
	_ = os.Remove(g.path(gate.Root)) // if it is empty
	return errors.Join(errs...)
}

// Purge disarms all guards and removes all verdicts, when an agent is uninstalled. A revert in
// progress finishes. Purge does nothing unless this process is root's. It leaves the guards of
// otherLogins, which are UIDs.
func Purge(otherLogins []int) error {
	if os.Geteuid() != 0 {
		return nil
	}
	entries, _ := os.ReadDir(gate.Root) // it rarely exists
	var errs []error
	for _, e := range entries {
		g := &guard{host: thisHost(), ID: e.Name()}
		if gate.Dir(g.ID) == "" {
			errs = append(errs, os.RemoveAll(filepath.Join(gate.Root, e.Name())))
		} else if unlock, err := filelock.Dir(g.file(""), 0); err == nil {
			ofOtherLogin := readJSON(g.file(stateFile), g) == nil && slices.Contains(otherLogins, g.UID)
			if !g.decided() && !ofOtherLogin {
				errs = append(errs, g.remove())
			}
			unlock()
		}
	}
	_ = os.Remove(gate.Root) // if it is empty
	return errors.Join(errs...)
}
