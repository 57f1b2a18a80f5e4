package fleetquery

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"volant/hostagent/dbus"
	"volant/hostagent/modules/native"
	"volant/hostagent/modules/services"
	"volant/internal/py/value"
)

// volant.fleet.who tells who changed a file, a unit or a package, as far as the host knows:
// by the audit log, the package manager's log, what sudo logged, and who was logged in. The
// first that knows it counts. It changes nothing.

type whoArgs struct {
	Kind string `arg:"kind,required,choices=file|unit|package|name"`
	Name string `arg:"name,required"`
}

// change is who did it. guess says that the command ran at that time, and that nothing says
// what it did.
type change struct {
	who, command string
	at           time.Time
	guess        bool
}

const (
	// before is how long before a change the session may have begun in which it was made.
	sessionBefore = 12 * time.Hour
	// nearBy is how long before a change a command ran that may have made it.
	nearBy = 10 * time.Minute
	// after is how far the clocks of logs and file systems are apart.
	after = 2 * time.Second
	// maxLog bounds what is read of the end of a log.
	maxLog = 4 << 20
)

// Who is the module volant.fleet.who.
func Who(ctx context.Context, c *native.Call, a *whoArgs) (native.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	at := changedAt(a.Kind, a.Name)
	var found *change
	if a.Kind == "file" {
		found = audited(logEnd("/var/log/audit/audit.log"), a.Name)
	}
	if found == nil && (a.Kind == "package" || a.Kind == "file" && !at.IsZero()) {
		found = aptHistory(logEnd("/var/log/apt/history.log"), a.Kind, a.Name, at, c.Zone())
	}
	if found == nil {
		found = commanded(loggedCommands(ctx, c, at), a.Name, at)
	}
	if found == nil {
		found = &change{at: at}
	}
	out := value.DictOf("changed", false, "who", found.who, "command", found.command, "guess", found.guess)
	if !found.at.IsZero() {
		out.Set("at", found.at.Unix())
	}
	return out, nil
}

// changedAt is when it was changed last, the zero time where that is not known.
func changedAt(kind, name string) time.Time {
	switch kind {
	case "file":
		var st syscall.Stat_t
		if syscall.Lstat(name, &st) != nil && syscall.Lstat(filepath.Dir(name), &st) != nil { // of one that is gone its directory tells
			return time.Time{}
		}
		return time.Unix(st.Ctim.Unix())
	case "unit":
		if !services.UnitSuffixes[filepath.Ext(name)] {
			name += ".service"
		}
		if p, err := dbus.Unit(name); err == nil {
			if n, ok := services.Counted(p["StateChangeTimestamp"]); ok && n > 0 {
				return time.UnixMicro(int64(n)) //nolint:gosec // a time
			}
		}
	}
	return time.Time{}
}

// logEnd reads the end of a log, nothing where there is none.
func logEnd(path string) []byte {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close() //nolint:errcheck // only read
	if st, err := f.Stat(); err != nil || !st.Mode().IsRegular() {
		return nil
	} else if st.Size() > maxLog {
		if _, err := f.Seek(-maxLog, io.SeekEnd); err != nil {
			return nil
		}
	}
	b, err := io.ReadAll(io.LimitReader(f, maxLog))
	if err != nil {
		return nil
	}
	return b
}

// audited finds the last event of the audit log that wrote the file. Its lines have the
// form type=PATH msg=audit(1700000000.123:456): name="/etc/x".
func audited(log []byte, path string) *change {
	named := []byte(`name="` + path + `"`)
	if bytes.ContainsAny([]byte(path), " \"") { // such names stand there as hexadecimal digits
		named = []byte("name=" + strings.ToUpper(hex.EncodeToString([]byte(path))))
	}
	event := []byte{}
	for line := range bytes.Lines(log) {
		if bytes.HasPrefix(line, []byte("type=PATH ")) && bytes.Contains(line, named) {
			if _, rest, ok := bytes.Cut(line, []byte("msg=audit(")); ok {
				event, _, _ = bytes.Cut(rest, []byte(")"))
			}
		}
	}
	if len(event) == 0 {
		return nil
	}
	out := &change{}
	if seconds, err := strconv.ParseFloat(string(event[:bytes.IndexByte(append(event, ':'), ':')]), 64); err == nil {
		out.at = time.UnixMilli(int64(seconds * 1000))
	}
	field := func(line []byte, name string) string {
		_, rest, ok := bytes.Cut(line, []byte(" "+name+"="))
		if !ok {
			return ""
		}
		word, _, _ := bytes.Cut(rest, []byte(" "))
		return strings.Trim(strings.TrimSpace(string(word)), `"`)
	}
	for line := range bytes.Lines(log) {
		if !bytes.Contains(line, append([]byte("audit("), event...)) {
			continue
		}
		switch {
		case bytes.HasPrefix(line, []byte("type=SYSCALL ")):
			id := field(line, "auid") // who logged in, whoever he became since
			if n, err := strconv.ParseUint(id, 10, 32); err == nil && n != 1<<32-1 {
				out.who = native.UserName(uint32(n))
			} else if n, err := strconv.ParseUint(field(line, "uid"), 10, 32); err == nil {
				out.who = native.UserName(uint32(n))
			}
			if out.command == "" {
				out.command = field(line, "exe")
			}
		case bytes.HasPrefix(line, []byte("type=PROCTITLE ")):
			title := field(line, "proctitle")
			if b, err := hex.DecodeString(title); err == nil {
				title = string(bytes.TrimRight(bytes.ReplaceAll(b, []byte{0}, []byte(" ")), " "))
			}
			out.command = title
		}
	}
	if out.who == "" {
		return nil
	}
	return out
}

// aptHistory finds the last transaction of apt that had the package, or that ran when a
// file was changed.
func aptHistory(log []byte, kind, name string, at time.Time, zone *time.Location) *change {
	var found *change
	for entry := range strings.SplitSeq(string(log), "\n\n") {
		one := &change{}
		var end time.Time
		has := false
		for line := range strings.Lines(entry) {
			key, text, _ := strings.Cut(strings.TrimSpace(line), ": ")
			when := func() time.Time {
				t, err := time.ParseInLocation("2006-01-02  15:04:05", text, zone)
				if err != nil {
					return time.Time{}
				}
				return t
			}
			switch key {
			case "Start-Date":
				one.at = when()
			case "End-Date":
				end = when()
			case "Commandline":
				one.command = text
			case "Requested-By":
				one.who, _, _ = strings.Cut(text, " ")
			case "Install", "Upgrade", "Downgrade", "Remove", "Purge", "Reinstall":
				has = has || strings.Contains(", "+text, ", "+name+":")
			}
		}
		if kind == "file" {
			has = !one.at.IsZero() && !at.Before(one.at) && !at.After(end.Add(after))
			one.guess = true
		}
		if has {
			if one.who == "" {
				one.who = "root"
			}
			found = one
		}
	}
	return found
}

// command of somebody who worked on the host.
type ranBy struct {
	at            time.Time
	who, line     string
	session, root bool // no command: a login
}

// loggedCommands are what sudo and logins left in the journal before a time, or in the log of
// hosts without one.
func loggedCommands(ctx context.Context, c *native.Call, at time.Time) []ranBy {
	until := at
	if at.IsZero() {
		until = c.LocalNow()
	}
	var out []ranBy
	if bin, ok := c.BinPath("journalctl"); ok {
		argv := []string{
			bin, "-q", "--no-pager", "-o", "json", "--output-fields=MESSAGE,SYSLOG_IDENTIFIER", "-n", "2000",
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
				if one, ok := ranOf(text, time.UnixMicro(micros)); ok {
					out = append(out, one)
				}
			}
		}
	}
	if len(out) > 0 {
		return out
	}
	for _, file := range []string{"/var/log/auth.log", "/var/log/secure"} {
		for line := range bytes.Lines(logEnd(file)) {
			stamp, text, ok := loggedAt(string(line), until, c.Zone())
			if !ok || stamp.Before(until.Add(-sessionBefore)) || stamp.After(until.Add(after)) {
				continue
			}
			if _, message, ok := strings.Cut(text, ": "); ok {
				if one, ok := ranOf(message, stamp); ok {
					out = append(out, one)
				}
			}
		}
	}
	return out
}

// loggedAt reads the time that a line of a log begins with, in either form that there is.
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

// ranOf reads a message of sudo, such as "ana : TTY=pts/0 ; PWD=/ ; USER=root ; COMMAND=/usr/bin/vim x",
// or of sshd about a login.
func ranOf(message string, at time.Time) (ranBy, bool) {
	if rest, ok := strings.CutPrefix(message, "Accepted "); ok {
		_, rest, _ = strings.Cut(rest, " for ")
		name, from, _ := strings.Cut(rest, " from ")
		from, _, _ = strings.Cut(from, " ")
		return ranBy{at: at, who: name, line: "ssh from " + from, session: true, root: name == "root"}, name != ""
	}
	name, rest, ok := strings.Cut(strings.TrimSpace(message), " : ")
	_, line, command := strings.Cut(rest, "COMMAND=")
	// What Ansible runs as another user says so.
	if !ok || !command || strings.Contains(line, "BECOME-SUCCESS") || strings.Contains(line, "volant-agent") {
		return ranBy{}, false
	}
	program, args, _ := strings.Cut(strings.TrimSpace(line), " ")
	return ranBy{at: at, who: name, line: strings.TrimSpace("sudo " + filepath.Base(program) + " " + args)}, true
}

// shells begin a session in which other commands run that nobody logs.
var shells = map[string]bool{"-i": true, "-s": true, "su": true, "bash": true, "sh": true, "zsh": true, "fish": true}

// commanded finds the command that changed something of a name: the last that names it, else
// one that ran at that time, else who was logged in as root.
func commanded(list []ranBy, name string, at time.Time) *change {
	var near, open *change
	base := strings.TrimSuffix(filepath.Base(name), ".service")
	for _, r := range slices.Backward(list) {
		one := &change{who: r.who, command: r.line, at: r.at}
		if !r.session && mentions(r.line, name, base) {
			return one
		}
		if at.IsZero() {
			continue
		}
		one.guess = true
		program, _, _ := strings.Cut(strings.TrimPrefix(r.line, "sudo "), " ")
		switch {
		case !r.session && near == nil && at.Sub(r.at) < nearBy:
			near = one
		case open == nil && (r.root || !r.session && shells[program]):
			open = one
		}
	}
	if near == nil {
		near = open
	}
	if near != nil {
		near.at = at
	}
	return near
}

// mentions tells whether a command line names something: as a word, or as the end of a path.
func mentions(line, name, base string) bool {
	for _, w := range strings.Fields(line)[1:] {
		w = strings.Trim(w, `"'`)
		if w == name || strings.TrimSuffix(filepath.Base(w), ".service") == base {
			return true
		}
	}
	return false
}
