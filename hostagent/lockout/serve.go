package lockout

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"filippo.io/age"

	"volant/hostagent/lockout/gate"
	"volant/internal/rootcopy"
	"volant/wire"
)

const (
	unitDir    = gate.UnitDir
	wantsDir   = unitDir + "/multi-user.target.wants"
	programDir = "/usr/local/sbin" // rarely mounted noexec, and SELinux lets systemd start what is in it
)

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
	reply, err := serve(ctx, r)
	if err != nil {
		return &wire.LockoutReply{Error: err.Error()}
	}
	return reply
}

func serve(ctx context.Context, r wire.LockoutRequest) (*wire.LockoutReply, error) {
	dir := gate.Dir(r.Guard)
	switch {
	case os.Geteuid() != 0:
		return nil, errors.New("become did not make this process root")
	case dir == "" || r.Within <= 0 || r.Op != wire.LockoutArm && r.Op != wire.LockoutRenew && r.Op != wire.LockoutDisarm:
		return nil, errors.New("invalid lockout request")
	case r.Op == wire.LockoutArm && !exists("/run/systemd/system"):
		return nil, errors.New("the host does not run systemd")
	case r.Op == wire.LockoutArm:
		if err := makeRoot(dir); err != nil {
			return nil, err
		}
	}
	var g *guard
	unlock, err := lock(dir)
	if err == nil {
		defer unlock()
		g, err = load(r.Guard)
	}
	switch absent := errors.Is(err, fs.ErrNotExist); {
	case absent && r.Op == wire.LockoutArm:
		g = &guard{ID: r.Guard, Run: r.Run, Host: r.Host, UID: r.UID, Home: r.Home}
		if err = g.arm(ctx, r); err != nil {
			return nil, errors.Join(err, g.remove())
		}
	case absent:
		if found, _ := filepath.Glob(filepath.Join(gate.Root, verdictPrefix+"*", r.Guard+verdictSuffix)); len(found) > 0 {
			return &wire.LockoutReply{State: wire.LockoutReverted}, nil
		}
		return &wire.LockoutReply{State: wire.LockoutUnknown}, nil
	case err != nil:
		return nil, err
	case g.decided():
		return &wire.LockoutReply{State: wire.LockoutReverted}, nil
	case r.Op == wire.LockoutDisarm:
		if err := g.remove(); exists(g.path(stateFile)) {
			return nil, err
		}
		return &wire.LockoutReply{State: wire.LockoutDisarmed}, nil
	default:
		if err := g.setDeadline(r.Within); err != nil {
			return nil, err
		}
	}
	if r.Op == wire.LockoutArm { // also when it is repeated
		if _, err := run(ctx, "", "systemctl", "start", g.unit()); err != nil {
			return nil, errors.Join(err, g.remove())
		}
	}
	return &wire.LockoutReply{State: wire.LockoutArmed, Recipient: g.Recipient, Program: g.Program}, nil
}

// makeRoot makes a guard's directory. Another guard that ends may remove the parent meanwhile.
func makeRoot(dir string) (err error) {
	for range 3 {
		if err = rootcopy.MakeDir(gate.Root); err == nil {
			err = rootcopy.MakeDir(dir)
		}
		if err == nil {
			break
		}
	}
	return err
}

func (g *guard) unit() string { return gate.UnitPrefix + g.ID + ".service" }

// programs are the places for the guard's program, in order of preference.
func (g *guard) programs() []string {
	name := "volant-agent-lockout-" + g.ID
	return []string{filepath.Join(programDir, name), g.path(name)}
}

// arm writes the guard's files. systemd loads a new unit without daemon-reload, which would also
// apply the pending changes of other units.
func (g *guard) arm(ctx context.Context, r wire.LockoutRequest) error {
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return err
	}
	g.Recipient = identity.Recipient().String()
	if err := g.copyProgram(); err != nil {
		return fmt.Errorf("installing the guard's program: %w", err)
	}
	g.Confirmed = g.confirmedUntil(ctx)
	unit := filepath.Join(unitDir, g.unit())
	err = errors.Join(
		write(g.path(identityFile), []byte(identity.String()), 0o600),
		writeJSON(g.path(liveFile), readLive(ctx)),
		write(g.path(gate.Open), nil, 0o644),
		write(g.path(tasksFile), nil, 0o600),
		os.Lchown(g.path(tasksFile), g.UID, -1),
		write(unit, fmt.Appendf(nil, unitText, g.Program, g.ID), 0o644),
		os.MkdirAll(wantsDir, 0o755),
	)
	if err != nil {
		return err
	}
	if err := os.Symlink(unit, filepath.Join(wantsDir, g.unit())); err != nil && !os.IsExist(err) {
		return err
	}
	return errors.Join(syncDir(wantsDir), g.setDeadline(r.Within))
}

func (g *guard) copyProgram() error {
	program, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		return err
	}
	g.Program, err = rootcopy.Place(program, g.programs()...)
	return err
}

// remove removes all files of the guard, whose process then ends. Without its state the guard is disarmed.
func (g *guard) remove() error {
	if err := os.Remove(g.path(stateFile)); err != nil && !os.IsNotExist(err) {
		return err
	}
	_ = syncDir(g.path("")) // it may be gone
	errs := []error{os.RemoveAll(g.path(""))}
	for _, path := range []string{filepath.Join(wantsDir, g.unit()), filepath.Join(unitDir, g.unit()), g.programs()[0]} {
		if exists(path) {
			errs = append(errs, os.Remove(path))
		}
	}
	_ = os.Remove(gate.Root) // if it is empty
	return errors.Join(errs...)
}

// Purge disarms all guards and removes all verdicts, when an agent is uninstalled. A revert in
// progress finishes. Purge does nothing unless this process is root's.
func Purge() error {
	if os.Geteuid() != 0 {
		return nil
	}
	entries, _ := os.ReadDir(gate.Root) // it rarely exists
	var errs []error
	for _, e := range entries {
		g := &guard{ID: e.Name()}
		if gate.Dir(g.ID) == "" {
			errs = append(errs, os.RemoveAll(filepath.Join(gate.Root, e.Name())))
		} else if unlock, err := lock(g.path("")); err == nil {
			if !g.decided() {
				errs = append(errs, g.remove())
			}
			unlock()
		}
	}
	_ = os.Remove(gate.Root) // if it is empty
	return errors.Join(errs...)
}
