package plan

import (
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"lukechampine.com/blake3"

	"volant/controller/project/inventory"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// Inputs are digests of what a plan was made from.
type Inputs struct {
	// Files are by Project.Name. A name that ends with a slash is a directory of variables, with
	// the digest of the names in it.
	Files map[string]string `json:"files"`
	// Hosts has the groups and variables that the inventory sources give each host. The digest of
	// variables that look like secrets follows after a space.
	Hosts map[string]string `json:"hosts"`
	// ExtraVars are by name. If there are many, allVariables has them all.
	ExtraVars map[string]string `json:"extra_vars,omitempty"`
	Behavior  string            `json:"core_behavior"`
	Release   string            `json:"release"`
	Lock      string            `json:"lock,omitempty"` // the digest of volant.lock
}

// Sources are what a run is made from, before its first task.
type Sources struct {
	Project     Project
	PlaybookDir []string
	Inventory   *inventory.Inventory
	Extra       *value.Dict
	Behavior    string
	Release     string
	Lock        string
	// RequestVariables are the names of the variables in which a server describes the request.
	RequestVariables []string
	// HostsComeAndGo keeps hosts that are new, gone or outside the limit from making a plan stale.
	HostsComeAndGo bool
	// RollsBack makes the plan have RunOnceHosts.
	RollsBack bool
	// Secrets has the names of the secrets that a server passes in Extra, by variable.
	Secrets map[string]string
}

// Each extra variable may be a secret, whose digest is slow. More than namedVariables share one.
const (
	namedVariables = 16
	allVariables   = "*"
)

// inputs returns the inputs that are known before a run.
func (s *Sources) inputs(k *Key) Inputs {
	in := Inputs{Files: map[string]string{}, Hosts: map[string]string{}, ExtraVars: map[string]string{}, Behavior: s.Behavior, Release: s.Release, Lock: s.Lock}
	for _, base := range slices.Concat(s.PlaybookDir, s.Inventory.Bases()) {
		for _, dir := range []string{base + "/group_vars", base + "/host_vars"} {
			// Elsewhere, a missing one may be beside a temporary inventory.
			if name, names := s.Project.Name(dir), listing(dir); len(names) > 0 || !filepath.IsAbs(name) {
				in.Files[name+"/"] = k.Digest(names, false)
			}
		}
	}
	groups := map[*inventory.Group][2]string{}
	for _, g := range s.Inventory.Groups() {
		plain, secret := s.variables(g.Vars)
		groups[g] = [2]string{k.Digest([]byte(g.Name+"="+plain), false), secret}
	}
	for _, h := range s.Inventory.Hosts() {
		plain, secret := s.variables(h.Vars)
		for _, g := range h.SortedGroups() {
			plain, secret = plain+groups[g][0], secret+groups[g][1]
		}
		in.Hosts[h.Name] = k.Digest([]byte(plain), false)
		if secret != "" {
			in.Hosts[h.Name] += " " + k.Digest([]byte(secret), true)
		}
	}
	extra := s.Extra
	if extra.Len() > namedVariables {
		extra = value.DictOf(allVariables, extra)
	}
	for name, v := range extra.All() {
		in.ExtraVars[value.Str(name)] = k.Digest(s.Project.portable([]byte(events.Dump(v, -1, true))), true)
	}
	return in
}

// credential matches the variables that say how to log in, which may differ between controllers.
var credential = lazyregexp.New(`^(ansible_(\w+_)?(pass|password|passphrase|private_key|private_key_file|args)|inventory_(file|dir))$`)

// variables returns the text of variables, and apart from it that of those that look like secrets.
func (s *Sources) variables(vars *value.Dict) (plain, secret string) {
	var lines [2][]string
	for k, v := range vars.All() {
		name := value.Str(k)
		// volant_seen changes every few minutes, while a plan may wait a day for its approval. If a
		// task uses such a variable, the check of the hosts finds the difference.
		if credential.MatchString(name) || inventory.IsEnrollmentVariable(name) {
			continue
		}
		line, kind := name+"="+events.Dump(v, -1, true)+"\n", 0
		if record.SecretName(name) || mayAssignSecret(line) {
			kind = 1
		}
		lines[kind] = append(lines[kind], string(s.Project.portable([]byte(line))))
	}
	slices.Sort(lines[0])
	slices.Sort(lines[1])
	return strings.Join(lines[0], ""), strings.Join(lines[1], "")
}

// assignsSecret matches a text in which something that is named like a secret gets a literal value.
var assignsSecret = lazyregexp.New(`(?i)(pass|pwd|_pw|secret|token|credential|(api|private|access|auth)_?key)\w*["']?[ \t]*[:=][ \t]*["']?[^\s{"']|://[^/\s]*:[^/\s]*@`)

// mayAssignSecret applies assignsSecret, which is slow, only to the lines that have one of its words.
func mayAssignSecret(text string) bool {
	for line := range strings.Lines(strings.ToLower(text)) {
		has := func(word string) bool { return strings.Contains(line, word) }
		if slices.ContainsFunc([]string{"pass", "pw", "secret", "token", "credential", "key", "@"}, has) && assignsSecret.MatchString(line) {
			return true
		}
	}
	return false
}

// listing returns the names of the files below dir.
func listing(dir string) (names []byte) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && !strings.HasPrefix(d.Name(), ".") && !strings.HasSuffix(name, "~") {
			names = append(names, name+"\x00"...)
		}
		return nil // a missing directory is an empty one
	})
	return names
}

// hashFile returns the hash of a regular file, and whether its content could be guessed from that.
func hashFile(path string) (hash []byte, sensitive bool, err error) {
	if st, err := os.Stat(path); err != nil || !st.Mode().IsRegular() {
		return nil, false, fs.ErrNotExist
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, false, err
	}
	defer func() { _ = f.Close() }() // it was only read
	const guessable = 4 << 10
	head, err := io.ReadAll(io.LimitReader(f, guessable))
	if err != nil {
		return nil, false, err
	}
	h := blake3.New(32, nil)
	_, _ = h.Write(head) // never fails
	rest, err := io.Copy(h, f)
	oneWord := len(strings.Fields(string(head))) == 1
	return h.Sum(nil), rest == 0 && (oneWord || mayAssignSecret(string(head))), err
}

func withLock(digest string) string {
	if digest == "" {
		return "without a lock"
	}
	return fmt.Sprintf("with the lock %.12s", digest)
}

// Stale names the inputs of the plan that differ in s, in sentences without a final period.
// Hosts that are outside the plan count only if they are new and within its limit.
func (p *Plan) Stale(k *Key, s *Sources) []string {
	differences, _ := p.StaleWithSecrets(k, s)
	return differences
}

// StaleWithSecrets is Stale, and also reports whether one of Sources.Secrets has changed.
func (p *Plan) StaleWithSecrets(k *Key, s *Sources) (differences []string, secretChanged bool) {
	add := func(format string, args ...any) { differences = append(differences, fmt.Sprintf(format, args...)) }
	was, now := &p.Inputs, s.inputs(k)
	if was.Release != now.Release {
		add("the plan was made by Volant %s, and this is %s", was.Release, now.Release)
	}
	if was.Behavior != now.Behavior {
		add("core_behavior changed from %s to %s", was.Behavior, now.Behavior)
	}
	if was.Lock != now.Lock {
		add("the plan was made %s, and this run is %s", withLock(was.Lock), withLock(now.Lock))
	}
	for _, name := range slices.Sorted(maps.Keys(was.Files)) {
		path := s.Project.locate(name)
		if strings.HasSuffix(name, "/") {
			if !k.Matches(was.Files[name], listing(path)) {
				add("files were added to or removed from %s", name)
			}
		} else if hash, _, err := hashFile(path); err != nil {
			add("file %s is missing or unreadable", name)
		} else if !k.Matches(was.Files[name], hash) {
			add("file %s changed", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(was.ExtraVars)) {
		switch digest, ok := now.ExtraVars[name]; {
		case digest == was.ExtraVars[name]:
		case name == allVariables:
			add("the extra variables changed")
		case !ok:
			add("extra variable %s is missing; pass it again with -e", name)
		case s.Secrets[name] != "":
			add("the secret %s changed", s.Secrets[name])
			secretChanged = true
		default:
			add("extra variable %s changed", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(now.ExtraVars)) {
		if was.ExtraVars[name] == "" && was.ExtraVars[allVariables] == "" {
			add("extra variable %s is new", name)
		}
	}
	if s.HostsComeAndGo {
		selected, _ := s.Inventory.Select("all") // the run reports a wrong limit
		for _, h := range selected {
			if was.Hosts[h.Name] != "" && was.Hosts[h.Name] != now.Hosts[h.Name] {
				add("the groups or variables of host %s changed", h.Name)
			}
		}
		return differences, secretChanged
	}
	for _, name := range p.Report.Hosts {
		switch digest, ok := now.Hosts[name]; {
		case digest == was.Hosts[name] || was.Hosts[name] == "": // the latter is localhost, or from add_host
		case !ok:
			add("host %s is not in the inventory", name)
		default:
			add("the groups or variables of host %s changed", name)
		}
	}
	hosts := s.Inventory.Hosts()
	if p.Options.Limit != "" {
		// A file in a limit may be gone, and names no new host.
		all := inventory.SplitPatterns(p.Options.Limit)
		patterns := slices.DeleteFunc(slices.Clone(all), func(p string) bool { return p[0] == '@' })
		if len(patterns) < len(all) && !slices.ContainsFunc(patterns, func(p string) bool { return p[0] != '!' && p[0] != '&' }) ||
			slices.ContainsFunc(patterns, func(p string) bool { return strings.HasPrefix(p, "&@") }) {
			return differences, secretChanged
		}
		hosts, _ = s.Inventory.Match(patterns...)
	}
	for _, h := range hosts {
		if now.Hosts[h.Name] != "" && was.Hosts[h.Name] == "" {
			add("host %s is new", h.Name)
		}
	}
	return differences, secretChanged
}
