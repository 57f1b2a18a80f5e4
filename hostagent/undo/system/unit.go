package system

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// The name of a service is that of a systemd unit, with userScope in front for a user's manager, or
// the path of an init script. Without systemd, a plain name is that of an OpenRC service or init script.
const (
	userScope = "user/"
	manager   = "systemd" // as the name of a reload
)

// States of a service. Only running is told from the others.
const (
	running = wire.SummaryRunning
	stopped = "stopped"
	failed  = "failed"
	missing = "not installed"
	masked  = "masked"
)

func systemdRuns() bool {
	_, err := os.Stat("/run/systemd/system")
	return err == nil
}

// control returns the command line that applies a verb to a service.
func control(name, verb string) []string {
	if unit, ok := strings.CutPrefix(name, userScope); ok {
		return []string{"systemctl", "--user", verb, "--", unit}
	}
	switch {
	case strings.HasPrefix(name, "/"):
		return []string{name, verb}
	case systemdRuns():
		return []string{"systemctl", verb, "--", name}
	case installed("rc-service"):
		return []string{"rc-service", name, verb}
	}
	return []string{"/etc/init.d/" + name, verb}
}

func reloadManager(ctx context.Context, name string) error {
	if strings.HasPrefix(name, userScope) {
		return act(ctx, "systemctl", "--user", "daemon-reload")
	}
	if !systemdRuns() {
		return nil
	}
	return act(ctx, "systemctl", "daemon-reload")
}

// serviceState returns one of the states of a service, and whether systemd's copy of its unit may be outdated.
func serviceState(ctx context.Context, name string) (state string, outdated bool, err error) {
	argv := control(name, "show")
	if argv[0] != "systemctl" {
		state, err = scriptState(ctx, name)
		return state, false, err
	}
	out, err := query(ctx, slices.Insert(argv, 1, "--property=ActiveState,LoadState,NeedDaemonReload")...)
	if err != nil {
		return "", false, err
	}
	has := func(lines ...string) bool {
		return slices.ContainsFunc(strings.Fields(out), func(l string) bool { return slices.Contains(lines, l) })
	}
	outdated = has("NeedDaemonReload=yes") || !has("LoadState=loaded")
	switch {
	case has("ActiveState=active", "ActiveState=activating", "ActiveState=reloading", "ActiveState=refreshing"):
		return running, outdated, nil
	case has("LoadState=not-found"):
		return missing, outdated, nil
	case has("LoadState=masked"):
		return masked, outdated, nil
	case has("ActiveState=failed"):
		return failed, outdated, nil
	case strings.Contains(out, "ActiveState="):
		return stopped, outdated, nil
	}
	return "", false, fmt.Errorf("systemd does not report the state of %s", name)
}

func scriptState(ctx context.Context, name string) (string, error) {
	argv := control(name, "status")
	if _, err := os.Stat(argv[0]); argv[0][0] == '/' && errors.Is(err, os.ErrNotExist) {
		return missing, nil
	}
	out, err := query(ctx, argv...)
	exit, exited := errors.AsType[*exitError](err)
	if exited {
		out += exit.stderr
	}
	switch out = strings.ToLower(out); {
	case err != nil && !exited:
		return "", err
	case strings.Contains(out, "usage:"):
		return "", fmt.Errorf("the init script of %s does not report its status", name)
	case exited, strings.Contains(out, "not running"), strings.Contains(out, "is stopped"):
		return stopped, nil
	}
	return running, nil
}

// unitKind is whether a service runs.
type unitKind struct{ byCounterAction }

func (unitKind) Read(ctx context.Context, name string, _ io.Writer) (resource.State, error) {
	state, _, err := serviceState(ctx, name)
	if state == running {
		return resource.State{Data: []byte(running), Summary: state}, err
	}
	return resource.State{Data: []byte(stopped), Summary: state}, err
}

// StartOfService returns the states of a service before and after its start.
func StartOfService() (before, after resource.State) {
	return resource.State{Data: []byte(stopped), Summary: stopped}, resource.State{Data: []byte(running), Summary: running}
}

// Runs reports whether a state is that of a running service.
func Runs(s resource.State) bool { return string(s.Data) == running }

// Failed reports whether the state of a service is that of one that ended with an error.
func Failed(s resource.State) bool { return s.Summary == failed }

// Missing reports whether the state of a service is that of one that is not installed.
func Missing(s resource.State) bool { return s.Summary == missing }

func (unitKind) Restore(ctx context.Context, r resource.Restoration) error {
	switch {
	case r.Check:
		return nil
	case Runs(r.To):
		return start(ctx, r.Name, "start")
	}
	return Stop(ctx, r.Name)
}

// Stop stops a service.
func Stop(ctx context.Context, name string) error { return act(ctx, control(name, "stop")...) }

// Activate starts, restarts or reloads a service. One that does not run is started in any case.
func Activate(ctx context.Context, name, verb string) error {
	state, _, err := serviceState(ctx, name)
	switch {
	case err != nil:
		return err
	case state != running:
		verb = "start"
	case verb == "start":
		return nil
	case verb == "reload" && !IsScript(name) && !hasProperty(ctx, name, "ActiveState=active"):
		verb = "restart"
	}
	return start(ctx, name, verb)
}

// ReloadManagers makes the managers that this user controls read their unit files.
func ReloadManagers(ctx context.Context) {
	// Starting an outdated unit tries again, and reports the error.
	if os.Geteuid() == 0 {
		_ = reloadManager(ctx, manager)
	}
	if systemdRuns() && userManagerRuns() {
		_ = reloadManager(ctx, userScope+manager)
	}
}

// start starts, restarts or reloads a service with its present unit files.
func start(ctx context.Context, name, verb string) error {
	state, outdated, err := serviceState(ctx, name)
	replacesSSHD := name == SSHSocket && hasProperty(ctx, sshService, "ActiveState=active")
	if err == nil && (state == running || replacesSSHD) {
		err = testSSHD(ctx, name)
	}
	if err == nil && verb == "reload" {
		err = testNginx(ctx, name)
	}
	if err == nil && (outdated || name == SSHSocket) { // a generator may take its port from sshd_config
		err = reloadManager(ctx, name)
	}
	if err != nil {
		return err
	}
	if replacesSSHD {
		return restartSSHSocket(ctx)
	}
	if verb == "reload" && isSSHD(name) && socketStartsSSHD(ctx) {
		verb = "restart"
	}
	if state != running && !IsScript(name) && hasProperty(ctx, name, "Transient=yes") {
		return startTransient(ctx, name)
	}
	if state != running {
		if err := freeSSHPort(ctx, name); err != nil {
			return err
		}
	}
	if reset := control(name, "reset-failed"); reset[0] == "systemctl" {
		_ = act(ctx, reset...) // lifts the limit on starts; it fails for a unit that is not loaded
	} else if verb == "restart" && reset[0] != "rc-service" { // OpenRC would leave dependents stopped
		// Not every script can restart.
		_ = act(ctx, control(name, "stop")...) // the start decides
		verb = "start"
	}
	if err := act(ctx, control(name, verb)...); err != nil || verb == "reload" {
		return err
	}
	return staysUp(ctx, name)
}

// repeatKind is a restart or reload.
type repeatKind struct {
	byCounterAction
	verb string
}

func (k repeatKind) ofManager(name string) bool {
	return k.verb == "reload" && strings.TrimPrefix(name, userScope) == manager
}

func (k repeatKind) Read(ctx context.Context, name string, _ io.Writer) (resource.State, error) {
	if k.ofManager(name) {
		return resource.State{}, nil
	}
	return unitKind{}.Read(ctx, name, nil)
}

// Restore repeats the action if the service runs. It starts one that the run's action brought down,
// and leaves alone one that was stopped on purpose.
func (k repeatKind) Restore(ctx context.Context, r resource.Restoration) error {
	verb := k.verb
	switch {
	case k.ofManager(r.Name):
	case Runs(r.From) && verb == "reload" && hasProperty(ctx, r.Name, "CanReload=no") && hasProperty(ctx, r.Name, "NeedDaemonReload=no"):
		return resource.ErrNoReload
	case Runs(r.From):
	case Runs(r.To) && (r.From.Summary == failed || r.From.Summary == stopped && !Runs(r.Left)):
		verb = "start"
	default:
		return resource.ErrNotRunning
	}
	switch {
	case r.Check:
		return nil
	case k.ofManager(r.Name):
		return reloadManager(ctx, r.Name)
	case hasProperty(ctx, r.Name, "LoadState=not-found"):
		return notReversed("a command started it, and its unit file is removed")
	}
	return start(ctx, r.Name, verb)
}

// UnitText returns the unit files of a service, or nothing if it has none.
func UnitText(ctx context.Context, name string) []byte {
	argv := control(name, "cat")
	if argv[0] != "systemctl" {
		return nil
	}
	text, _ := query(ctx, argv...)
	return []byte(text)
}

// hasProperty reports whether a service is a unit of systemd with a property such as "CanReload=no".
func hasProperty(ctx context.Context, name, property string) bool {
	argv := control(name, "show")
	if argv[0] != "systemctl" {
		return false
	}
	key, _, _ := strings.Cut(property, "=")
	out, err := query(ctx, slices.Insert(argv, 1, "--property="+key)...)
	return err == nil && strings.TrimSpace(out) == property
}

// settleFor is how long a service must stay up. systemd reports the start of most as soon as their process exists.
const settleFor = time.Second

// staysUp returns an error if a unit that was just started fails at once.
func staysUp(ctx context.Context, name string) error {
	if !hasProperty(ctx, name, "Type=simple") && !hasProperty(ctx, name, "Type=exec") {
		return nil
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(settleFor):
	}
	if hasProperty(ctx, name, "ActiveState=failed") || hasProperty(ctx, name, "SubState=auto-restart") {
		return errors.New("the service failed right after it started")
	}
	return nil
}
