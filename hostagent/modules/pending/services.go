package pending

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"volant/hostagent/dbus"
	"volant/internal/updates"
)

// dbusTrue is a true boolean in dbus.Properties.
const dbusTrue = "b:\x01\x00\x00\x00"

// managerScope is the control group of a service manager's own processes.
const managerScope = "init.scope"

var (
	// unrestartable are the units whose restart disconnects other services or ends sessions.
	unrestartable = []string{"dbus.service", "dbus-broker.service", "gdm.service", "gdm3.service", "lightdm.service", "sddm.service"}
	// systemDirs hold the programs and libraries of packages.
	systemDirs = []string{"/usr/", "/lib/", "/lib32/", "/lib64/", "/bin/", "/sbin/", "/opt/"}
	// temporaryDirs hold code that programs generate or unpack for themselves.
	temporaryDirs = []string{"/tmp/", "/var/tmp/", "/dev/", "/run/", "/memfd:"}
)

// Services returns the services that run replaced programs or libraries.
func (h *Host) Services(ctx context.Context) updates.Services {
	if h.services == nil {
		outdated, err := h.findServices(ctx)
		h.services = &updates.Services{Status: updates.Status{Known: true}, Outdated: outdated}
		if err != nil {
			h.services = &updates.Services{Status: updates.Status{Reason: err.Error()}}
		}
	}
	return *h.services
}

func (h *Host) findServices(ctx context.Context) ([]updates.Service, error) {
	if h.manager == "" {
		return nil, errors.New(unsupported)
	}
	if os.Geteuid() != 0 {
		return nil, errors.New("examining the processes of other users requires become")
	}
	outdated, err := h.outdatedServices(ctx, "")
	for i, service := range outdated {
		if filepath.Ext(service.Name) != ".service" || strings.Contains(service.Name, "/") {
			continue
		}
		unit, err := dbus.Unit(service.Name)
		if err != nil {
			h.unitErr = fmt.Errorf("asking systemd whether %s can be restarted: %w", service.Name, err)
		}
		if unit["RefuseManualStop"] == dbusTrue {
			outdated[i].NeedsReboot = true
		}
	}
	return outdated, err
}

// outdatedServices examines the processes of the system below root.
func (h *Host) outdatedServices(ctx context.Context, root string) ([]updates.Service, error) {
	entries, err := os.ReadDir(root + "/proc")
	if err != nil {
		return nil, fmt.Errorf("listing the processes: %w", err)
	}
	if _, err := os.Stat(root + "/proc/1"); err != nil {
		return nil, errors.New("/proc does not show all processes")
	}
	hasSystemd := firstFile(root, "/run/systemd/system") != ""
	found := map[string]updates.Service{}
	for _, entry := range entries {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if _, err := strconv.Atoi(entry.Name()); err != nil {
			continue
		}
		dir := root + "/proc/" + entry.Name()
		name, err := serviceName(dir, hasSystemd)
		file := ""
		if _, seen := found[name]; err == nil && name != "" && !seen {
			file, err = h.replacedFile(ctx, dir)
		}
		ended := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH)
		if err != nil && !ended {
			return nil, fmt.Errorf("examining a process: %w", err)
		}
		if file == "" || isContained(dir, root+"/proc/1") {
			continue
		}
		otherInit := entry.Name() == "1" && !hasSystemd // systemd can execute itself again
		found[name] = updates.Service{Name: name, File: file, NeedsReboot: otherInit || slices.Contains(unrestartable, name)}
	}
	return slices.SortedFunc(maps.Values(found), func(a, b updates.Service) int { return strings.Compare(a.Name, b.Name) }), nil
}

// serviceName returns the service of the process in dir, or "" if it belongs to none.
func serviceName(dir string, hasSystemd bool) (string, error) {
	if !hasSystemd || filepath.Base(dir) == "1" {
		name, err := readHead(dir + "/comm")
		return strings.TrimSpace(name), err
	}
	groups, err := readHead(dir + "/cgroup")
	unit, ofUserManager := strings.CutSuffix(unitOf(groups), "/"+managerScope)
	if !ofUserManager {
		return unit, err
	}

	// The other process there is (sd-pam), which only waits to close the login session.
	name, err := readHead(dir + "/comm")
	if strings.TrimSpace(name) != "systemd" {
		return "", err
	}
	return unit, nil
}

// unitOf returns the service in a process's list of control groups. That of a user has the form
// user@1000.service/NAME.service. Sessions, containers and Volant's own processes have none.
func unitOf(groups string) string {
	path := ""
	for line := range strings.Lines(groups) {
		parts := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(parts) == 3 && (parts[1] == "" || parts[1] == "name=systemd") && len(parts[2]) > len(path) {
			path = parts[2]
		}
	}
	manager := ""
	for part := range strings.SplitSeq(path, "/") {
		switch {
		case part == "" || strings.HasSuffix(part, ".slice"):
		case strings.HasPrefix(part, "user@"):
			manager = part + "/"
		case part == managerScope && manager != "":
			return manager + part
		case strings.HasSuffix(part, ".service") && !strings.HasPrefix(part, "volant-agent"):
			return manager + part
		default:
			return ""
		}
	}
	return ""
}

// replacedFile returns a deleted program, library or script that the process in dir still runs.
func (h *Host) replacedFile(ctx context.Context, dir string) (string, error) {
	f, err := os.Open(dir + "/maps")
	if err != nil {
		return "", err
	}
	defer f.Close() //nolint:errcheck // only read
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		line, deleted := strings.CutSuffix(lines.Text(), " (deleted)")
		if !deleted {
			continue
		}
		columns, path, _ := strings.Cut(line, " /")
		path = "/" + path
		if words := strings.Fields(columns); len(words) < 2 || !strings.Contains(words[1], "x") {
			continue // data, not code
		}
		unnamed := strings.HasPrefix(filepath.Base(path), "#") // opened with O_TMPFILE
		if unnamed || isBelow(path, temporaryDirs) {
			continue
		}
		// Elsewhere, only a successor tells an old program from a temporary one.
		if isBelow(path, systemDirs) || firstFile(dir+"/root", path) != "" {
			return path, nil
		}
	}
	args, err := h.interpreterArgs(ctx, dir)
	if err != nil {
		return "", err
	}
	return replacedScript(dir, args), lines.Err()
}

func isBelow(path string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(path, dir) })
}

// isContained reports whether the process in dir runs in a container. A service may have its own
// process IDs or its own root directory, but a container has both.
func isContained(dir, init string) bool {
	differs := func(name string) bool {
		own, err := os.Stat(dir + name)
		hosts, hostErr := os.Stat(init + name)
		return err == nil && hostErr == nil && !os.SameFile(own, hosts)
	}
	return differs("/ns/pid") && differs("/root")
}
