package pending

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/modules/packages"
	"volant/internal/updates"
)

// bootPackages are the packages of rpm systems, other than kernels, that take effect at a boot.
var bootPackages = []string{"amd-ucode-firmware", "dbus", "dbus-broker", "dbus-daemon", "glibc", "linux-firmware", "microcode_ctl", "systemd"}

// debBootPackages are the patterns of the Debian and Ubuntu packages that take effect at a boot,
// but may not create /run/reboot-required.
var debBootPackages = []string{"amd64-microcode", "intel-microcode", "firmware-*", "linux-firmware*"}

// reason is a reason to reboot. The zero value stands for none.
type reason struct {
	text  string
	since time.Time
}

// Reboot returns the reasons to reboot the host. One reason is enough for an answer, but the
// answer that there is none requires that all checks succeed.
func (h *Host) Reboot(ctx context.Context) updates.Reboot {
	if h.manager == "" {
		return updates.Reboot{Status: updates.Status{Reason: unsupported}}
	}
	var answer updates.Reboot
	add := func(r reason, err error) {
		if err != nil && answer.Reason == "" {
			answer.Reason = err.Error()
		}
		if r.text != "" {
			answer.Reasons, answer.Since = append(answer.Reasons, r.text), older(answer.Since, r.since)
		}
	}
	reasons, err := h.bootReasons(ctx)
	add(reason{}, err)
	for _, r := range reasons {
		add(r, nil)
	}
	services := h.Services(ctx)
	if !services.Known && answer.Reason == "" {
		answer.Reason = services.Reason
	}
	add(reason{}, h.unitErr)
	var stuck []string
	for _, service := range services.Outdated {
		if service.NeedsReboot {
			stuck = append(stuck, service.Name)
		}
	}
	if len(stuck) > 0 {
		add(reason{text: "outdated and cannot be restarted: " + strings.Join(stuck, ", ")}, nil)
	}
	if len(answer.Reasons) > 0 || answer.Reason == "" {
		answer.Status = updates.Status{Known: true}
	}
	return answer
}

// bootReasons returns the reasons to reboot other than outdated services, and the first error
// that may hide one.
func (h *Host) bootReasons(ctx context.Context) (reasons []reason, first error) {
	add := func(r reason, err error) {
		first = cmp.Or(first, err)
		if r.text != "" {
			reasons = append(reasons, r)
		}
	}
	container := inContainer("")
	if !container {
		running, err := runningKernel()
		add(reason{}, err)
		if err == nil {
			add(running.outdated("", h.manager))
		}
		if err == nil && h.manager == "apt" {
			add(unpackedSince(filepath.Dir(packages.DpkgStatus), running.booted))
		} else if err == nil {
			add(h.installedSince(ctx, running.booted))
		}
	}
	add(requestedReboot("", container), nil)
	return reasons, first
}

// inContainer reports whether the system below root shares the kernel of another one.
func inContainer(root string) bool {
	openVZ := firstFile(root, "/proc/vz") != "" && firstFile(root, "/proc/bc") == ""
	return openVZ || firstFile(root, "/run/systemd/container", "/run/.containerenv", "/.dockerenv") != ""
}

// requestedReboot returns the reason if packages have requested a reboot.
func requestedReboot(root string, container bool) reason {
	flag, err := os.Stat(root + "/run/reboot-required")
	if err != nil {
		return reason{}
	}
	list, _ := readHead(root + "/run/reboot-required.pkgs")
	names := slices.Compact(slices.Sorted(strings.FieldsSeq(list)))
	if len(names) == 0 {
		return reason{"/run/reboot-required exists", flag.ModTime()}
	}
	if container {
		names = slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, "linux-") })
	}
	if len(names) == 0 {
		return reason{}
	}
	return reason{"requested by " + strings.Join(names, ", "), flag.ModTime()}
}

// installedSince returns the reason if one of bootPackages was installed after the boot.
func (h *Host) installedSince(ctx context.Context, booted time.Time) (reason, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	// rpm -q would fail for the packages that are not installed.
	ran, err := h.run(ctx, slices.Concat([]string{"rpm", "-qa", "--nodigest", "--nosignature", "--qf", `%{NAME} %{INSTALLTIME}\n`}, bootPackages))
	if err != nil {
		return reason{}, err
	}
	var names []string
	var since time.Time
	for line := range strings.Lines(string(ran.Stdout)) {
		name, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		seconds, _ := strconv.ParseInt(text, 10, 64)
		if at := time.Unix(seconds, 0); at.After(booted) {
			names, since = append(names, name), older(since, at)
		}
	}
	return updatedReason(names, since), nil
}

// unpackedSince returns the reason if one of debBootPackages was unpacked after the boot. dpkg
// then rewrites the list of the package's files in its database.
func unpackedSince(database string, booted time.Time) (reason, error) {
	entries, err := os.ReadDir(filepath.Join(database, "info"))
	if err != nil {
		return reason{}, fmt.Errorf("reading the database of dpkg: %w", err)
	}
	var names []string
	var since time.Time
	for _, entry := range entries {
		name, isList := strings.CutSuffix(entry.Name(), ".list")
		name, _, _ = strings.Cut(name, ":") // the architecture
		matchesName := func(pattern string) bool {
			matches, _ := filepath.Match(pattern, name) // the patterns are valid
			return matches
		}
		if !isList || !slices.ContainsFunc(debBootPackages, matchesName) {
			continue
		}
		info, err := entry.Info()
		if err != nil {
			return reason{}, fmt.Errorf("reading the database of dpkg: %w", err)
		}
		if info.ModTime().After(booted) {
			names, since = append(names, name), older(since, info.ModTime())
		}
	}
	return updatedReason(names, since), nil
}

// updatedReason returns the reason for the packages that were updated after the boot, if any were.
func updatedReason(names []string, since time.Time) reason {
	if len(names) == 0 {
		return reason{}
	}
	slices.Sort(names)
	return reason{"updated since the boot: " + strings.Join(slices.Compact(names), ", "), since}
}

func runningKernel() (kernel, error) {
	var name unix.Utsname
	if err := unix.Uname(&name); err != nil {
		return kernel{}, fmt.Errorf("querying the kernel: %w", err)
	}
	var uptime unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &uptime); err != nil {
		return kernel{}, fmt.Errorf("querying the time of the boot: %w", err)
	}
	booted := time.Now().Add(-time.Duration(uptime.Nano()))
	return kernel{unix.ByteSliceToString(name.Release[:]), unix.ByteSliceToString(name.Version[:]), booted}, nil
}
