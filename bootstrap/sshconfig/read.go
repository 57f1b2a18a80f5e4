package sshconfig

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// Question is what an ssh command line asks about one host.
type Question struct {
	Machine
	Host string
	Args []string // options of ssh, a word each
	Jump bool     // the host is a jump host, and runs no command
	// Exec runs the command of a Match exec. If it is nil, the condition is false.
	Exec func(command string) bool
}

// Answer is how a host is to be reached: keywords in lower case, with values as
// "ssh -G" prints them. A keyword without a value has ssh's default.
type Answer struct {
	Values map[string][]string
	seen   seen                // the paths that it depends on
	read   map[string]bool     // the files among it that could be read
	blocks string              // the Host and Match lines that applied
	set    map[string][]string // what the built-in parser found; nil: only ssh knows
	// skipped holds the keywords of blocks that the built-in parser did not apply. In an answer of
	// ssh it is nil unless ssh may have applied them.
	skipped map[string]bool
	// guessed says that only ssh can tell whether a Match applied.
	guessed bool
	// routeGuessed says that a keyword that decides the route may depend on such a Match, or on a
	// file that only ssh finds.
	routeGuessed bool
	routeSet     bool // an argument or a block that applied sets such a keyword
	// unknown holds the keywords and options in effect that Keywords and Options lack.
	unknown []string
	// extrasVary says that a keyword of Extras is in a block that does not apply to every host.
	extrasVary bool
	// exec is set if the answer depends on a command, and may therefore change at any time.
	exec bool
}

// First is the value of a keyword, "" for ssh's default.
func (a *Answer) First(keyword string) string {
	if v := a.Values[keyword]; len(v) > 0 {
		return v[0]
	}
	return ""
}

// Default says that no file and no option sets the keyword, so that its value is
// ssh's own. It is false where only ssh can tell.
func (a *Answer) Default(keyword string) bool {
	return a.set != nil && a.set[keyword] == nil && !a.skipped[keyword]
}

// repeated are the keywords whose values accumulate.
var repeated = map[string]bool{"identityfile": true, "certificatefile": true, "localforward": true, "remoteforward": true, "dynamicforward": true}

// listed are keywords that take several words for one value.
var listed = map[string]bool{"userknownhostsfile": true, "globalknownhostsfile": true, "setenv": true, "canonicaldomains": true}

// whole are keywords whose value is the rest of the line.
var whole = map[string]bool{"proxycommand": true, "localcommand": true, "remotecommand": true, "knownhostscommand": true, "proxyjump": true}

// aliases are keywords that ssh knows by another name.
var aliases = map[string]string{
	"challengeresponseauthentication": "kbdinteractiveauthentication", "skeyauthentication": "kbdinteractiveauthentication",
	"tisauthentication": "kbdinteractiveauthentication", "pubkeyacceptedkeytypes": "pubkeyacceptedalgorithms",
	"hostbasedkeytypes": "hostbasedacceptedalgorithms", "identityfile2": "identityfile", "smartcarddevice": "pkcs11provider",
	"dsaauthentication": "pubkeyauthentication", "keepalive": "tcpkeepalive",
}

// reading is the state of one query while the files are evaluated.
type reading struct {
	q      Question
	files  fileSource
	a      *Answer
	host   string // HostName's, in the final pass: as it was resolved
	final  bool   // this is the second pass
	again  bool   // something asks for a second pass
	read   int
	active bool // the current block applies
	blocks strings.Builder
	// selective says that the current block does not apply to every host.
	selective bool
}

// Read answers from the files themselves, for machines without an ssh program.
func (f *Files) Read(q Question) (*Answer, error) { return readFrom(f, q) }

func readFrom(f fileSource, q Question) (*Answer, error) {
	r := &reading{q: q, files: f, active: true}
	r.a = &Answer{Values: map[string][]string{}, seen: seen{}, read: map[string]bool{}, skipped: map[string]bool{}}
	if name, at, ok := cutLast(q.Host, "@"); ok { // as ssh takes user@host
		r.q.Host, r.a.Values["user"] = at, []string{name}
	}
	var c Command
	if err := c.Parse(q.Args); err != nil {
		return nil, err
	}
	r.a.unknown = c.Unknown
	for _, kv := range c.Options {
		if err := r.set(kv[0], kv[1]); err != nil {
			return nil, fmt.Errorf("command-line: %w", err)
		}
	}
	for pass := 0; pass == 0 || pass == 1 && (r.again || canonical(r.a)); pass++ {
		if r.final = pass == 1; r.final {
			r.host = r.tokens().Host
		}
		if err := r.pass(c.File); err != nil {
			return nil, err
		}
	}
	r.a.blocks = r.blocks.String()
	r.a.routeSet = anyDecides(r.a.Values)
	return r.a, r.finish()
}

func (r *reading) pass(file string) error {
	if file == "none" {
		return nil
	}
	if file != "" {
		file = absolute(r.tokens().Tilde(file))
		if err := r.file(file, 0, false); err != nil {
			if _, ok := errors.AsType[*syntaxError](err); ok {
				return err
			}
			return fmt.Errorf("Can't open user config file %s: %s", file, reason(err)) //nolint:staticcheck // ssh's words
		}
		return nil
	}
	files := []string{"/etc/ssh/ssh_config"}
	if r.q.Home != "" {
		files = []string{filepath.Join(r.q.Home, ".ssh", "config"), "/etc/ssh/ssh_config"}
	}
	for i, f := range files {
		if err := r.file(f, 0, i == len(files)-1); err != nil {
			if _, ok := errors.AsType[*syntaxError](err); ok {
				return err
			}
		}
	}
	return nil
}

// syntaxError is a line that ssh refuses.
type syntaxError struct {
	file string
	line int
	err  error
}

func (e *syntaxError) Error() string { return fmt.Sprintf("%s line %d: %v", e.file, e.line, e.err) }
func (e *syntaxError) Unwrap() error { return e.err }

// file evaluates a file. system is set for the system-wide configuration.
func (r *reading) file(path string, depth int, system bool) error {
	if r.read++; depth > maxDepth || r.read > maxFiles {
		return &syntaxError{path, 0, errors.New("too many include files")}
	}
	statements, err := r.files.load(path, r.a.seen)
	if err != nil {
		return err
	}
	r.a.read[path] = true
	outer, outerSelective := r.active, r.selective
	for _, s := range statements {
		switch s.keyword {
		case "host":
			err = r.hostBlock(path, s, outer)
			r.selective = outerSelective || len(s.hosts) != 1 || s.hosts[0] != "*"
		case "match":
			err = r.matchBlock(path, s, outer)
			r.selective = true
		case "include":
			err = r.include(s.rest, depth, system)
		default:
			r.a.routeGuessed = r.a.routeGuessed || (r.a.guessed && decides(s.keyword))
			r.a.extrasVary = r.a.extrasVary || (r.selective && slices.Contains(Extras, s.keyword))
			if r.active {
				err = r.set(s.keyword, s.rest)
			} else {
				r.a.skipped[s.keyword] = true
			}
		}
		if _, inner := errors.AsType[*syntaxError](err); inner {
			return err
		} else if err != nil {
			return &syntaxError{path, s.number, err}
		}
	}
	r.active, r.selective = outer, outerSelective
	return nil
}

func (r *reading) include(rest string, depth int, system bool) error {
	patterns, err := splitWords(rest)
	if err != nil {
		return err
	}
	for _, p := range patterns {
		r.a.routeGuessed = r.a.routeGuessed || strings.ContainsAny(p, "%$")
		p = Tokens{Machine: r.q.Machine}.Tilde(p)
		switch {
		case filepath.IsAbs(p):
		case system:
			p = filepath.Join("/etc/ssh", p)
		default:
			p = filepath.Join(r.q.Home, ".ssh", p)
		}
		for _, f := range r.files.included(p, r.a.seen) {
			if err := r.file(f, depth+1, system); err != nil {
				if _, ok := errors.AsType[*syntaxError](err); ok {
					return err
				}
			}
		}
	}
	return nil
}

func (r *reading) hostBlock(path string, s statement, outer bool) error {
	if s.hosts == nil {
		if _, err := splitWords(s.rest); err != nil {
			return err
		}
	}
	r.active = outer && MatchList(cmp.Or(r.host, r.q.Host), s.hosts) // the final pass sees HostName
	r.applied(path, s)
	return nil
}

// applied records a block that matched.
func (r *reading) applied(path string, s statement) {
	if r.active {
		fmt.Fprintf(&r.blocks, "%t %s %d\n", r.final, path, s.number)
	}
}

// set stores a value unless an earlier one takes precedence.
func (r *reading) set(keyword, rest string) error {
	if k, ok := aliases[keyword]; ok {
		keyword = k
	}
	have := r.a.Values[keyword]
	if keyword == "usekeychain" && runtime.GOOS != "darwin" {
		return nil
	}
	if Lookup(keyword) == nil {
		r.a.routeGuessed = true // a newer ssh may know it, also despite IgnoreUnknown
		if !MatchList(keyword, strings.Split(strings.ToLower(r.a.First("ignoreunknown")), ",")) {
			r.a.unknown = append(r.a.unknown, keyword)
		}
	}
	if whole[keyword] {
		// The first of ProxyJump and ProxyCommand wins, but "ProxyJump none" still allows a command.
		jump := r.a.First("proxyjump")
		if keyword == "proxyjump" && r.a.Values["proxycommand"] != nil || keyword == "proxycommand" && jump != "" && jump != "none" {
			return nil
		}
		if have == nil {
			r.a.Values[keyword] = []string{rest}
		}
		return nil
	}
	words, err := splitWords(rest)
	switch {
	case err != nil:
		return err
	case len(words) == 0:
		return errors.New("missing argument")
	case listed[keyword] && have == nil:
		r.a.Values[keyword] = words
	case keyword == "sendenv":
		r.a.Values[keyword] = withPatterns(have, words)
	case repeated[keyword]:
		if strings.HasSuffix(keyword, "forward") { // where it listens, and where it leads
			words = []string{strings.Join(words, " ")}
		}
		if !slices.Contains(have, words[0]) {
			r.a.Values[keyword] = append(have, words[0])
		}
	case have == nil:
		r.a.Values[keyword] = words[:1]
	}
	return nil
}

// withPatterns adds the words of a SendEnv line to patterns. A word that begins with a minus sign
// removes the patterns that it matches.
func withPatterns(patterns, words []string) []string {
	for _, w := range words {
		if removed, ok := strings.CutPrefix(w, "-"); ok {
			patterns = slices.DeleteFunc(patterns, func(p string) bool { return Match(p, removed) })
		} else {
			patterns = append(patterns, w)
		}
	}
	return patterns
}

// tokens returns the values of the percent tokens that are known so far.
func (r *reading) tokens() Tokens {
	t := Tokens{Machine: r.q.Machine, Original: r.q.Host, Host: r.q.Host, User: r.a.First("user"), KeyAlias: r.a.First("hostkeyalias")}
	if t.User == "" {
		t.User = r.q.User
	}
	if t.Port, _ = portOf(r.a.First("port")); t.Port == 0 {
		t.Port = 22
	}
	if r.host != "" {
		t.Host = r.host
	} else if h := r.a.First("hostname"); h != "" {
		t.Host = strings.NewReplacer("%%", "%", "%h", r.q.Host).Replace(h)
	}
	if net.ParseIP(t.Host) == nil {
		t.Host = strings.ToLower(t.Host)
	}
	if j := r.a.First("proxyjump"); j != "" && j != "none" {
		t.Jump = JumpHost(j)
	}
	return t
}

// finish normalizes the values as ssh -G does.
func (r *reading) finish() error {
	t := r.tokens()
	if h := strings.NewReplacer("%%", "", "%h", "").Replace(r.a.First("hostname")); strings.Contains(h, "%") {
		return fmt.Errorf("HostName %q in ssh_config: only the tokens %%h and %%%% are allowed", clip(r.a.First("hostname")))
	}
	if p := r.a.First("port"); p != "" {
		if _, err := portOf(p); err != nil {
			return err
		}
	}
	if v := r.a.First("connecttimeout"); v != "" && v != "none" {
		n, err := secondsOf(v)
		if err != nil {
			return err
		}
		r.a.Values["connecttimeout"] = []string{strconv.Itoa(n)}
	}
	if words := strings.Fields(r.a.First("addkeystoagent")); len(words) > 0 {
		if n, err := secondsOf(words[len(words)-1]); err == nil { // a lifetime
			words[len(words)-1] = strconv.Itoa(n)
			r.a.Values["addkeystoagent"] = []string{strings.Join(words, " ")}
		}
	}
	r.a.Values["host"], r.a.Values["hostname"] = []string{r.q.Host}, []string{t.Host}
	r.a.Values["user"], r.a.Values["port"] = []string{t.User}, []string{strconv.Itoa(t.Port)}
	if a := r.a.Values["hostkeyalias"]; a != nil {
		r.a.Values["hostkeyalias"] = []string{strings.ToLower(a[0])}
	}
	for _, k := range []string{"proxycommand", "proxyjump"} {
		if strings.EqualFold(r.a.First(k), "none") {
			delete(r.a.Values, k)
		}
	}
	for _, k := range []string{"userknownhostsfile", "controlpath", "identityagent", "forwardagent"} {
		values := r.a.Values[k]
		for i, v := range values {
			if v == "none" || strings.HasPrefix(v, "$") && !strings.HasPrefix(v, "${") {
				continue
			}
			expanded, err := t.Expand(v)
			if err != nil {
				return err
			}
			if expanded != v {
				values = append([]string(nil), values...)
				values[i] = expanded
			}
		}
		if values != nil {
			r.a.Values[k] = values
		}
	}
	return nil
}

// portOf reads a port, which may be the name of a service.
func portOf(v string) (int, error) {
	n, err := net.LookupPort("tcp", v)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("Bad port '%s'", clip(v)) //nolint:staticcheck // ssh's words
	}
	return n, nil
}

// units maps the suffixes of a duration to seconds.
var units = map[byte]int{'s': 1, 'm': 60, 'h': 3600, 'd': 86400, 'w': 604800}

// secondsOf reads a time such as 90, 1m30 or 2h.
func secondsOf(v string) (int, error) {
	total, n, digits := 0, 0, 0
	for i := range len(v) {
		c := v[i] | 0x20 // letters in lower case; digits stay as they are
		switch unit := units[c]; {
		case c >= '0' && c <= '9' && n < 1e8:
			n, digits = n*10+int(c-'0'), digits+1
		case unit > 0 && digits > 0 && total < 1e9:
			total, n, digits = total+n*unit, 0, 0
		default:
			return 0, fmt.Errorf("invalid time value %q", clip(v))
		}
	}
	if total += n; v == "" || total > 1<<31-1 {
		return 0, fmt.Errorf("invalid time value %q", clip(v))
	}
	return total, nil
}

func cutLast(s, sep string) (before, after string, found bool) {
	if i := strings.LastIndex(s, sep); i >= 0 {
		return s[:i], s[i+len(sep):], true
	}
	return "", s, false
}

// JumpHost is the host name of the last jump host of a ProxyJump.
func JumpHost(jumps string) string {
	last := jumps[strings.LastIndexByte(jumps, ',')+1:]
	last = strings.TrimPrefix(last, "ssh://")
	_, last, _ = cutLast(last, "@")
	if h, _, err := net.SplitHostPort(last); err == nil {
		return h
	}
	return strings.Trim(last, "[]")
}
