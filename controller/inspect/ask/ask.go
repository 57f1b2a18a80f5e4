// Package ask parses questions about a fleet, such as "openssl older than 3.0.16", and groups the
// answers. A module of the agent computes the answer on each host.
package ask

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"volant/internal/lazyregexp"
	"volant/internal/shorten"
	"volant/internal/suggest"
)

// Module is the agent's module that answers questions.
const Module = "volant.fleet.ask"

// Question is one question, of one or several terms. A host matches when all of them do.
type Question struct {
	Text  string
	Terms []Term
}

// Term asks for one thing.
type Term struct {
	Kind  string // package, fact, kernel, unit, file, or one of patching; "not " before it negates
	Name  string
	Op    string // "" asks only what there is
	Value string
}

// Forms is the grammar, for the manual and for error messages.
var Forms = []struct{ Form, Example, Asks string }{
	{"`NAME`, `package NAME`", "openssl", "a binary package's installed version; `*` is a wildcard"},
	{"`kernel`, `runs kernel V`", "runs kernel 6.1", "the running kernel"},
	{"`fact NAME`", "fact default_ipv4.address", "a fact gathered by `setup`"},
	{"`unit NAME`", "unit nginx is active", "the state of a systemd unit: active, inactive, failed, enabled, disabled, masked"},
	{"`file PATH`", "file /etc/motd contains hello", "a file: its owner, mode, size and digest"},
	{"`updates`", "updates contains openssl", "the pending updates of apt or dnf"},
	{"`security updates`", "security updates", "those that fix vulnerabilities"},
	{"`reboot required`", "reboot required", "whether the host needs a reboot, and why"},
	{"`outdated services`", "outdated services", "the services that run replaced programs or libraries"},
	{"... `older than`, `newer than`, `at least`, `at most` V", "openssl older than 3.0.16", "compares versions as the host's package manager does, or the age of a file, such as `30 days`"},
	{"... `is`, `is not` V", "fact distribution is Debian", "equality; `is 6.1` also matches 6.1.9"},
	{"... `is missing`, `is there`", "package telnet is there", "whether it exists"},
	{"... `contains` TEXT", "kernel contains cloud", "a substring of the value or of the file's content"},
	{"... `and` ...", "nginx and unit nginx is failed", "both"},
	{"`not` ...", "updates and not reboot required", "the opposite of one condition"},
}

const (
	maxQuestion = 1000
	maxTerms    = 10
)

// Parse reads a question. Its errors say what was expected.
func Parse(text string) (*Question, error) {
	if len(text) > maxQuestion {
		return nil, fmt.Errorf("the question is longer than %d characters", maxQuestion)
	}
	words, err := split(text)
	if err != nil {
		return nil, err
	}
	q := &Question{Text: strings.TrimSpace(text)}
	for {
		end := slices.IndexFunc(words, func(w word) bool { return w.is("and") })
		part := words
		if end >= 0 {
			part = words[:end]
		}
		negated := len(part) > 1 && (part[0].is("not") || part[0].is("no"))
		if negated {
			part = part[1:]
		}
		t, err := term(part)
		if err != nil {
			return nil, err
		}
		if negated {
			t.Kind = "not " + t.Kind
		}
		if q.Terms = append(q.Terms, t); len(q.Terms) > maxTerms {
			return nil, fmt.Errorf("a question can have at most %d conditions", maxTerms)
		}
		if end < 0 {
			return q, nil
		}
		words = words[end+1:]
	}
}

// ReadsFile reports whether an answer depends on the content of a file, as its digest does.
func (q *Question) ReadsFile() bool {
	return slices.ContainsFunc(q.Terms, func(t Term) bool {
		return strings.TrimPrefix(t.Kind, "not ") == "file" && (t.Op == "" || t.Op == "contains")
	})
}

// word is a word of a question. A quoted word is never a keyword.
type word struct {
	text   string
	quoted bool
}

func (w word) is(text string) bool { return !w.quoted && strings.EqualFold(w.text, text) }

// split splits a question at spaces and around operators such as <.
func split(text string) ([]word, error) {
	var out []word
	r := []rune(text)
	for i := 0; i < len(r); {
		switch c := r[i]; {
		case unicode.IsSpace(c):
			i++
		case c == '"' || c == '\'':
			end := slices.Index(r[i+1:], c)
			if end < 0 {
				return nil, fmt.Errorf("unclosed quote before %s", short(string(r[i+1:])))
			}
			out = append(out, word{string(r[i+1 : i+1+end]), true})
			i += end + 2
		case strings.ContainsRune("<>=!", c):
			n := i + 1
			if n < len(r) && r[n] == '=' {
				n++
			}
			out = append(out, word{text: string(r[i:n])})
			i = n
		case unicode.IsControl(c):
			return nil, fmt.Errorf("the question contains a non-printable character")
		default:
			n := i
			for n < len(r) && !unicode.IsSpace(r[n]) && (c == '/' || !strings.ContainsRune("<>=!", r[n])) {
				n++
			}
			out = append(out, word{text: string(r[i:n])})
			i = n
		}
	}
	return out, nil
}

func short(s string) string {
	return fmt.Sprintf("%q", shorten.Text(s, 40, "..."))
}

// kinds are the words that a term begins with.
var kinds = map[string]string{"package": "package", "fact": "fact", "unit": "unit", "service": "unit", "file": "file"}

func term(words []word) (Term, error) {
	var t Term
	if len(words) > 1 && (words[0].is("runs") || words[0].is("has")) {
		words = words[1:]
	}
	if len(words) == 0 {
		return t, fmt.Errorf("a question must start with a package name, or with kernel, fact, unit, file, %s", strings.Join(patching, ", "))
	}
	if t, ok, err := patchingTerm(words); ok {
		if err != nil {
			return t, err
		}
		if strings.Contains(t.Value, ",") {
			return t, fmt.Errorf("%s is a list: ask for one name at a time", short(t.Value))
		}
		return t, checkName(t.Value)
	}
	first := strings.ToLower(words[0].text)
	switch kind := kinds[first]; {
	case words[0].is("kernel"):
		t.Kind, words = "kernel", words[1:]
		if len(words) == 1 && !words[0].quoted { // runs kernel 6.1
			words = []word{{text: "is"}, words[0]}
		}
	case kind != "" && !words[0].quoted:
		if len(words) < 2 {
			return t, fmt.Errorf("%s requires a name, such as %s", first, map[string]string{"package": "openssl", "fact": "distribution", "unit": "nginx", "file": "/etc/motd"}[kind])
		}
		t.Kind, t.Name, words = kind, words[1].text, words[2:]
	case strings.HasPrefix(first, "/"):
		t.Kind, t.Name, words = "file", words[0].text, words[1:]
	default:
		if err := checkName(words[0].text); err != nil {
			return t, err
		}
		t.Kind, t.Name, words = "package", words[0].text, words[1:]
	}
	if err := named(t); err != nil {
		return t, err
	}
	if len(words) == 0 {
		return t, nil
	}
	return compared(t, words)
}

// named rejects invalid names.
func named(t Term) error {
	switch t.Kind {
	case "file":
		if !strings.HasPrefix(t.Name, "/") {
			return fmt.Errorf("%s is not an absolute path", short(t.Name))
		}
	case "package", "unit", "fact":
		const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
		known := letters + "._-+:@~\\"
		if t.Kind == "package" {
			known += "*"
		}
		if strings.Trim(t.Name, known) != "" || t.Name == "" || t.Name[0] == '-' {
			return fmt.Errorf("%s is not a valid %s name", short(t.Name), t.Kind)
		}
	}
	return nil
}

// comparisons are the comparison operators, the longer ones first.
var comparisons = []struct {
	words []string
	op    string
}{
	{[]string{"older", "than"}, "<"},
	{[]string{"newer", "than"}, ">"},
	{[]string{"at", "least"}, ">="},
	{[]string{"at", "most"}, "<="},
	{[]string{"is", "not", "missing"}, "there"},
	{[]string{"is", "not", "there"}, "missing"},
	{[]string{"is", "not", "installed"}, "missing"},
	{[]string{"is", "missing"}, "missing"},
	{[]string{"is", "there"}, "there"},
	{[]string{"is", "installed"}, "there"},
	{[]string{"is", "not"}, "!="},
	{[]string{"is"}, "="},
	{[]string{"contains"}, "contains"},
	{[]string{"<="}, "<="},
	{[]string{">="}, ">="},
	{[]string{"<"}, "<"},
	{[]string{">"}, ">"},
	{[]string{"!="}, "!="},
	{[]string{"=="}, "="},
	{[]string{"="}, "="},
}

func compared(t Term, words []word) (Term, error) {
	about := strings.TrimSpace(t.Kind + " " + t.Name)
	for _, c := range comparisons {
		if len(words) < len(c.words) || !slices.EqualFunc(words[:len(c.words)], c.words, word.is) {
			continue
		}
		var rest []string
		for _, w := range words[len(c.words):] {
			rest = append(rest, w.text)
		}
		t.Op, t.Value = c.op, strings.Join(rest, " ")
		said := strings.Join(c.words, " ")
		if c.op == "there" || c.op == "missing" {
			if len(rest) > 0 {
				return t, fmt.Errorf("unexpected %s after %q: expected `and` or the end of the question", short(t.Value), said)
			}
			return t, nil
		}
		if len(rest) == 0 {
			return t, fmt.Errorf("%q must be followed by a value", said)
		}
		return t, t.check(len(rest))
	}
	var known []string
	for _, c := range comparisons {
		known = append(known, c.words[0])
	}
	return t, fmt.Errorf("unexpected %s after %s: expected older than, newer than, at least, at most, is, is not, is installed, is missing, contains, or `and`%s",
		short(words[0].text), about, suggest.Meant(words[0].text, known))
}

// unitStates are what a unit can be.
var unitStates = []string{"active", "inactive", "failed", "activating", "deactivating", "reloading", "enabled", "disabled", "masked", "static", "running", "exited", "dead"}

// fileKinds are what a file can be.
var fileKinds = []string{"file", "directory", "link", "empty"}

// version matches a version of a package or the kernel. One of rpm that starts with a letter needs
// its epoch.
var version = lazyregexp.New(`^[0-9][\w.+:~^-]*$`)

// versionSuffix matches the architecture or extension that follows a version in a package's file
// name and in the output of rpm -q. As part of a version, it would compare as a newer release.
var versionSuffix = lazyregexp.New(`(\.(x86_64|aarch64|noarch|i686|ppc64le|s390x|riscv64)(\.rpm)?|\.src\.rpm|_[a-z0-9]+\.deb)$`)

// advisoryID matches the IDs of vulnerabilities and advisories, such as CVE-2024-3094 or DSA-5649.
var advisoryID = lazyregexp.New(`^((?i:cve|rh[sbe]a|alsa|rlsa|elsa|dsa|dla|usn)|[A-Z]*SA|ALAS[0-9]*|FEDORA(-EPEL)?)-[0-9*]`)

// checkName rejects an advisory or a versioned name, for which affected hosts would answer no.
func checkName(name string) error {
	namesKernel := strings.HasPrefix(name, "kmod-") // akmods appends the release of the kernel
	if versionedName.MatchString(name) && !namesKernel {
		return fmt.Errorf("%s includes a version: separate it from the name, as in openssl is 3.0.7-27.el9", short(name))
	}
	if advisoryID.MatchString(name) {
		return fmt.Errorf("%s names an advisory: ask for its package and fixed version, such as openssl older than 3.0.16", short(name))
	}
	return nil
}

// check rejects meaningless comparisons.
func (t *Term) check(words int) error {
	order := strings.ContainsAny(t.Op, "<>")
	comparesVersions := (t.Kind == "package" || t.Kind == "kernel") && t.Op != "contains"
	switch {
	case t.Kind == "unit" && order:
		return fmt.Errorf("a unit cannot be compared by age or version: expected is or is not")
	case t.Kind == "unit" && t.Op != "contains" && !slices.Contains(unitStates, t.Value):
		return fmt.Errorf("invalid unit state %s: expected %s", short(t.Value), strings.Join(unitStates, ", "))
	case t.Kind == "file" && order:
		d, err := age(t.Value)
		if err != nil {
			return err
		}
		t.Value = fmt.Sprint(int64(d.Seconds()))
	case t.Kind == "file" && t.Op != "contains" && !slices.Contains(fileKinds, t.Value):
		return fmt.Errorf("invalid file type %s: expected %s", short(t.Value), strings.Join(fileKinds, ", "))
	case (t.Kind == "package" || t.Kind == "kernel") && words > 1:
		return fmt.Errorf("invalid version %s: expected a single word", short(t.Value))
	case comparesVersions && !version.MatchString(t.Value):
		return fmt.Errorf("invalid version %s: expected one that starts with a digit, such as 3.0.16 or 1:9.2p1-2", short(t.Value))
	case comparesVersions && strings.HasSuffix(strings.ToLower(t.Value), ".x"):
		return fmt.Errorf("invalid version %s: leave out .x, since omitted parts match anything", short(t.Value))
	case comparesVersions && t.Kind == "package" && versionSuffix.MatchString(t.Value):
		return fmt.Errorf("invalid version %s: leave out the architecture, as in %s", short(t.Value), short(versionSuffix.ReplaceAllString(t.Value, "")))
	case t.Kind == "fact" && order && !strings.ContainsAny(t.Value, "0123456789"):
		return fmt.Errorf("invalid value %s: expected a number or a version", short(t.Value))
	}
	return nil
}

// age reads "30 days", "2h" and the like.
func age(text string) (time.Duration, error) {
	var n int64
	var unit string
	if _, err := fmt.Sscanf(strings.ReplaceAll(text, " ", ""), "%d%s", &n, &unit); err == nil && n >= 0 && n < 1e6 {
		for name, d := range map[string]time.Duration{"second": time.Second, "minute": time.Minute, "hour": time.Hour, "day": 24 * time.Hour, "week": 7 * 24 * time.Hour} {
			if unit == name || unit == name+"s" || unit == name[:1] || unit == "min" && name == "minute" {
				return time.Duration(n) * d, nil
			}
		}
	}
	return 0, fmt.Errorf("invalid age %s: expected a value such as 30 days, 2 hours or 10 minutes", short(text))
}

// Args are the arguments of the module. They have no braces, so that nothing in a question
// is taken for a template.
func (q *Question) Args() (string, error) {
	var terms [][]string
	for _, t := range q.Terms {
		terms = append(terms, []string{t.Kind, t.Name, t.Op, t.Value})
	}
	list, err := json.Marshal(terms)
	if err != nil {
		return "", err
	}
	b, err := json.Marshal(map[string]string{"terms": strings.ReplaceAll(string(list), "{", `\u007b`)})
	return string(b), err
}

// versionedName matches a package's file, and NAME-VERSION-RELEASE with an architecture of rpm or
// a distribution's tag. Digits alone prove nothing, as in linux-image-6.1.0-18-amd64.
var versionedName = lazyregexp.New(`-\d[^-]*-\d[^-]*\.(x86_64|aarch64|noarch|i686|ppc64le|s390x|rpm|(el|fc|amzn)\d[^-]*)$|_\d.*\.deb$`)
