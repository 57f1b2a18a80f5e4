package access

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

// chageTimeout bounds chage, which a handshake may be waiting for.
const chageTimeout = 5 * time.Second

// chagePaths are where distributions install chage. The login's PATH may lack them.
var chagePaths = []string{"/usr/bin/chage", "/bin/chage", "/usr/sbin/chage"}

// expiryLabels begin the lines of chage with a date from which sshd refuses to run a command.
var expiryLabels = []string{"Password expires", "Account expires"}

// askExpired reports whether an account or its password has expired. Only root can read
// /etc/shadow, but chage shows every user their own dates.
func askExpired(a Account, now time.Time) (bool, error) {
	args := []string{"--list", "--", a.Name}
	if a.root != "" {
		args = append([]string{"--root", a.root}, args...)
	}

	ctx, cancel := context.WithTimeout(context.Background(), chageTimeout)
	defer cancel()
	for _, path := range chagePaths {
		if _, err := os.Stat(path); err != nil {
			continue
		}
		cmd := exec.CommandContext(ctx, path, args...)
		cmd.Env, cmd.Dir, cmd.WaitDelay = []string{"LC_ALL=C", "TZ=UTC0"}, "/", time.Second
		out, err := cmd.Output()
		if err != nil {
			return false, fmt.Errorf("running chage: %w", err)
		}
		return parseExpired(string(out), now)
	}
	return false, errors.New("chage is not installed")
}

// parseExpired reads the output of chage --list.
func parseExpired(text string, now time.Time) (expired bool, err error) {
	values := map[string]string{}
	for line := range strings.Lines(text) {
		label, value, _ := strings.Cut(line, ":")
		values[strings.TrimSpace(label)] = strings.TrimSpace(value)
	}

	for _, label := range expiryLabels {
		switch value := values[label]; value {
		case "never":
		case "password must be changed":
			expired = true
		default:
			day, err := time.Parse("Jan 02, 2006", value)
			if err != nil {
				return false, fmt.Errorf("reading %q in the output of chage: %w", label, err)
			}
			expired = expired || !now.Before(day)
		}
	}
	return expired, nil
}
