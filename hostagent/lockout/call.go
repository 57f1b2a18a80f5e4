// Package lockout undoes a run on this host unless a new login confirms it in time.
//
//	Call    becomes root again as the login user, and passes a request to Serve
//	Serve   arms, renews or disarms a guard
//	Guard   runs as a systemd service of root, waits for the deadline, restores access, waits for a
//	        login, and without one undoes the rest
//	Await   makes other runs wait until a guard has ended
//	Collect gives the verdicts of reverts to the next controller
//
// Each guard has its own directory, unit and copy of the program. Package gate admits the run's sub-tasks.
package lockout

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"volant/hostagent/become"
	"volant/hostagent/home"
	"volant/wire"
	"volant/wire/becomecmd"
)

// Call serves a request as root, through a new become command unless this process is root's.
// cfg.Binary is this program.
func Call(ctx context.Context, cfg become.Config, r wire.LockoutRequest) *wire.LockoutReply {
	// The owner is not checked, since a run may confirm with another login than it was armed with.
	if info, err := os.Lstat(cfg.Dir); err == nil && info.IsDir() && info.Mode().Perm()&0o022 != 0 {
		return &wire.LockoutReply{Error: "the agent would refuse the next run, because its home " + cfg.Dir + " is writable by other users"}
	}

	reply, err := call(ctx, cfg, r)
	if err != nil {
		e, ok := errors.AsType[*become.Error](err)
		return &wire.LockoutReply{Error: err.Error(), Rejected: ok && r.Become.Password != "" && (e.Exited || e.WrongPassword || e.MissingPassword)}
	}
	if r.Op == wire.LockoutArm {
		reply.Tracked = []string{"/etc"}
		if dir, err := os.UserHomeDir(); err == nil {
			reply.Tracked = append(reply.Tracked, filepath.Join(dir, ".ssh"))
		}
	}
	return reply
}

func call(ctx context.Context, cfg become.Config, r wire.LockoutRequest) (*wire.LockoutReply, error) {
	r.UID, r.Home = os.Getuid(), cfg.Dir
	r.LoginHome, _ = os.UserHomeDir() // without one, its permissions are not restored
	if r.UID == 0 {
		return Serve(ctx, r), nil
	}
	b := r.Become
	r.Become = nil
	if b == nil {
		return nil, errors.New("the login user is not root, and become is not configured")
	}
	params := becomecmd.ParamsOf(b)
	if b.Plugin == nil && cmp.Or(b.Method, "sudo") == "sudo" { // cached credentials prove nothing
		params.Flags = new("-k " + *cmp.Or(b.Flags, new(becomecmd.DefaultFlags("sudo"))))
	}
	cfg.Args = []string{"lockout", "serve"}
	w, err := become.Start(ctx, cfg, params)
	if err != nil {
		return nil, err
	}
	defer w.Close() //nolint:errcheck // the reply tells the result
	defer context.AfterFunc(ctx, func() { _ = w.Close() })()
	if r.Op == wire.LockoutArm && cfg.Dir != "" { // uninstall removes guards as root
		home.Home(cfg.Dir).BecomeUsers().Add(home.BecomeRecord{Method: b.Method, User: "root", Exe: b.Exe, Flags: b.Flags, Password: b.Password != "", Plugin: b.Plugin})
	}
	reply := new(wire.LockoutReply)
	if err = json.NewEncoder(w).Encode(r); err == nil {
		err = json.NewDecoder(io.LimitReader(w, wire.MaxLockoutMessage)).Decode(reply)
	}
	if err != nil {
		return nil, fmt.Errorf("becoming root: %s", cmp.Or(strings.TrimSpace(w.Stderr()), err.Error()))
	}
	return reply, nil
}
