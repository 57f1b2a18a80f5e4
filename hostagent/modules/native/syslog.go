package native

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/controller/project/compat"
	"volant/hostagent/hostenv"
	"volant/internal/masking"
	"volant/internal/py/value"
)

// facilities are those of syslog(3) by the names that syslog_facility takes.
var facilities = map[string]int{
	"LOG_KERN": 0, "LOG_USER": 1, "LOG_MAIL": 2, "LOG_DAEMON": 3, "LOG_AUTH": 4, "LOG_SYSLOG": 5, "LOG_LPR": 6, "LOG_NEWS": 7,
	"LOG_UUCP": 8, "LOG_CRON": 9, "LOG_AUTHPRIV": 10, "LOG_FTP": 11, "LOG_LOCAL0": 16, "LOG_LOCAL1": 17, "LOG_LOCAL2": 18,
	"LOG_LOCAL3": 19, "LOG_LOCAL4": 20, "LOG_LOCAL5": 21, "LOG_LOCAL6": 22, "LOG_LOCAL7": 23,
}

// informational is the priority LOG_INFO.
const informational = 6

// logInvocation writes the line that every module of ansible-core writes to the host's log. It is written
// once: if the module hands back afterward, Python writes none.
func (c *Call) logInvocation(params *value.Dict, secrets []string, hiddenOptions map[string]bool) {
	if c.NoLog || c.Logged || c.ReadOnly {
		return
	}
	c.Logged = true
	line := c.logLine(params, secrets, hiddenOptions)
	line.write()
	if c.OnLog != nil {
		c.OnLog(line.repeat)
	}
}

func (c *Call) logLine(params *value.Dict, noLog []string, hiddenOptions map[string]bool) *logLine {
	line := &logLine{ident: "ansible-" + c.Name, info: c.LogInfo, text: c.logText(noLog)}
	placeholder := masking.Redacted
	if !c.Has(compat.ModulesRegisterSecrets) {
		placeholder, line.secrets = "NOT_LOGGING_PARAMETER", noLog
	}
	line.names, line.texts = make([]string, 0, params.Len()), make([]string, 0, params.Len())
	for k, v := range params.All() {
		name, _ := value.Text(k)
		text := placeholder
		if !hiddenOptions[name] {
			text = line.text(v)
		}
		line.names, line.texts = append(line.names, name), append(line.texts, text)
	}
	var known bool
	if line.facility, known = facilities[c.Facility]; !known {
		line.facility = facilities["LOG_USER"]
	}
	if line.python = hostenv.JournalInPython(c.Python); line.python == "" {
		line.zone = c.Zone()
	}
	return line
}

// logLine is a module's line in the host's log.
type logLine struct {
	ident, info  string
	names, texts []string           // of the arguments
	text         func(v any) string // see logText
	secrets      []string
	facility     int
	zone         *time.Location
	python       string // name of the interpreter if it writes to the journal, else empty
}

// repeat is a subtask.Relog.
func (l *logLine) repeat(pairs ...string) {
	for pair := range slices.Chunk(pairs, 2) {
		if i := slices.Index(l.names, pair[0]); i >= 0 {
			l.texts[i] = l.text(pair[1])
		}
	}
	hostenv.AwaitLog()
	l.write()
}

func (l *logLine) write() {
	names, texts := l.names, l.texts
	var b strings.Builder
	b.Grow(32 * len(names))
	if l.info != "" {
		b.WriteString(l.info + " ")
	}
	b.WriteString("Invoked")
	for i, n := range names {
		if i == 0 {
			b.WriteString(" with")
		}
		for _, s := range [...]string{" ", n, "=", texts[i]} {
			b.WriteString(s)
		}
	}
	msg := b.String()
	if len(l.secrets) > 0 {
		msg, _ = censor(msg, l.secrets, 0).(string)
	}
	if l.python == "" {
		hostenv.Syslog(l.facility<<3|informational, l.ident, msg, l.zone)
		return
	}
	// Where Python has systemd's library, modules write to the journal itself.
	fields := []string{
		"MESSAGE", l.ident + " " + msg, "SYSLOG_FACILITY", strconv.Itoa(l.facility), "MODULE", "basic.py", "CODE_FUNC", "log",
		"SYSLOG_IDENTIFIER", l.python,
	}
	for i, n := range names {
		n = strings.ToUpper(n)
		if reservedFields[n] {
			n = "_" + n
		}
		fields = append(fields, n, texts[i])
	}
	hostenv.Journal(fields)
}

// reservedFields are journal fields that an argument must not set.
var reservedFields = map[string]bool{
	"PRIORITY": true, "MESSAGE": true, "MESSAGE_ID": true, "CODE_FILE": true, "CODE_LINE": true, "CODE_FUNC": true,
	"SYSLOG_FACILITY": true, "SYSLOG_IDENTIFIER": true, "SYSLOG_PID": true,
}

// loggedText is the value of an argument without passwords and secrets.
func loggedText(text string, secrets []string) string {
	text = withoutPasswords(text)
	if len(secrets) > 0 {
		text, _ = censor(text, secrets, 0).(string)
	}
	return text
}

// withoutPasswords hides what looks like the password in user:password@host, with or without a scheme before
// it. It matches heuristic_log_sanitize of ansible/module_utils/basic.py, including the cases in which that
// hides too much.
func withoutPasswords(s string) string {
	out, begin, before := "", len(s), len(s)
	for {
		end := strings.LastIndexByte(s[:begin], '@')
		if end < 0 {
			return s[:begin] + out
		}
		colon := -1
		for until := end; colon < 0; until = begin {
			begin = max(strings.LastIndex(s[:until], "://"), 0)
			if from := begin + 3; from <= end {
				if i := strings.IndexByte(s[from:end], ':'); i >= 0 {
					colon = from + i
					break
				}
			}
			if begin == 0 {
				return s[:before] + out
			}
		}
		out = s[begin:colon+1] + "********" + s[end:before] + out
		before = begin
	}
}
