package fleetquery

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"volant/hostagent/dbus"
	"volant/hostagent/modules/native"
	"volant/hostagent/modules/services"
	"volant/internal/py/value"
)

// volant.fleet.who reports who changed a file, a unit or a package. It consults the audit log, the package
// manager's log, sudo's log and the logins, and uses the first that has an answer. It changes nothing.

type whoArgs struct {
	Kind string `arg:"kind,required,choices=file|unit|package|name"`
	Name string `arg:"name,required"`
}

// change identifies who made a change. guess means that the command ran at that time, but that its effect is
// unknown.
type change struct {
	who, command string
	dir          string // of the command, if known
	at           time.Time
	guess        bool
}

const (
	// sessionBefore is how long before a change the session may have begun in which it was made.
	sessionBefore = 12 * time.Hour
	// nearBy is how long before a change a command may have run and still be its cause.
	nearBy = 10 * time.Minute
	// instant is how long a command takes to write a file or to begin stopping a unit.
	instant = 5 * time.Second
	// after is the tolerance between the timestamps of logs and file systems.
	after = 2 * time.Second
	// maxLog bounds what is read of the end of a log.
	maxLog = 4 << 20
)

// Who is the module volant.fleet.who.
func Who(ctx context.Context, c *native.Call, a *whoArgs) (native.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	at, took := changedAt(a.Kind, a.Name, c.Zone())
	item := changedItem{kind: a.Kind, name: a.Name}
	var found *change
	if a.Kind == "file" {
		found = findAuditEvent(logEnd("/var/log/audit/audit.log"), a.Name)
		if found != nil && (at.Sub(found.at) > took || !at.IsZero() && found.at.Sub(at) > after) { // it was another access
			found = nil
		}
	}
	if found == nil && (a.Kind == "package" || a.Kind == "file" && !at.IsZero()) {
		found = aptHistory(logEnd("/var/log/apt/history.log"), a.Kind, a.Name, at, c.Zone())
	}
	if found == nil || found.guess {
		found = likelier(found, findCommand(loggedCommands(ctx, c, at), item, at, took), at)
	}
	if found == nil {
		found = &change{at: at}
	}
	out := value.DictOf("changed", false, "who", found.who, "command", item.shown(found.command, found.dir), "guess", found.guess)
	if !found.at.IsZero() {
		out.Set("at", found.at.Unix())
	}
	return out, nil
}

// likelier prefers a transaction of apt that ran at the time of a change, unless a command named it just then. Either may be nil.
func likelier(transaction, command *change, at time.Time) *change {
	if transaction == nil || command != nil && !command.guess && at.Sub(command.at) <= instant {
		return command
	}
	return transaction
}

// changedAt returns the time of an item's last change, or the zero time if that is unknown. The command that
// changed it, unless it is an editor, started at most took before.
func changedAt(kind, name string, zone *time.Location) (at time.Time, took time.Duration) {
	switch kind {
	case "file":
		var st syscall.Stat_t
		if syscall.Lstat(name, &st) == nil {
			return time.Unix(st.Ctim.Unix()), instant
		}
		if syscall.Lstat(filepath.Dir(name), &st) == nil { // it was gone by then
			return time.Unix(st.Ctim.Unix()), sessionBefore
		}
	case "package":
		return dpkgChange(logEnd("/var/log/dpkg.log"), name, zone), nearBy
	case "unit":
		if !services.UnitSuffixes[filepath.Ext(name)] {
			name += ".service"
		}
		if p, err := dbus.Unit(name); err == nil {
			started, _ := services.Counted(p["InactiveExitTimestamp"])
			stopped, _ := services.Counted(p["ActiveExitTimestamp"])
			if n := max(started, stopped); n > 0 {
				return time.UnixMicro(int64(n)), instant //nolint:gosec // a time
			}
		}
	}
	return time.Time{}, 0
}

// dpkgChange returns the time of the last action on a package in dpkg's log, or the zero time.
func dpkgChange(log []byte, name string, zone *time.Location) (at time.Time) {
	needle := []byte(" " + name + ":")
	for line := range bytes.Lines(log) {
		if !bytes.Contains(line, needle) {
			continue
		}
		if f := strings.Fields(string(line)); len(f) > 3 && (f[2] == "install" || f[2] == "upgrade" || f[2] == "remove" || f[2] == "purge") {
			at, _ = time.ParseInLocation(time.DateTime, f[0]+" "+f[1], zone)
		}
	}
	return at
}

// logEnd returns the end of a log, or nothing if the log is missing.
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

// findAuditEvent finds the last event of the audit log that wrote the file. Its lines have the
// form type=PATH msg=audit(1700000000.123:456): name="/etc/x".
func findAuditEvent(log []byte, path string) *change {
	named := []byte(`name="` + path + `"`)
	if bytes.ContainsAny([]byte(path), " \"") { // the log has such names in hexadecimal
		named = []byte("name=" + strings.ToUpper(hex.EncodeToString([]byte(path))) + " ")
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
		if !bytes.Contains(line, []byte("audit("+string(event)+")")) {
			continue
		}
		switch {
		case bytes.HasPrefix(line, []byte("type=SYSCALL ")):
			id := field(line, "auid") // the login user, even after a change of user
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
	if out.who == "" || automated(out.command) {
		return nil
	}
	return out
}

// aptHistory finds the last transaction of apt that ran at the time of a change, if that is known,
// and had the package. It leaves out those of playbooks.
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
		during := !one.at.IsZero() && !at.Before(one.at) && !at.After(cmp.Or(end, one.at.Add(nearBy)).Add(after)) // it may not have ended
		if one.guess = kind == "file"; one.guess && during || has && !one.guess && (during || at.IsZero()) {
			one.who, found = cmp.Or(one.who, "root"), one
			if strings.Contains(one.command, "-o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold") {
				found = nil // the options of the module apt; sudo's log has a user who typed them
			}
		}
	}
	return found
}
