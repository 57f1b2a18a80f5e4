package lockout

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"

	"volant/hostagent/undo/usage"
	"volant/internal/py/shlex"
)

// sshdUnit is the service of sshd as its files define it. systemd may not have loaded those yet.
type sshdUnit struct {
	name string
	text string // of its unit file, followed by its drop-ins
}

// readSSHDUnit returns the zero value if sshd has no service.
func (h *host) readSSHDUnit() sshdUnit {
	for _, name := range []string{"ssh.service", "sshd.service"} {
		unit := sshdUnit{name: name}
		dropIns := map[string]string{}
		for _, dir := range slices.Backward(usage.UnitDirs) {
			for _, text := range h.readFiles(path.Join(dir, name)) {
				unit.text = text
			}
			for file, text := range h.readFiles(path.Join(dir, name+".d", "*.conf")) {
				dropIns[path.Base(file)] = text
			}
		}
		if unit.text == "" {
			continue
		}

		for _, file := range slices.Sorted(maps.Keys(dropIns)) {
			unit.text += "\n" + dropIns[file]
		}
		return unit
	}
	return sshdUnit{}
}

func (u sshdUnit) digest() string { return fmt.Sprintf("%x", sha256.Sum256([]byte(u.text))) }

// values returns the assignments of a setting since the last empty one, which resets it.
func (u sshdUnit) values(setting string) (values []string) {
	for line := range strings.Lines(strings.ReplaceAll(u.text, "\\\n", " ")) {
		key, value, _ := strings.Cut(line, "=")
		switch value = strings.TrimSpace(value); {
		case strings.TrimSpace(key) != setting:
		case value == "":
			values = nil
		default:
			values = append(values, value)
		}
	}
	return values
}

// verifyUnit returns an error if systemd would refuse to start a unit.
func (h *host) verifyUnit(ctx context.Context, u sshdUnit) error {
	_, err := h.run(ctx, "", "systemd-analyze", "verify", "--man=no", u.name)
	if _, rejected := errors.AsType[*exec.ExitError](err); !rejected {
		return nil
	}

	// The program also fails if it cannot work on this host. The command line has the name once.
	if aboutUnit := strings.Count(err.Error(), u.name) > 1; !aboutUnit {
		return nil
	}
	return err
}

// unitEnvironment returns the variables that a unit gives its commands.
func (h *host) unitEnvironment(u sshdUnit) map[string]string {
	variables := map[string]string{}
	for _, assignment := range splitWords(strings.Join(u.values("Environment"), " ")) {
		name, value, _ := strings.Cut(assignment, "=")
		variables[name] = value
	}

	for _, pattern := range u.values("EnvironmentFile") {
		texts := h.readFiles(strings.TrimPrefix(pattern, "-"))
		for _, file := range slices.Sorted(maps.Keys(texts)) {
			for line := range strings.Lines(strings.ReplaceAll(texts[file], "\\\n", "")) {
				name, value, _ := strings.Cut(line, "=")
				value = strings.TrimSpace(value)
				if quoted := strings.IndexAny(value, `"'`) == 0; quoted {
					value = strings.Join(splitWords(value), " ")
				}
				variables[strings.TrimSpace(name)] = value
			}
		}
	}
	return variables
}

// sshdArguments returns the arguments with which its unit starts sshd, or none if they are unknown.
func (h *host) sshdArguments() (args []string) {
	unit := h.readSSHDUnit()
	commands := unit.values("ExecStart")
	if len(commands) != 1 {
		return nil
	}
	words := splitWords(commands[0])
	hasSpecifier := strings.Contains(commands[0]+strings.Join(unit.values("Environment"), ""), "%")
	if len(words) == 0 || path.Base(words[0]) != "sshd" || hasSpecifier {
		return nil
	}

	variables := h.unitEnvironment(unit)
	for _, word := range words[1:] {
		expanded := os.Expand(word, func(name string) string { return variables[name] })
		if strings.HasPrefix(word, "$") && !strings.HasPrefix(word, "${") {
			args = append(args, splitWords(expanded)...)
		} else {
			args = append(args, expanded)
		}
	}
	return args
}

// splitWords returns no words if a quote is not closed.
func splitWords(text string) []string {
	words, err := shlex.Split(text)
	if err != nil {
		return nil
	}
	return words
}
