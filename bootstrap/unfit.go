package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// maxCandidates bounds the directories that an upload is tried in.
const maxCandidates = 6

// writeError is the cause of a failed upload that may succeed in another directory.
type writeError struct {
	candidate string // as the probe skips it
	reason    string
}

func (u *writeError) Error() string { return u.reason }

// noDirectoryError is the cause of an error if the login has no usable directory for the program.
type noDirectoryError struct{ host *probed }

func (*noDirectoryError) Error() string { return "no directory is usable for the agent's program" }

// place calls attempt until the agent's program is installed. It skips a directory in which the
// upload fails, since a quota cannot be detected beforehand. As a last resort, root installs the
// program.
func (c *Client) place(ctx context.Context, bins Binaries, e Enrolment, attempt func(skip []string) error) error {
	var skip, reasons []string
	err := attempt(nil)
	for u := (*writeError)(nil); errors.As(err, &u) && len(skip) < maxCandidates; {
		skip, reasons = append(skip, u.candidate), append(reasons, u.reason)
		err = attempt(skip)
	}
	h, ok := errors.AsType[*noDirectoryError](err)
	if !ok {
		return err
	}
	p := h.host
	p.refused = append(reasons, p.refused...)
	if e.AsRoot == nil || p.uid == "0" || !p.linked && (!p.writable || e.RootCopyOnly) {
		return p.noHomeError()
	}
	if err := c.installAsRoot(ctx, bins, p, e); err != nil {
		if errors.As(err, new(*Error)) || ctx.Err() != nil {
			return err
		}
		p.refused = append(p.refused, "with become: "+clip(err.Error(), 500))
		p.rootFailed = true
		failed := p.noHomeError()
		failed.Err = err
		return failed
	}
	if err = attempt(skip); errors.As(err, &h) {
		return h.host.noHomeError()
	}
	return err
}

// choose finds the agent for the host and checks that it fits.
func (c *Client) choose(bins Binaries, p *probed) (Binary, error) {
	if p.goarch == "" {
		return Binary{}, hostError(KindArch, nil, "There is no agent for this host: it runs %s on %s. Agents are available for Linux on amd64, arm64 and ARMv6 or newer", p.system, p.machine)
	}
	bin, err := bins.Open(p.goarch)
	if errors.Is(err, fs.ErrNotExist) {
		return Binary{}, hostError(KindArch, err, "There is no agent for this host: it runs %s on %s, and this build includes no agent for %s. Use a release package, or run make build AGENTS='amd64 arm64 arm'", p.system, p.machine, p.goarch)
	}
	if err != nil {
		return Binary{}, hostError(KindArch, err, "Reading the agent for %s: %v", p.goarch, err)
	}
	if p.home == "" || (p.linked && !p.installed && !p.staged) {
		return Binary{}, &noDirectoryError{p}
	}
	if need := bin.room(); !p.installed && !p.installs && !p.staged && p.freeKiB >= 0 && p.freeKiB<<10 < need {
		return Binary{}, hostError(KindDiskFull, nil, "Not enough disk space for the agent in %s: %.1f MB are free, %.1f MB are needed. Free some space there.",
			p.home, float64(p.freeKiB<<10)/1e6, float64(need)/1e6)
	}
	return bin, nil
}

// room is how many bytes have to be free on the host for the agent.
func (b Binary) room() int64 { return b.Size + b.Size/8 + 256<<10 }

// noHomeError says why no directory can hold the agent, and what would help.
func (p *probed) noHomeError() *Error {
	list := strings.Join(append([]string{""}, p.reasons()...), "\n  ")
	switch {
	case p.linked:
		return hostError(KindHome, nil, "Only root can replace the agent's program on this host. Run `volant agent upgrade --become` as a user who can become root.%s", list)
	case slices.ContainsFunc(p.refused, noRoom):
		return hostError(KindDiskFull, nil, "Not enough disk space for the agent on this host. Free some space, or set VOLANT_AGENT_HOME on the host to another directory.%s", list)
	case p.rootFailed:
		return hostError(KindHome, nil, "No directory on this host is usable for the agent. "+
			"Correct the error of become, or set VOLANT_AGENT_HOME on the host.%s", list)
	}
	return hostError(KindHome, nil, "No directory on this host is usable for the agent. "+
		"Run `volant agent upgrade --become` once, or set VOLANT_AGENT_HOME on the host.%s", list)
}

// reasons lists the refused directories. Those that are noexec share a line.
func (p *probed) reasons() (lines []string) {
	const noexec = ": cannot execute programs there"
	var dirs []string
	for _, line := range p.refused {
		if dir, ok := strings.CutSuffix(line, noexec); !ok {
			lines = append(lines, line)
		} else if dir, _, _ = strings.Cut(dir, "/volant-agent-"+p.uid+"-"); !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	if len(dirs) == 0 {
		return lines
	}
	return append([]string{strings.Join(dirs, ", ") + noexec}, lines...)
}

func containsAny(text string, parts ...string) bool {
	text = strings.ToLower(text)
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

// noRoom reports whether a host's message is about a full disk, a quota or a file size limit.
func noRoom(text string) bool {
	return containsAny(text, "no space left", "quota exceeded", "file too large", "file size limit")
}

// refusesToExecute reports whether a shell's message says that the program cannot run at all.
func refusesToExecute(text string) bool {
	return slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool {
		return strings.Contains(line, "/bin/volant-agent") && containsAny(line, "operation not permitted", "exec format error")
	})
}

func cannotExecute(said string) *Error {
	return hostError(KindExec, nil, "This host cannot execute the agent's program: %s\n"+
		"  If a policy such as fapolicyd or SELinux blocks it, add an exception. Otherwise the CPU or the kernel is not supported.", said)
}

// failedToRun classifies a run of the verified program that failed, from "STATUS OUTPUT".
func failedToRun(report string) *Error {
	status, said, _ := strings.Cut(strings.TrimSpace(report), " ")
	said, _, _ = strings.Cut(strings.TrimSpace(said), "\n")
	said = strings.TrimSpace(fmt.Sprintf("%s (exit status %s)", clip(said, 300), clip(status, 8)))
	interrupted := slices.Contains([]string{"127", "129", "130", "137", "143"}, status) // removed meanwhile, or HUP, INT, KILL, TERM
	asScript := strings.Contains(report, "ELF")                                         // BusyBox reads a program of another format as a script
	if interrupted && !asScript || containsAny(report, "memory", "temporarily unavailable", "text file busy", "fork", "failed to create new os thread", "too many open files") {
		return hostError(KindStart, nil, "The agent on this host did not start: %s", said)
	}
	return cannotExecute(said)
}

// uploadError returns the error of a failed upload, based on the host's output.
func uploadError(out Output, bin Binary, p *probed) error {
	_, why, failed := strings.Cut(string(out.Stdout), "VOLANT-UPLOAD ")
	if !failed {
		return nil
	}
	if digest, ok := strings.CutPrefix(why, "digest"); ok {
		return hostError(KindUpload, nil, "The agent was corrupted during upload to this host: its digest is %s, not %s", clip(strings.TrimSpace(digest), 64), bin.SHA256)
	}
	if report, ok := strings.CutPrefix(why, "exec"); ok {
		return failedToRun(report)
	}
	said, kind := printed(out), KindHome
	switch {
	case noRoom(string(out.Stderr)):
		kind = KindDiskFull
	case containsAny(said, "unexpected end", "premature end", "crc error", "invalid compressed", "corrupt", "not in gzip"):
		return hostError(KindUpload, nil, "The agent was corrupted during upload to this host: %s", said)
	}
	var cause error
	if p.found == "" { // an agent that is there keeps its home
		candidate := p.home
		if strings.HasPrefix(path.Base(candidate), "volant-agent-"+p.uid+"-") && slices.Contains([]string{"/var/tmp", "/dev/shm", "/tmp"}, path.Dir(candidate)) {
			candidate = path.Dir(candidate)
		}
		cause = &writeError{candidate, clip(p.home, 300) + ": " + said}
	}
	return hostError(kind, cause, "The agent cannot be written to %s: %s", p.home, said)
}
