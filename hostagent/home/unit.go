package home

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"volant/hostagent/proc"
	"volant/hostagent/unitfile"
	"volant/internal/agenthome"
)

const (
	unitName    = "volant-agent.service"
	unitCommand = 30 * time.Second // for one systemctl or loginctl
)

// ExitOtherHost is the exit status of an agent that was started for another host's home. Its
// unit does not restart it, nor a program that cannot be executed (203), as on another architecture.
const ExitOtherHost = 78

// The kinds of unit; also the argument --unit of `serve`.
const (
	unitSystem = "system"
	unitUser   = "user"
)

// unit is the systemd unit that restarts the agent of a home after crashes, logouts and
// reboots.
type unit struct {
	home Home
	kind string
	file string
}

// unit is nil where there is none to be: no systemd, a home that is not the
// user's usual one, or not wanted.
func (h Home) unit(unwanted bool) *unit {
	if unwanted || !unitfile.Booted("/") {
		return nil
	}
	if _, err := exec.LookPath("systemctl"); err != nil {
		return nil
	}
	dir, err := os.UserHomeDir()
	in, usual := h.userDir()
	switch {
	case h.isSystem():
		return &unit{home: h, kind: unitSystem, file: unitfile.Service{Name: unitName}.File()}
	case os.Getuid() != 0 && err == nil && usual && filepath.Clean(in+"/") == filepath.Clean(dir):
		return &unit{home: h, kind: unitUser, file: filepath.Join(dir, ".config/systemd/user", h.userUnitName())}
	}
	return nil
}

// userUnitName is that of the home, because hosts that share a home directory share its units.
func (h Home) userUnitName() string { return filepath.Base(string(h)) + ".service" }

// runtimeDir is where systemctl finds this user's service manager.
func runtimeDir() string {
	return cmp.Or(os.Getenv("XDG_RUNTIME_DIR"), fmt.Sprintf("/run/user/%d", uint32(os.Getuid())))
}

func (u *unit) name() string { return filepath.Base(u.file) }

// condition keeps other hosts that share the home directory from starting the unit.
func (u *unit) condition() string {
	name, err := os.Hostname()
	if id := u.home.hostID(); err != nil || id == "" || id == agenthome.Local || !strings.HasPrefix(id, name+"-") {
		return ""
	}
	return "ConditionHost=" + name + "\n"
}

// outdated reports whether an agent in the unit would lack groups of the login: the user's
// service manager has those of the time when it started.
func (u *unit) outdated(l Login) bool {
	if u.kind != unitUser {
		return false
	}
	for pid, argv := range proc.Commands("/proc") {
		if len(argv) != 2 || !strings.HasSuffix(argv[0], "systemd") || argv[1] != "--user" || !proc.Shares(pid, "/etc") {
			continue
		}
		st, err := os.Stat("/proc/" + strconv.Itoa(pid))
		if err != nil {
			continue
		}
		if uid, ok := owner(st); ok && uid == os.Getuid() {
			return !hasGroups(pid, l.Groups)
		}
	}
	return false
}

// text is the unit file. It needs no sandbox: what the agent runs is what a
// login would. The previous release must be able to start from it, in case an upgrade fails.
//
// An agent that is told to stop releases its home at once and finishes its sub-tasks. One of them
// may be waiting for that stop, as in `systemctl restart volant-agent`. So systemd neither waits
// long for the agent nor kills it.
func (u *unit) text(login Login) string {
	q := func(s string) string {
		return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, `%`, `%%`, `$`, `$$`).Replace(s) + `"`
	}
	path := strings.NewReplacer(`%`, `%%`).Replace(u.home.Path("log"))
	target := "multi-user.target"
	if u.kind == unitUser {
		target = "default.target"
	}
	var b strings.Builder
	fmt.Fprintf(&b, `# Written by volant-agent; changes are lost. Ended and removed by: volant-agent uninstall
[Unit]
Description=Volant agent
After=network.target
StartLimitIntervalSec=0
%s
[Service]
Type=notify
NotifyAccess=all
ExecStart=%s serve --home %s --unit %s
Restart=always
RestartSec=1s
RestartSteps=10
RestartMaxDelaySec=1min
RestartPreventExitStatus=%d 203
KillMode=process
OOMPolicy=continue
TasksMax=infinity
Delegate=yes
TimeoutStopSec=2s
SendSIGKILL=no
StandardOutput=append:%s
StandardError=append:%s
`, u.condition(), q(u.home.Path(program)), q(string(u.home)), u.kind, ExitOtherHost, path, path)
	fmt.Fprintf(&b, "ExecStartPre=-/bin/sh -c %s %s %s\n", q(`[ ! -e "$0" ] || mv -f "$0" "$1"`), q(u.home.Path(previousProgram)), q(u.home.Path(program)))
	if newSELinux().on() { // a relabelling of the file system resets the type
		fmt.Fprintf(&b, "ExecStartPre=-/usr/bin/chcon -t %s %s\n", programType, q(u.home.Path(program)))
	}
	if login.Context != "" { // tasks inherit it; "-" lets the unit start when SELinux or the context is gone
		fmt.Fprintf(&b, "SELinuxContext=-%s\n", login.Context)
	}
	for _, l := range login.Limits {
		fmt.Fprintf(&b, "Limit%s=%s:%s\n", l.Name, l.Soft, l.Hard)
	}
	fmt.Fprintf(&b, "\n[Install]\nWantedBy=%s\n", target)
	return b.String()
}

// install writes the unit file and enables it. Nothing is started.
func (u *unit) install(ctx context.Context) error {
	if _, err := os.Stat(u.home.Path(program)); err != nil {
		return fmt.Errorf("installing the unit: %w", err)
	}
	if u.kind == unitUser {
		if err := u.linger(ctx); err != nil {
			return err
		}
	}
	newSELinux().label(ctx, u.home.Path("bin")) // an upgrade or a relabelling may have changed it
	text := u.text(u.home.loadLogin())
	if b, err := os.ReadFile(u.file); err == nil && string(b) == text {
		return nil
	}
	if err := u.write(ctx, text); err != nil {
		return err
	}
	if err := u.systemctl(ctx, "daemon-reload"); err != nil {
		return err
	}
	return u.systemctl(ctx, "enable", "--quiet", u.name())
}

func (u *unit) write(ctx context.Context, text string) error {
	if err := os.MkdirAll(filepath.Dir(u.file), 0o755); err != nil {
		return fmt.Errorf("installing the unit: %w", err)
	}
	if err := writeFile(u.file, []byte(text)); err != nil {
		return err
	}
	if err := os.Chmod(u.file, 0o644); err != nil {
		return fmt.Errorf("installing the unit: %w", err)
	}
	if u.kind == unitUser && newSELinux().on() { // the file has the type of the home directory, which the policy does not start
		_ = u.run(ctx, restorecon, u.file)
	}
	return nil
}

// start installs the unit and starts the agent in it, returning once it listens.
func (u *unit) start(ctx context.Context) error {
	err := u.install(ctx)
	if err == nil {
		err = u.restart(ctx)
	}
	if err != nil { // an agent without a unit will serve; systemd must not start another
		_ = u.remove(ctx)
	}
	return err
}

// restart waits for a stop that is in progress. Canceling it would fail the task that asked for it.
func (u *unit) restart(ctx context.Context) error {
	err := u.systemctl(ctx, "--job-mode=fail", "restart", u.name())
	if err == nil || !strings.Contains(err.Error(), "destructive") { // systemd's word for the conflict
		return err
	}
	_ = u.systemctl(ctx, "stop", u.name()) // joins that stop; the restart reports a failure
	return u.systemctl(ctx, "restart", u.name())
}

// remove ends the agent in its unit and deletes the unit.
func (u *unit) remove(ctx context.Context) error {
	if _, err := os.Stat(u.file); err == nil {
		_ = u.systemctl(ctx, "disable", "--quiet", "--now", u.name())
	}
	if err := os.Remove(u.file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("removing the unit: %w", err)
	}
	_ = u.systemctl(ctx, "daemon-reload")
	_ = u.systemctl(ctx, "reset-failed", u.name())
	newSELinux().removeRule(ctx, u.home.Path("bin"))
	if u.kind == unitUser {
		removeEmpty(filepath.Join(filepath.Dir(u.file), "default.target.wants"), filepath.Dir(u.file), filepath.Dir(filepath.Dir(u.file)), filepath.Dir(filepath.Dir(filepath.Dir(u.file))))
		u.releaseLingering(ctx)
	}
	return nil
}

// removeEmpty removes directories that are empty.
func removeEmpty(dirs ...string) {
	for _, d := range dirs {
		_ = os.Remove(d) // refused when something is in it
	}
}

// linger lets the user's services run without a login. Where that is not
// allowed, a unit would end with the last session.
func (u *unit) linger(ctx context.Context) error {
	me, err := user.Current()
	if err != nil {
		return fmt.Errorf("installing the unit: %w", err)
	}
	file := filepath.Join(unitfile.LingerDir, me.Username)
	if _, err := os.Stat(file); err == nil {
		return nil
	}
	if err := u.run(ctx, "loginctl", "enable-linger"); err != nil {
		return err
	}
	if _, err := os.Stat(file); err != nil {
		return fmt.Errorf("installing the unit: lingering was not allowed: %w", err)
	}
	return writeFile(u.home.Path("lingers"), nil) // to be undone with the agent
}

func (u *unit) systemctl(ctx context.Context, args ...string) error {
	if u.kind == unitUser {
		args = append([]string{"--user"}, args...)
	}
	return u.run(ctx, "systemctl", args...)
}

func (u *unit) run(ctx context.Context, name string, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, unitCommand)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), "SYSTEMD_PAGER=", "SYSTEMD_ASK_PASSWORD=0")
	if u.kind == unitUser {
		cmd.Env = append(cmd.Env, "XDG_RUNTIME_DIR="+runtimeDir())
	}
	cmd.WaitDelay = time.Second
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}
