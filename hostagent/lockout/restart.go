package lockout

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"

	"volant/hostagent/undo/system"
	"volant/wire"
)

// sshUnits start sshd at boot.
var sshUnits = []string{"ssh.service", "sshd.service", "ssh.socket", "sshd.socket"}

// sshdState is what sshd needs to start again. A new login does not show it, because a running
// sshd keeps the configuration that it has read.
type sshdState struct {
	Valid   bool `json:"valid,omitempty"`
	Enabled bool `json:"enabled,omitempty"`
	// Denials is the result of login.deniedBy. They are not due to the run.
	Denials []string `json:"denials,omitempty"`
	// Authenticates is the result of host.mayAuthenticate.
	Authenticates bool `json:"authenticates,omitempty"`
	// Unit is the digest of its unit files, and Listens has the addresses in its configuration.
	Unit    string           `json:"unit,omitempty"`
	Listens []netip.AddrPort `json:"listens,omitempty"`
}

func (h *host) readSSHD(ctx context.Context, r wire.LockoutRequest) sshdState {
	l, settings := h.sshdSettings(ctx, r)
	return sshdState{
		Valid: h.testSSHD(ctx) == nil, Enabled: h.sshdEnabled(ctx), Denials: l.deniedBy(settings),
		Unit: h.readSSHDUnit().digest(), Listens: listenAddresses(settings),
		Authenticates: h.mayAuthenticate(r, l.name, settings),
	}
}

// testSSHD returns an error unless sshd accepts its configuration, host keys and arguments.
func (h *host) testSSHD(ctx context.Context) error {
	err := h.testSSHDWith(ctx, nil) // as many units do before they start it
	if args := h.sshdArguments(); err == nil && len(args) > 0 {
		return h.testSSHDWith(ctx, args)
	}
	return err
}

func (h *host) testSSHDWith(ctx context.Context, args []string) error {
	_, err := h.run(ctx, "", append([]string{"sshd", "-t"}, args...)...)
	if err != nil && strings.Contains(err.Error(), "Missing privilege separation directory") {
		return nil // sshd checks this last, and its unit makes the directory
	}
	return err
}

// sshdEnabled reports whether a unit starts sshd at boot.
func (h *host) sshdEnabled(ctx context.Context) bool {
	return slices.ContainsFunc(sshUnits, func(unit string) bool {
		_, err := h.run(ctx, "", "systemctl", "is-enabled", "--quiet", unit)
		return err == nil
	})
}

// checkRestart returns an error if sshd could start again when the host was armed, and cannot now.
func (g *guard) checkRestart(ctx context.Context) error {
	if g.SSHD.Valid {
		err := g.testSSHD(ctx)
		if errors.Is(err, errNotInstalled) { // another server has accepted the login
			return nil
		}
		if _, rejected := errors.AsType[*exec.ExitError](err); rejected {
			return fmt.Errorf("its configuration is invalid: %w", err)
		}
		if err != nil {
			return fmt.Errorf("its configuration could not be tested: %w", err)
		}
	}

	if g.SSHD.Enabled && !g.sshdEnabled(ctx) {
		return errors.New("its unit is no longer enabled")
	}
	if unit := g.readSSHDUnit(); g.SSHD.Unit != "" && unit.name != "" && unit.digest() != g.SSHD.Unit {
		if err := g.verifyUnit(ctx, unit); err != nil {
			return fmt.Errorf("its unit is invalid: %w", err)
		}
	}
	return nil
}

// listenAddresses returns the addresses in the output of sshd -T.
func listenAddresses(settings string) (list []netip.AddrPort) {
	for line := range strings.Lines(settings) {
		words := strings.Fields(line)
		if len(words) < 2 || !strings.EqualFold(words[0], "listenaddress") {
			continue
		}
		if address, err := netip.ParseAddrPort(words[1]); err == nil {
			list = append(list, address)
		}
	}
	return list
}

// checkListening returns an error if the run has changed sshd's addresses so that it could open no
// port at the address of a login. Another port is accepted if it is free.
func (g *guard) checkListening(c connection, addresses []netip.AddrPort) error {
	if len(g.SSHD.Listens) == 0 || len(addresses) == 0 || slices.Equal(addresses, g.SSHD.Listens) {
		return nil
	}

	err := fmt.Errorf("ListenAddress or AddressFamily in its configuration excludes %s", c.Server)
	for _, address := range addresses {
		wildcard := address.Addr().IsUnspecified() && address.Addr().Is4() == c.Server.Is4()
		if !wildcard && address.Addr().WithZone("") != c.Server {
			continue
		}

		port := address.Port()
		own := int(port) == c.Port || slices.ContainsFunc(g.SSHD.Listens, func(old netip.AddrPort) bool { return old.Port() == port })
		if own || !slices.ContainsFunc(g.ports(), func(open system.Port) bool { return !open.UDP && open.Number == port }) {
			return nil
		}
		err = fmt.Errorf("its new port %d is in use", port)
	}
	return err
}

// untestedPorts returns a warning if the run has removed the port of the login from the
// configuration of sshd, which then has not loaded it.
func (h *host) untestedPorts(ctx context.Context, r wire.LockoutRequest) []string {
	if h.guardDir(r.Guard) == "" {
		return nil
	}
	port := parseConnection(r.Connection).Port
	ofLogin := func(address netip.AddrPort) bool { return int(address.Port()) == port }
	g, err := h.load(r.Guard)
	if err != nil || !slices.ContainsFunc(g.SSHD.Listens, ofLogin) {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, compareWithin)
	defer cancel()
	_, settings := h.sshdSettings(ctx, r)
	saved := listenAddresses(settings)
	if len(saved) == 0 || slices.ContainsFunc(saved, ofLogin) {
		return nil
	}
	const text = "Not tested: the saved port %d of sshd. The new login used port %d, so a restart or reboot may lock you out."
	return []string{fmt.Sprintf(text, saved[0].Port(), port)}
}
