package fleetquery

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/hostagent/modules/native"
)

// loggedCommand is a command or a login that was found in the host's logs.
type loggedCommand struct {
	at            time.Time
	who, line     string
	dir           string
	session, root bool // no command: a login
}

// loggedCommands returns the sudo commands and logins before a time, from the journal or, without one, from
// the log file.
func loggedCommands(ctx context.Context, c *native.Call, at time.Time) []loggedCommand {
	until := at
	if at.IsZero() {
		until = c.LocalNow()
	}
	var out []loggedCommand
	if bin, ok := c.BinPath("journalctl"); ok {
		argv := []string{
			bin, "-q", "--no-pager", "-o", "json", "--output-fields=MESSAGE,SYSLOG_IDENTIFIER", "-r", "-n", "2000",
			fmt.Sprintf("--since=@%d", until.Add(-sessionBefore).Unix()), fmt.Sprintf("--until=@%d", until.Add(after).Unix()),
			"SYSLOG_IDENTIFIER=sudo", "SYSLOG_IDENTIFIER=sshd", "SYSLOG_IDENTIFIER=sshd-session",
		}
		if r, err := c.Run(ctx, &native.Command{Argv: argv, Reads: true}); err == nil && r.RC == 0 {
			for line := range bytes.Lines(r.Stdout) {
				var e struct {
					Time    string `json:"__REALTIME_TIMESTAMP"`
					Message any    `json:"MESSAGE"`
				}
				if json.Unmarshal(line, &e) != nil {
					continue
				}
				text, _ := e.Message.(string)
				micros, _ := strconv.ParseInt(e.Time, 10, 64)
				if one, ok := parseLogMessage(text, time.UnixMicro(micros)); ok {
					out = append(out, one)
				}
			}
		}
	}
	if len(out) > 0 {
		slices.Reverse(out) // without -r, some versions of journalctl return the oldest entries
		return out
	}
	for _, file := range []string{"/var/log/auth.log", "/var/log/secure"} {
		for line := range bytes.Lines(logEnd(file)) {
			stamp, text, ok := loggedAt(string(line), until, c.Zone())
			if !ok || stamp.Before(until.Add(-sessionBefore)) || stamp.After(until.Add(after)) {
				continue
			}
			if _, message, ok := strings.Cut(text, ": "); ok {
				if one, ok := parseLogMessage(message, stamp); ok {
					out = append(out, one)
				}
			}
		}
	}
	return out
}

// loggedAt parses the timestamp at the start of a log line, in either of its formats.
func loggedAt(line string, about time.Time, zone *time.Location) (time.Time, string, bool) {
	if stamp, rest, ok := strings.Cut(line, " "); ok {
		if t, err := time.Parse(time.RFC3339Nano, stamp); err == nil {
			return t, rest, true
		}
	}
	if len(line) < len(time.Stamp) {
		return time.Time{}, "", false
	}
	t, err := time.ParseInLocation("2006 "+time.Stamp, about.Format("2006 ")+line[:len(time.Stamp)], zone)
	return t, line[len(time.Stamp):], err == nil
}

// parseLogMessage reads a message of sudo, such as "ana : TTY=pts/0 ; PWD=/ ; USER=root ; COMMAND=/usr/bin/vim x",
// or of sshd about a login.
func parseLogMessage(message string, at time.Time) (loggedCommand, bool) {
	if rest, ok := strings.CutPrefix(message, "Accepted "); ok {
		_, rest, _ = strings.Cut(rest, " for ")
		name, from, _ := strings.Cut(rest, " from ")
		from, _, _ = strings.Cut(from, " ")
		return loggedCommand{at: at, who: name, line: loginPrefix + from, session: true, root: name == "root"}, name != ""
	}
	name, rest, ok := strings.Cut(strings.TrimSpace(message), " : ")
	fields, line, command := strings.Cut(rest, "COMMAND=")
	refused := strings.Contains(rest, "NOT in sudoers") || strings.Contains(rest, "not allowed ;") || strings.Contains(rest, "password attempt") ||
		strings.Contains(rest, "a password is required")
	if !ok || !command || refused || automated(line) {
		return loggedCommand{}, false
	}
	program, args, _ := strings.Cut(strings.TrimSpace(line), " ")
	_, dir, _ := strings.Cut(fields, "PWD=")
	dir, _, _ = strings.Cut(dir, " ; ")
	return loggedCommand{at: at, who: name, dir: dir, line: strings.TrimSpace("sudo " + filepath.Base(program) + " " + args)}, true
}

// automated reports whether a command line is that of Volant or Ansible.
func automated(line string) bool {
	return strings.Contains(line, "BECOME-SUCCESS") || strings.Contains(line, "volant-agent")
}

// editors write a file long after they have started.
var editors = map[string]bool{
	"sudoedit": true, "vi": true, "vim": true, "vim.basic": true, "vim.tiny": true, "nvim": true, "nano": true, "emacs": true, "editor": true, "mcedit": true, "visudo": true,
}

// readers are the programs, and the verbs of systemctl and package managers, that change nothing.
var readers = map[string]bool{
	"cat": true, "less": true, "more": true, "head": true, "tail": true, "grep": true, "ls": true, "stat": true, "diff": true, "journalctl": true,
	"status": true, "show": true, "is-active": true, "is-enabled": true, "list": true, "policy": true, "info": true, "search": true,
}

// reads reports whether a command is known to change nothing.
func reads(program, args string) bool {
	if !slices.Contains([]string{"systemctl", "apt", "apt-cache", "dnf", "yum"}, program) {
		return readers[program]
	}
	words := strings.Fields(args)
	verb := slices.IndexFunc(words, func(w string) bool { return w[0] != '-' })
	return verb < 0 || readers[words[verb]]
}

// shells start a session whose commands are not logged.
var shells = map[string]bool{"-i": true, "-s": true, "su": true, "bash": true, "sh": true, "zsh": true, "fish": true}

// findCommand finds the command that changed an item: the last that names it and started
// at most took before, else one that ran at about that time, else who was logged in as root.
func findCommand(list []loggedCommand, item changedItem, at time.Time, took time.Duration) *change {
	var named, near, open *change
	for _, r := range slices.Backward(list) {
		program, args, _ := strings.Cut(strings.TrimPrefix(r.line, "sudo "), " ")
		if reads(program, args) {
			continue
		}
		one, names := &change{who: r.who, command: r.line, dir: r.dir, at: r.at}, !r.session && item.namedBy(r.line, r.dir)
		if names && named == nil && (at.IsZero() || at.Sub(r.at) <= took || editors[program]) {
			return one
		}
		if at.IsZero() {
			continue
		}
		one.guess, one.at = true, at
		switch recent := !r.session && at.Sub(r.at) < nearBy; {
		case recent && names:
			named = cmp.Or(named, one)
		case (fileTools[program] || editors[program]) && !namesParent(args, r.dir, item.name): // it changed something else
		case recent:
			near = cmp.Or(near, one)
		case r.root || !r.session && shells[program]:
			open = cmp.Or(open, one)
		}
	}
	return cmp.Or(named, near, open)
}

// fileTools change only the files and directories that they name. So do editors.
var fileTools = map[string]bool{
	"sed": true, "tee": true, "cp": true, "mv": true, "rm": true, "ln": true, "touch": true, "mkdir": true, "install": true, "truncate": true,
	"chmod": true, "chown": true, "chgrp": true,
}

// namesParent reports whether the arguments of a command name a directory above a file.
func namesParent(args, dir, file string) bool {
	return slices.ContainsFunc(commandWords(args), func(word string) bool {
		return strings.HasPrefix(file, strings.TrimSuffix(resolvePath(word, dir), "/")+"/")
	})
}
