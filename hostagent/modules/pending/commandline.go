package pending

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

var (
	scriptSuffixes = []string{".py", ".pl", ".rb", ".js", ".php", ".psgi", ".ru"}
	shebang        = lazyregexp.New(`^#!.*(python|perl|ruby|node|php)`)
)

// interpreterArgs returns the command line of the process in dir, if it is an interpreter.
// Servers such as Starman overwrite theirs with a title. It is then reconstructed from the command
// of the unit and that title, starting at the first interpreter or script.
func (h *Host) interpreterArgs(ctx context.Context, dir string) ([]string, error) {
	command, _ := readHead(dir + "/cmdline") // empty if the process has ended
	if args := strings.Split(command, "\x00"); isInterpreter(args[0]) {
		return args, nil
	}
	program, _ := os.Readlink(dir + "/exe") // likewise
	if !isInterpreter(program) {
		return nil, nil
	}

	execStart, err := h.unitCommand(ctx, dir)
	if err != nil {
		return nil, err
	}
	words := strings.Fields(execStart + " " + strings.ReplaceAll(command, "\x00", " "))
	for i, word := range words {
		if isInterpreter(word) {
			return words[i:], nil
		}
		if isScript(dir + "/root" + absolutePath(dir, word)) {
			return append([]string{program}, words[i:]...), nil
		}
	}
	return nil, nil
}

func isInterpreter(program string) bool {
	return interpreter.MatchString(filepath.Base(program))
}

// isScript reports whether path is a file for an interpreter other than a shell.
func isScript(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	if slices.Contains(scriptSuffixes, filepath.Ext(path)) {
		return true
	}
	text, err := readHead(path)
	return err == nil && shebang.MatchString(text)
}

// unitCommand returns the ExecStart of the system service of the process in dir, or "".
func (h *Host) unitCommand(ctx context.Context, dir string) (string, error) {
	groups, _ := readHead(dir + "/cgroup") // empty if the process has ended
	unit := unitOf(groups)
	isSystemService := unit != "" && !strings.Contains(unit, "/")
	if !isSystemService || firstFile("", "/run/systemd/system") == "" {
		return "", nil
	}
	ran, err := h.run(ctx, []string{"systemctl", "show", "-p", "ExecStart", "--", unit})
	if err != nil {
		return "", err
	}
	_, command, _ := strings.Cut(string(ran.Stdout), " argv[]=")
	command, _, _ = strings.Cut(command, ";")
	return command, nil
}
