package home

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// programType is the SELinux type of programs that systemd may start.
const programType = "bin_t"

const (
	enforceFile = "/sys/fs/selinux/enforce"
	restorecon  = "/sbin/restorecon" // not on every login's PATH
)

// selinux gives the agent's programs the type that lets systemd start them. New
// files have the type of their directory, which is one for data.
type selinux struct {
	enforce string // exists where SELinux is on
	local   string // pattern of the files that hold the host's own rules
	typeOf  func(path string) string
	run     func(ctx context.Context, name string, args ...string) error
}

func newSELinux() selinux {
	return selinux{enforce: enforceFile, local: "/etc/selinux/*/contexts/files/file_contexts.local", typeOf: selinuxType, run: runBriefly}
}

// runBriefly waits a few seconds for a command, and then lets it finish in the background. On a slow
// host, semanage takes longer than an uninstall may.
func runBriefly(ctx context.Context, name string, args ...string) error {
	cmd := exec.Command(name, args...) //nolint:noctx // it may outlive us
	cmd.SysProcAttr = &unix.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }() // ends with the command
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// loginContext is the SELinux context of this process. It is empty without SELinux, and in a
// service such as cloud-init, whose context is not a login's.
func loginContext() string {
	if _, err := os.Stat(enforceFile); err != nil { // other security modules use the same attribute
		return ""
	}
	b, _ := os.ReadFile("/proc/self/attr/current")
	if c := strings.TrimRight(string(b), "\x00\n"); !strings.HasPrefix(c, "system_u:system_r:") {
		return c
	}
	return ""
}

// selinuxType is the type in a file's security context, or empty.
func selinuxType(path string) string {
	buf := make([]byte, 512)
	n, err := unix.Getxattr(path, "security.selinux", buf)
	if err != nil {
		return ""
	}
	if f := strings.Split(strings.TrimRight(string(buf[:n]), "\x00"), ":"); len(f) > 2 {
		return f[2]
	}
	return ""
}

// rule is the pattern of a rule for all programs in dir.
func (s selinux) rule(dir string) string { return regexp.QuoteMeta(dir) + "(/.*)?" }

// label labels the programs in dir, best effort. It adds no rule to the policy, as semanage is
// slow and causes denials of its own. The unit restores the label after a relabeling.
func (s selinux) label(ctx context.Context, dir string) {
	if !s.on() {
		return
	}
	if programs := s.mislabeled(dir); len(programs) > 0 {
		_ = s.run(ctx, "chcon", append([]string{"-t", programType}, programs...)...)
	}
}

func (s selinux) on() bool {
	_, err := os.Stat(s.enforce)
	return err == nil
}

// mislabeled lists the programs in dir that have another type.
func (s selinux) mislabeled(dir string) (list []string) {
	programs, _ := filepath.Glob(filepath.Join(dir, "volant-agent*"))
	for _, p := range programs {
		if s.typeOf(p) != programType {
			list = append(list, p)
		}
	}
	return list
}

// hasRule reports whether the host has the rule for dir.
func (s selinux) hasRule(dir string) bool {
	files, _ := filepath.Glob(s.local)
	for _, f := range files {
		if b, err := os.ReadFile(f); err == nil && strings.Contains(string(b), s.rule(dir)) {
			return true
		}
	}
	return false
}

// removeRule removes the rule for dir, which earlier releases added.
func (s selinux) removeRule(ctx context.Context, dir string) {
	if s.hasRule(dir) {
		_ = s.run(ctx, "semanage", "fcontext", "-d", s.rule(dir))
	}
}
