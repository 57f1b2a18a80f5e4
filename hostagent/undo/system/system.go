// Package system reads and restores what is not a plain file: services, kernel parameters, mounts,
// the host name, crontabs, git working copies, accounts, packages and SELinux's policy.
//
// The links that enable or mask a service are files, see ServiceLinks. States are stored as CBOR with the
// names of their fields as keys, so those names and their order must not change.
package system

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/fxamacker/cbor/v2"

	"volant/hostagent/idle"
	"volant/hostagent/proc"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

// Kinds returns the kinds of this package. Call it once for each request, and use the result from one
// goroutine: in check mode the kinds remember what they would have removed.
//
// The states of a restart and a reload say whether the service runs. They are recorded even if they are
// equal, and Restore repeats the action. The kind of packages is a resource.Batch.
func Kinds() map[wire.ChangeKind]resource.Kind {
	checked, passwords := map[string]bool{}, map[string]bool{}
	return map[wire.ChangeKind]resource.Kind{
		wire.ChangeUnit:      unitKind{},
		wire.ChangeRestart:   repeatKind{verb: "restart"},
		wire.ChangeReload:    repeatKind{verb: "reload"},
		wire.ChangeSysctl:    sysctlKind{},
		wire.ChangeMount:     mountKind{},
		wire.ChangeHostname:  hostnameKind{},
		wire.ChangeCheckout:  checkoutKind{},
		wire.ChangeSELinux:   selinuxKind{},
		wire.ChangeFirewalld: zoneEntryKind{},
		wire.ChangeCrontab:   crontabKind{},
		wire.ChangeUser:      userKind{checked: checked, passwords: passwords},
		wire.ChangePassword:  passwordKind{checked: passwords},
		wire.ChangeGroup:     groupKind{users: checked, groups: map[string]bool{}},
		wire.ChangePackage:   packageKind{checked: map[string]bool{}},
	}
}

// Survey notes the accounts and packages. end returns those that have changed since, and changes of the
// mode and owner of the files that Owns names. It brackets every program, and every described change of such a file.
// Until end is called, packaged reports whether packages have changed.
func Survey(ctx context.Context) (end func() []resource.Observation, packaged func() bool) {
	changedPackages, release := surveyPackages(ctx)
	endAccounts := surveyAccounts()
	return func() []resource.Observation {
		defer release()
		packages, accounts := changedPackages(), endAccounts()
		markDependencies(packages)
		for i := range accounts {
			if len(packages) > 0 {
				accounts[i].Unrestorable = "a package's scripts changed it"
			} else if os.Geteuid() != 0 {
				accounts[i].Unrestorable = "the task did not run as root"
			}
		}
		return append(accounts, packages...)
	}, func() bool { return len(changedPackages()) > 0 }
}

// byCounterAction is embedded by the kinds whose reversal may fail.
type byCounterAction struct{}

func (byCounterAction) Reversal() wire.Reversal { return wire.ReversalCounter }

func conflict(format string, args ...any) error {
	return fmt.Errorf("%w: %s", resource.ErrConflict, fmt.Sprintf(format, args...))
}

func notReversed(format string, args ...any) error {
	return fmt.Errorf("%w: %s", resource.ErrNotReversed, fmt.Sprintf(format, args...))
}

// encode is deterministic for values without maps.
func encode(v any) []byte {
	b, _ := cbor.Marshal(v) // the types of this package always encode
	return b
}

// decode reads what encode wrote. Empty data gives the zero value.
func decode[T any](data []byte) (v T, err error) {
	if len(data) > 0 {
		if err = cbor.Unmarshal(data, &v); err != nil {
			err = fmt.Errorf("decoding the saved state: %w", err)
		}
	}
	return v, err
}

const (
	maxText     = 256 << 20        // bytes of a database or of saved content
	readTimeout = 30 * time.Second // for a program that only reads
	toolPath    = "/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/sbin:/usr/local/bin"
)

func readAll(r io.Reader) ([]byte, error) {
	if r == nil {
		return nil, nil
	}
	b, err := io.ReadAll(io.LimitReader(r, maxText+1))
	if len(b) > maxText {
		return nil, fmt.Errorf("more than %d MiB", maxText>>20)
	}
	return b, err
}

// exitError is the failure of a program.
type exitError struct {
	command, stderr string
	code            int
}

func (e *exitError) Error() string {
	text := strings.Join(strings.Fields(e.stderr), " ")
	return fmt.Sprintf("%s failed with exit code %d: %.500s", e.command, e.code, cmp.Or(text, "no message"))
}

func installed(program string) bool {
	_, err := proc.Find(program, toolPath)
	return err == nil
}

// run runs a system program and returns its standard output. If it ran and failed, the error is an *exitError.
func run(ctx context.Context, stdin []byte, argv ...string) (string, error) {
	return runPrepared(ctx, func(*exec.Cmd) {}, stdin, argv...)
}

// runPrepared is run with a function that adjusts the command before it starts.
func runPrepared(ctx context.Context, prepare func(*exec.Cmd), stdin []byte, argv ...string) (string, error) {
	file, err := proc.Find(argv[0], toolPath)
	if err != nil {
		return "", fmt.Errorf("running %s: %w", argv[0], err)
	}
	idle.BeforeUndo(ctx, argv)
	cmd := exec.CommandContext(ctx, file, argv[1:]...) //nolint:gosec // programs of this package's choice
	cmd.Env = append(os.Environ(), "LC_ALL=C", "LANGUAGE=", "PATH="+toolPath, "DEBIAN_FRONTEND=noninteractive")
	if os.Getenv("XDG_RUNTIME_DIR") == "" {
		cmd.Env = append(cmd.Env, fmt.Sprintf("XDG_RUNTIME_DIR=/run/user/%d", os.Geteuid()))
	}
	// A daemon that a script starts may keep the streams open, which a Capture allows.
	var streams [2]*proc.Capture
	var ends [2]*os.File
	for i := range streams {
		if streams[i], ends[i], err = proc.NewCapture(maxText, nil); err != nil {
			return "", fmt.Errorf("running %s: %w", argv[0], err)
		}
		defer streams[i].Close()
		defer ends[i].Close()   //nolint:errcheck // this process does not write to it
		go streams[i].Read(nil) // ends with its stream or with Finish
	}
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = "/", bytes.NewReader(stdin), ends[0], ends[1]
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	prepare(cmd)
	err = cmd.Run()
	_, _ = ends[0].Close(), ends[1].Close()
	stdout, _ := streams[0].Finish(time.Second)
	stderr, _ := streams[1].Finish(time.Second)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && ctx.Err() == nil {
		return string(stdout), &exitError{strings.Join(argv[:min(len(argv), 5)], " "), string(stderr), exit.ExitCode()}
	}
	if err != nil {
		return "", fmt.Errorf("running %s: %w", argv[0], cmp.Or(ctx.Err(), err))
	}
	return string(stdout), nil
}

// query is run for a program that only reads.
func query(ctx context.Context, argv ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	return run(ctx, nil, argv...)
}

func act(ctx context.Context, argv ...string) error {
	_, err := run(ctx, nil, argv...)
	return err
}
