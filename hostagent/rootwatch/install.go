// Package rootwatch watches, as root, the resources that an agent's user cannot read.
//
//	Client    is part of the agent; it merges the service's hints, and becomes root to call Register
//	Register  installs the service and passes a set to it
//	Serve     is the systemd service, one for each agent's user
//	Clean     removes the service after it has ended without a set
//
// The service has one socket. It reads only from root, and writes hints only to the agent's user.
package rootwatch

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"

	"volant/hostagent/unitfile"
	"volant/hostagent/watch"
	"volant/internal/atomicfile"
	"volant/internal/filelock"
	"volant/internal/rootcopy"
	"volant/internal/unixsock"
	"volant/wire"
)

// maxRequest bounds a request: the largest set, as JSON.
const maxRequest = 64 << 20

const unitText = `# Written by volant-agent, and removed when no job uses it.
[Unit]
Description=Volant root watcher for user %[2]d
StartLimitIntervalSec=0

[Service]
Type=notify
ExecStart=%[1]s root-watch serve %[2]d
ExecStopPost=-+%[1]s root-watch clean %[2]d
Restart=always
RestartSec=2s
RestartPreventExitStatus=0 203
CapabilityBoundingSet=CAP_DAC_READ_SEARCH
NoNewPrivileges=yes
ProtectSystem=strict
ProtectHome=read-only
ReadWritePaths=%[3]s
ProtectKernelTunables=yes
ProtectControlGroups=yes
RestrictAddressFamilies=AF_UNIX
RestrictNamespaces=yes
MemoryDenyWriteExecute=yes
SystemCallArchitectures=native
UMask=0077

[Install]
WantedBy=multi-user.target
`

// service is the root watcher of the agent of one user.
type service struct {
	uid int
	dir string // others can pass through it, but not list it
}

func serviceOf(uid int) service { return service{uid, "/var/lib/volant-watch-" + strconv.Itoa(uid)} }

func (s service) name() string     { return "volant-agent-watch-" + strconv.Itoa(s.uid) }
func (s service) homeFile() string { return filepath.Join(s.dir, "home") }  // has the path of the agent's home
func (s service) state() string    { return filepath.Join(s.dir, "state") } // all that the service can write
func (s service) sets() string     { return filepath.Join(s.state(), "sets") }
func (s service) socket() string   { return filepath.Join(s.state(), "socket") }

func (s service) unit() unitfile.Service { return unitfile.Service{Name: s.name() + ".service"} }

// programs are the places for the program. SELinux lets systemd start only the first.
func (s service) programs() []string {
	return []string{filepath.Join("/usr/local/sbin", s.name()), filepath.Join(s.dir, s.name())}
}

func (s service) installed() bool {
	_, err := os.Stat(s.dir)
	return err == nil
}

// request is what the agent sends to Register, and Register to the service.
type request struct {
	Set  wire.WatchSet
	Home string
}

type reply struct {
	Error string `json:",omitempty"`
}

func replyOf(err error) (r reply) {
	if err != nil {
		r.Error = err.Error()
	}
	return r
}

// ask sends a request and returns the error in its reply.
func ask(peer io.ReadWriter, r *request) error {
	var got reply
	err := json.NewEncoder(peer).Encode(r)
	if err == nil {
		err = json.NewDecoder(io.LimitReader(peer, 1<<16)).Decode(&got)
	}
	if err == nil && got.Error != "" {
		err = errors.New(got.Error)
	}
	return err
}

// Register serves one request of the agent of user uid. It requires root.
func Register(ctx context.Context, uid int, in io.Reader, out io.Writer) error {
	var r request
	if err := json.NewDecoder(io.LimitReader(in, maxRequest)).Decode(&r); err != nil {
		return fmt.Errorf("reading the request: %w", err)
	}
	return json.NewEncoder(out).Encode(replyOf(serviceOf(uid).register(ctx, &r)))
}

func (s service) register(ctx context.Context, r *request) error {
	if os.Geteuid() != 0 {
		return errors.New("become did not make this process root")
	}
	if r.Set.Root == wire.RootInstall && !r.Set.Remove {
		if err := s.install(ctx, r.Home); err != nil {
			return errors.Join(err, Clean(s.uid))
		}
	}
	c, err := unixsock.Dial(ctx, s.socket())
	if err != nil {
		return fmt.Errorf("%s is not running: %w", s.unit().Name, err)
	}
	defer c.Close() //nolint:errcheck // the reply tells the result
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	return ask(c, r)
}

// install makes the service run this program. It writes only what differs.
func (s service) install(ctx context.Context, home string) error {
	if !unitfile.Booted("/") {
		return errors.New("the host does not run systemd")
	}
	for _, dir := range []string{s.dir, s.state()} {
		if err := rootcopy.MakeDir(dir); err != nil {
			return err
		}
	}
	unlock, err := filelock.Dir(s.dir, 0)
	if err != nil {
		return err
	}
	defer unlock()
	self, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		return err
	}
	program, verb := "", "start"
	for _, path := range s.programs() {
		if holds(path, self) {
			program = path
		}
	}
	if program == "" {
		if program, err = rootcopy.Place(self, s.programs()...); err != nil {
			return fmt.Errorf("installing the program: %w", err)
		}
		verb = "restart"
	}
	if !holds(s.homeFile(), []byte(home)) {
		if err := write(s.homeFile(), []byte(home), 0o600); err != nil {
			return err
		}
	}
	unit, text := s.unit(), fmt.Appendf(nil, unitText, program, s.uid, s.state())
	if !holds(unit.File(), text) {
		_, missing := os.Stat(unit.File())
		// systemd loads a new unit without daemon-reload, which also applies the pending changes of other units.
		if err = write(unit.File(), text, 0o644); err == nil && missing == nil {
			err = systemctl(ctx, "daemon-reload")
		}
		verb = "restart"
		if err != nil {
			return err
		}
	}
	if err := unit.MakeWantsDir(); err != nil {
		return err
	}
	if err := unit.Enable(); err != nil {
		return err
	}
	return systemctl(ctx, verb, unit.Name)
}

// Clean removes the files of the service of user uid, unless it has a set or is being installed.
func Clean(uid int) error {
	s := serviceOf(uid)
	unlock, err := filelock.Dir(s.dir, unix.LOCK_NB)
	if err != nil {
		return nil //nolint:nilerr // it is gone, or being installed
	}
	defer unlock()
	if watch.Stored(s.sets()) {
		return nil
	}
	_ = unix.Unmount(s.state(), unix.MNT_DETACH) // ReadWritePaths makes it a mount point in the unit's own namespace
	var errs []error
	for _, path := range []string{s.unit().Link(), s.unit().File(), s.programs()[0], s.dir} {
		errs = append(errs, os.RemoveAll(path))
	}
	return errors.Join(errs...)
}

// holds reports whether path is a file with the content that only root can write.
func holds(path string, content []byte) bool {
	var st unix.Stat_t
	if unix.Lstat(path, &st) != nil || st.Uid != 0 || st.Mode&0o022 != 0 || st.Size != int64(len(content)) {
		return false
	}
	have, err := os.ReadFile(path)
	return err == nil && bytes.Equal(have, content)
}

func write(path string, content []byte, mode os.FileMode) error {
	return atomicfile.Write(path, content, atomicfile.Options{Mode: mode, Anew: true, Sync: true})
}

// systemctl does not search PATH, which become may have kept from the login user.
func systemctl(ctx context.Context, args ...string) error {
	cmd := exec.CommandContext(ctx, "/bin/sh", append([]string{"-c", `exec systemctl "$@"`, "sh"}, args...)...)
	cmd.Env, cmd.Dir = []string{"PATH=/usr/bin:/bin:/run/current-system/sw/bin", "LC_ALL=C"}, "/"
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s: %w: %.300s", args[0], err, bytes.TrimSpace(out))
	}
	return nil
}
