package run

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"volant/bootstrap"
	"volant/controller/link/fleet"
	"volant/controller/link/pool"
	"volant/controller/project/plugins"
	"volant/controller/project/usererr"
	"volant/controller/report/record"
	"volant/internal/jobenv"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
	"volant/wire"
)

const (
	// scheduledIdle is how long the connections of a scheduled run are kept, unless it is set.
	scheduledIdle = 15 * time.Minute
	// pooledFrom is the number of hosts from which handshakes cost more than keeping connections.
	pooledFrom = 1000
)

// pooling reads the setting keep_connections. It returns nil where none are kept or used.
func (p *Project) pooling() (*fleet.Pooling, error) {
	text := p.Config.String("VOLANT_KEEP_CONNECTIONS")
	set, err := parseIdle(text)
	if text != "auto" && err != nil {
		return nil, usererr.New(usererr.Options, value.Pos{}, "keep_connections is %q. It must be auto, no, or a duration such as 15m.", text)
	}
	if text != "auto" && set == 0 || p.Program == "" || !p.fastPaths() {
		return nil, nil
	}
	by, _ := p.Getenv("VOLANT_REQUESTED_BY")
	return &fleet.Pooling{Dir: p.Dir, Start: p.startPool, Idle: func(ssh *bootstrap.Options, hosts int) time.Duration {
		if set > 0 {
			return set
		}
		return autoIdle(ssh, hosts, by == "schedule")
	}}, nil
}

// warmPython says how long a Python for plugins stays warm, which keep_connections decides too.
// A server's jobs share no process that runs their code.
func (p *Project) warmPython() plugins.Warm {
	idle := scheduledIdle
	if text := p.Config.String("VOLANT_KEEP_CONNECTIONS"); text != "auto" {
		idle, _ = parseIdle(text) // pooling reports the error
	}
	_, fromServer := p.Getenv(jobenv.FromServer)
	if fromServer || p.Program == "" || !filepath.IsAbs(p.StateDir()) {
		return plugins.Warm{}
	}
	return plugins.Warm{StateDir: p.StateDir(), Idle: idle}
}

// parseKeepBecome reads the setting keep_become.
func parseKeepBecome(text string) (time.Duration, error) {
	keep, err := parseIdle(text)
	if err != nil || keep > 0 && keep < time.Second || keep > wire.MaxKeepBecome*time.Second {
		return 0, usererr.New(usererr.Options, value.Pos{}, "keep_become is %q. It must be no, or a duration from 1s to 1h, such as 15m.", text)
	}
	return keep, nil
}

// parseIdle reads "no", seconds, or a time with units.
func parseIdle(text string) (time.Duration, error) {
	if text = strings.ToLower(text); text == "no" || text == "false" || text == "off" {
		return 0, nil
	}
	if _, err := strconv.Atoi(text); err == nil {
		text += "s"
	}
	d, err := time.ParseDuration(text)
	if d < 0 {
		return 0, errors.New("the duration is negative")
	}
	return d, err
}

var (
	controlPersist = lazyregexp.New(`(?i)ControlPersist[= ]+["']?(\w+)`)
	noSharing      = lazyregexp.New(`(?i)ControlMaster[= ]+["']?no|ControlPath[= ]+["']?none`)
)

// autoIdle is fleet.Pooling.Idle for keep_connections = auto. An SSH connection is kept where
// ansible-core would keep it.
func autoIdle(ssh *bootstrap.Options, hosts int, scheduled bool) (idle time.Duration) {
	if ssh != nil {
		args := ssh.SSHArgs + " " + ssh.CommonArgs + " " + ssh.ExtraArgs
		if m := controlPersist.FindStringSubmatch(args); m != nil && !noSharing.MatchString(args) {
			var err error
			if idle, err = parseIdle(m[1]); err != nil || m[1] == "0" { // for ever, or for days
				idle = scheduledIdle
			}
		}
	}
	if scheduled && (idle > 0 || ssh == nil && hosts >= pooledFrom) {
		return max(idle, scheduledIdle)
	}
	return idle
}

// startPool starts the pool's process, which outlives the run.
func (p *Project) startPool(ctx context.Context, cfg pool.Config) error {
	input, err := json.Marshal(cfg)
	if err != nil {
		return err
	}
	cmd := exec.Command(p.Program, "pool") //nolint:noctx // it outlives the run
	cmd.Args[0] = "volant"                 // the program may have one of ansible-core's names
	cmd.Dir, cmd.Stdin = p.Dir, bytes.NewReader(input)
	ofJob := jobenv.Variables() // other jobs use the pool too
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		return strings.HasPrefix(name, "VOLANT_") || strings.HasPrefix(name, "ANSIBLE_") || name != "SSH_AUTH_SOCK" && record.SecretName(name) ||
			slices.ContainsFunc(ofJob, func(v jobenv.Variable) bool { return v.Name == name })
	})
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = out.Close() })()
	if _, err = out.Read(make([]byte, 1)); errors.Is(err, io.EOF) { // it failed, or another run was quicker
		return cmd.Wait()
	}
	return errors.Join(err, out.Close(), cmd.Process.Release())
}
