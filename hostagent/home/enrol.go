package home

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/hostagent/limits"
	"volant/stage"
	"volant/wire"
)

// Enrolment is the request of a controller.
type Enrolment struct {
	Controller ed25519.PublicKey
	Name       string
	TTL        time.Duration // 0: DefaultLease
	Port       int           // 0: the agent's own choice
	Listen     string        // empty: the address that the SSH session came to
	Restart    bool
	NoUnit     bool // install no systemd unit
	// LoginKey is the fingerprint of the SSH key that the controller logged in with, as far
	// as it knows; else empty.
	LoginKey string
	// LoginEnds is when the certificates of that login end, in Unix seconds; zero if unknown.
	LoginEnds int64
	Local     bool // the request comes from the host itself, not over SSH
	Passive   bool // leave an agent stopped that has a systemd unit
	Joining   bool // the request comes from an enrollment command, which a user may run anywhere
	// Confined and KeepPort are those of enrol.Request.
	Confined, KeepPort bool
	// Limits are those of the agent's own work; nil keeps them.
	Limits *limits.Limits
}

// Enrol makes sure that an agent serves the home and the controller. It starts one from
// this executable when there is none, an older one or one that hangs. It runs within the SSH
// session and records the environment of that login. If another program is installed, this one is
// on trial afterward; see Upgrade.Trial.
func (h Home) Enrol(ctx context.Context, exe, version string, e Enrolment) (s *Serving, started bool, err error) {
	if _, err := os.Stat(exe); err != nil { // before the home is created again
		return nil, false, fmt.Errorf("the agent has been uninstalled: %w", err)
	}
	// Some SSH servers admit such an account, but the agent would refuse every handshake.
	if err := ownLoginAllowed(time.Now().Unix() / 86400); err != nil {
		return nil, false, fmt.Errorf("%w: %w", ErrStart, err)
	}
	if err := h.Open(); err != nil {
		return nil, false, err
	}
	// Two controllers may enroll at the same moment: the lock lets one of them make the key
	// and start the agent.
	lock, err := h.lock(ctx, "enrol.lock", startTimeout)
	if err != nil {
		return nil, false, err
	}
	defer lock.Close() //nolint:errcheck // it is only locked
	if !h.stillLocked(lock, "enrol.lock") {
		return nil, false, errors.New("the agent has been uninstalled")
	}
	if err := h.claim(); err != nil {
		return nil, false, err
	}
	if !e.Passive { // first, as an agent that hangs may hold the lock of the keys
		restart, err := h.recoverAgent(ctx)
		if err != nil {
			return nil, false, err
		}
		e.Restart = e.Restart || restart
	}
	upgrade := h.Upgrade()
	upgrade.restorePrevious()            // left by an upgrade that was interrupted
	_ = os.Remove(h.Path(uninstalling))  // left by an uninstall that was interrupted
	key, err := h.LoadKey(MachineHash()) // first, as it removes the controllers' keys from the home of a cloned machine
	if err != nil {
		return nil, false, err
	}
	before, login := h.loadLogin(), SSHLogin()
	if e.Joining {
		login = login.detached(initEnviron())
	}
	if !e.Local {
		login.RecordStartup(ctx)
	}
	login.Context = cmp.Or(loginContext(), before.Context)
	moves := !e.Local && h.Serving().movesTo(&login, before)
	if err := h.saveLogin(login); err != nil {
		return nil, false, err
	}
	c := Controller{Key: e.Controller, Name: e.Name, Local: e.Local, Confined: e.Confined}
	if !e.Local {
		c.Login = h.currentAccess(e.LoginKey, e.LoginEnds)
	}
	if err := h.Grant(c, e.TTL); err != nil {
		return nil, false, err
	}
	if s = h.Serving(); s == nil {
		if last := h.lastServing(); e.Passive && last != nil && last.Unit != "" && last.Boot == stage.BootID() {
			return nil, false, errors.New("its systemd service is stopped")
		}
		h.endOrphans(ctx)
	}
	e.Restart = e.Restart || moves || login.Context != before.Context || s != nil && !e.Local && s.hasOldLimits(before, login)
	settings := h.ListenSettings()
	if e.Limits != nil && !e.Passive && *e.Limits != settings.Limits {
		settings.Limits, e.Restart = *e.Limits, true
	}
	listen, unneeded := h.chooseListen(e, s, settings)
	candidate := upgrade.isCandidate(exe)
	if err := checkListen(listen, e.Port, s); err != nil {
		if serves := s != nil && s.Exe == exe; candidate && !serves {
			_ = os.Remove(upgrade.candidatePath(exe)) // the next upgrade replaces it otherwise
		}
		return nil, false, err
	}
	if settings.Unneeded && e.Listen == "none" { // it is configured now, which needs no restart
		settings.Unneeded = false
		if err := h.saveListenSettings(settings); err != nil {
			return nil, false, err
		}
	}
	u := h.unit(e.NoUnit)
	if u != nil && (u.outdated(login) || u.cannotLinger(ctx) || s.cannotRaiseLimits(before, login)) {
		if _, err := os.Stat(u.file); err == nil {
			if err := u.remove(ctx); err != nil {
				return nil, false, err
			}
			s = h.Serving()
		}
		u = nil
	}
	if !e.Passive && s.canMoveTo(u) && upgrade.Trial(s) == "" {
		e.Restart = true
	}
	if s != nil && u != nil && !e.Local && !e.Passive {
		_ = u.updateLimits(ctx, login) // they matter only after a boot
	}
	if s != nil && !mustReplace(s, exe, version, key.Public().(ed25519.PublicKey), e, listen) {
		if candidate && s.Exe == exe && upgrade.Trial(s) == "" {
			return s, false, upgrade.startRevertTimer(s)
		}
		return s, false, nil
	}

	if candidate && !e.Local && s.losesTasksIfReplaced(h) {
		return nil, false, errors.New("replacing the old agent now would kill a task of another run (KillUserProcesses); wait until that run has ended")
	}

	settings.Port, settings.Listen, settings.Unneeded = e.Port, listen, unneeded
	if err := h.saveListenSettings(settings); err != nil {
		return nil, false, err
	}
	if candidate {
		s, err = upgrade.try(ctx, s, u, exe)
	} else {
		s, err = h.replace(ctx, s, u, exe)
	}
	return s, err == nil, err
}

// listenOn is the address to bind: the one asked for, else the one that the SSH session
// came to, or all addresses when sessions came to several that the host still has.
func listenOn(asked, arrived string, s *Serving) string {
	switch {
	case asked != "":
		return asked
	case s == nil:
		return arrived
	case arrived == "" || arrived == s.Listen || s.Listen == "none":
		return s.Listen
	case s.Listen != "" && !HasAddress(s.Listen):
		return arrived
	}
	return ""
}

// mustReplace reports whether this executable has to replace the serving agent.
func mustReplace(s *Serving, exe, version string, key ed25519.PublicKey, e Enrolment, listen string) bool {
	switch {
	case e.Restart, !key.Equal(ed25519.PublicKey(s.Agent)):
		return true
	case e.Port != 0 && e.Port != s.Port && s.Listen != "none":
		return true
	case listen != s.Listen:
		return true
	}
	return s.Exe != exe && !wire.NewerRelease(s.Version, version)
}

// hasOldLimits reports whether the agent has groups or limits that a login no longer has.
// Its successor gets the new ones. An agent of root sets its groups itself.
func (s *Serving) hasOldLimits(before, now Login) bool {
	return limitsChanged(before.Limits, now.Limits) || (os.Getuid() != 0 && !hasGroups(s.PID, now.Groups))
}

// hasGroups reports whether a process has these supplementary groups, or this cannot be
// known.
func hasGroups(pid int, groups []int) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return err != nil || slices.Equal(groupsIn(string(status)), sortedGroups(groups))
}

// groupsIn are the supplementary groups that /proc/PID/status shows.
func groupsIn(status string) []int {
	var list []int
	for line := range strings.Lines(status) {
		if ids, ok := strings.CutPrefix(line, "Groups:"); ok {
			for id := range strings.FieldsSeq(ids) {
				if n, err := strconv.ParseUint(id, 10, 32); err == nil {
					list = append(list, int(n)) // wraps on 32-bit systems, as in os.Getgroups
				}
			}
		}
	}
	return sortedGroups(list)
}

func sortedGroups(ids []int) []int { return slices.Compact(slices.Sorted(slices.Values(ids))) }

// arrivedAt is the host's address in SSH_CONNECTION. It is empty, which stands for all
// addresses, when it is not known or belongs to a connection from the host itself.
func arrivedAt(sshConnection string) string {
	f := strings.Fields(sshConnection)
	if len(f) != 4 {
		return ""
	}
	ip := net.ParseIP(f[2])
	if ip == nil || ip.IsLinkLocalUnicast() { // a link-local address needs a zone
		return ""
	}
	return ip.String()
}
