package access

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ruleFiles decide about logins, together with sshd's settings and PAM's rules.
var ruleFiles = []string{"/etc/security/access.conf", "/etc/hosts.allow", "/etc/hosts.deny"}

// socketUnits decide where sshd listens if systemd starts it. After a move of the port there, a
// play that probes the old port must not get an answer from the agent.
var socketUnits = []string{"/etc/systemd/system/ssh.socket", "/etc/systemd/system/sshd.socket"}

// Watch keeps what the files of the host say about logins to an account. One goroutine at a
// time may call its methods.
type Watch struct {
	account Account
	files   *files
	host    *Host
}

// NewWatch makes a Watch. It reads nothing yet.
func NewWatch(a Account) *Watch { return &Watch{account: a} }

// Host returns the current state of the files. It reads those that have changed. The caller must not modify
// the result.
func (w *Watch) Host(now time.Time) *Host {
	if w.host == nil || !now.Before(w.host.until) || w.files.changed() {
		w.files = newFiles(w.account.root)
		w.host = read(w.files, w.account, now)
	}
	return w.host
}

func read(f *files, a Account, now time.Time) *Host {
	s := readSSHD(f, a)
	h := &Host{Keys: map[string]string{}, expired: map[string]string{}, until: now.Truncate(24 * time.Hour).Add(24 * time.Hour)} // accounts expire by the day
	h.readDaemon(s)
	p := readPAM(f, cmp.Or(s.service, "sshd"))
	if p.unreadable {
		s.hide("PAM's rules cannot be read")
	}
	rules := slices.Concat(s.text, p.text)
	for _, file := range slices.Concat(ruleFiles, s.expand(s.revoked)) {
		text, _ := f.read(file)
		rules = append(append(rules, file), significantLines(text)...)
	}
	for _, unit := range socketUnits {
		text, _ := f.read(unit)
		rules = slices.Concat(rules, significantLines(text), f.lines(unit+".d/*.conf"))
	}
	if a.UID != 0 { // root may log in all the same
		noLogin := f.look("/etc/nologin").err == 0 || f.look("/run/nologin").err == 0
		rules = append(rules, "nologin "+strconv.FormatBool(noLogin))
	}
	local, account, secret := readAccount(f, a, now)
	rules = append(rules, account...)
	var expiryErr error
	if _, readable := f.read("/etc/shadow"); local && !readable { // a date passes without a change of the file
		var expired bool
		if expired, expiryErr = askExpired(a, now); expired {
			rules = append(rules, "expired")
		}
	}
	if expiryErr != nil { // chage may only have been slow
		h.until = now.Add(UnobservedFor)
	}
	switch path := f.takeInaccessible(); {
	case !local:
		h.Unobserved = "its account is not a local account"
	case p.external != "":
		h.Unobserved = p.external + " decides about its logins"
	case path != "":
		h.Unobserved = path + " is not accessible"
	case expiryErr != nil:
		h.Unobserved = "the expiry date of its account is unknown: " + expiryErr.Error()
	}

	all := append([]string{secret}, p.failures(a.Name)...)
	lines, expired := map[string][]string{}, map[string][]string{}
	for _, file := range s.keyFiles() {
		for p := file; ; p = filepath.Dir(p) {
			if f.loose(p, a.UID) { // sshd ignores such a file
				rules = append(rules, "other users can write to "+p)
			}
			if p == "/" || p == a.Home {
				break
			}
		}
		text, whole := f.read(file)
		if !whole {
			s.hide("its authorized keys cannot be read")
			all = append(all, text)
		}
		for _, line := range significantLines(text) {
			k, ok := parseKey(line)
			switch {
			case !ok || k.expires.IsZero():
			case !now.Before(k.expires): // it leaves All, which ends the logins of an authority too
				expired[k.fingerprint] = append(expired[k.fingerprint], file+"\x00"+line)
				continue
			case k.expires.Before(h.until):
				h.until = k.expires
			}
			all = append(all, line)
			s.authority = s.authority || (ok && k.authority)
			if ok && !k.authority {
				lines[k.fingerprint] = append(lines[k.fingerprint], file+"\x00"+line)
			}
		}
	}
	for key, of := range lines {
		h.Keys[key] = digest(of)
	}
	for key, of := range expired {
		h.expired[key] = digest(of)
	}
	for _, file := range append(s.expand(s.others), a.Home+"/.k5login") {
		text, _ := f.read(file)
		all = append(append(all, file), significantLines(text)...)
	}
	switch path := f.takeInaccessible(); {
	case s.command:
		h.UnobservedProof = "a command supplies authorized keys or principals"
	case s.unreadable:
		h.UnobservedProof = "the SSH server's configuration cannot be read"
	case path != "":
		h.UnobservedProof = path + " is not accessible"
	}
	h.certificates = s.authority
	h.All, h.Rules, h.Hidden, h.Changed = digest(all), digest(rules), s.hidden, f.latest
	return h
}

// readDaemon records when sshd read its settings. It must be called before other files are read.
func (h *Host) readDaemon(s *sshd) {
	settingsChanged := s.files.latest
	pid := s.loaded()
	if pid.err == 0 {
		h.Daemon = digest([]string{pid.text()})
		h.DaemonMayDiffer = s.unreadable || !settingsChanged.Before(time.Unix(0, pid.Ctime))
	}
	if pid.err != 0 && s.unreadable {
		h.Unobserved = "the SSH server's configuration cannot be read, and it has no PID file"
	}
	if !h.DaemonMayDiffer { // a restart with the same settings is no change
		s.files.latest = settingsChanged
	}
}

func digest(lines []string) string {
	sum := sha256.New()
	for _, l := range lines {
		sum.Write([]byte(strconv.Itoa(len(l)) + ":" + l))
	}
	return hex.EncodeToString(sum.Sum(nil)[:16])
}

// readAccount reads the account's own entries on the host: what decides about its logins,
// and its encrypted password. local is false when the host has no such account.
func readAccount(f *files, a Account, now time.Time) (local bool, rules []string, secret string) {
	group := ""
	for _, e := range entries(f, "/etc/passwd", 7) {
		if e[0] == a.Name {
			local, group = true, e[3]
			rules = append(rules, strings.Join([]string{e[2], e[3], e[5], e[6]}, ":"))
			break
		}
	}
	for _, e := range entries(f, "/etc/group", 4) {
		if e[2] == group || slices.Contains(strings.Split(e[3], ","), a.Name) {
			rules = append(rules, "group "+e[0]+":"+e[2])
		}
	}
	if text, whole := f.read("/etc/shadow"); !whole { // only root may read it; others take any change for one of this account
		return local, append(rules, text), ""
	}
	for _, e := range entries(f, "/etc/shadow", 8) {
		if e[0] == a.Name {
			secret = e[1]
			rules = append(rules, "locked "+strconv.FormatBool(strings.HasPrefix(secret, "!")), "expires "+e[7],
				"aged "+strconv.FormatBool(passwordExpired(e[2], e[4], now)))
			break
		}
	}
	return local, rules, secret
}

// passwordExpired reports whether a password has expired: it was last changed on day last and is valid
// for most days.
func passwordExpired(last, most string, now time.Time) bool {
	from, err := strconv.ParseInt(last, 10, 64)
	if err != nil {
		return false
	}
	days, err := strconv.ParseInt(most, 10, 64)
	return from == 0 || err == nil && days >= 0 && now.Unix()/86400 > from+days
}

// entries are the lines of a file such as passwd, split at colons, that have at least that
// many fields.
func entries(f *files, name string, fields int) (list [][]string) {
	text, _ := f.read(name)
	for line := range strings.Lines(text) {
		if e := strings.Split(strings.TrimSpace(line), ":"); len(e) >= fields {
			list = append(list, e)
		}
	}
	return list
}
