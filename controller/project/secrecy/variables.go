package secrecy

import (
	"hash/maphash"
	"strings"
	"unicode"

	"volant/internal/masking"
	"volant/internal/py/value"
)

const (
	// minDigits is the number of digits from which a number can be a secret rather than a count.
	minDigits = 4
	// minCached is the number of values in a container from which the Tracker keeps what it holds.
	minCached = 32
)

// hostLists have no secrets, and searching them on each host would take quadratic time.
var hostLists = setOf("groups play_hosts ansible_play_batch ansible_play_hosts ansible_play_hosts_all ansible_current_hosts ansible_failed_hosts")

// ListsHosts reports whether a variable is one of the lists of hosts that a run provides.
func ListsHosts(name string) bool { return hostLists[name] }

// examined is what a variable with a list or a dictionary holds.
type examined struct {
	key   containerKey
	found *Reader
}

type containerKey struct {
	name      string
	container any
	length    int
}

// Variable notes that a variable was read. fromHost says that a managed host sent its value.
func (r *Reader) Variable(name string, v any, fromHost bool) {
	if !r.on() {
		return
	}
	w := walker{into: r, marks: r.tracker.marksOf(name), fromHost: fromHost}
	key := containerKey{name: name, container: v}
	switch v := v.(type) {
	case *value.Dict:
		key.length = v.Len()
	case *value.List:
		key.length = v.Len()
	default:
		w.walk(v, name, SecretName(name), 0)
		return
	}
	if hostLists[name] {
		return
	}
	if countValues(v, minCached) < minCached {
		w.walk(v, name, SecretName(name), 0)
		return
	}

	t := r.tracker
	slot := &t.containers[maphash.Comparable(t.seed, key)%uint64(len(t.containers))]
	if known := slot.Load(); known != nil && known.key == key {
		r.Adopt(known.found)
		return
	}
	w.into = &Reader{tracker: t}
	w.walk(v, name, SecretName(name), 0)
	slot.Store(&examined{key, w.into})
	r.Adopt(w.into)
}

// countValues returns the number of values in v at any depth, but stops at about limit.
func countValues(v any, limit int) int {
	items := itemsOf(v)
	d, _ := v.(*value.Dict)
	n := len(items) + d.Len()
	for i := 0; i < len(items) && n < limit; i++ {
		n += countValues(items[i], limit-n)
	}
	for i := 0; i < d.Len() && n < limit; i++ {
		_, entry := d.At(i)
		n += countValues(entry, limit-n)
	}
	return n
}

// walker searches one value for secrets and for marked texts. It renders nothing, since that can
// have effects.
type walker struct {
	into     *Reader
	marks    *markedValues // may be nil
	fromHost bool
}

// walk examines v, which stands under a name. secret says that the name is that of a secret.
func (w *walker) walk(v any, name string, secret bool, depth int) {
	if depth > value.MaxDepth {
		return
	}
	secret = secret && !isAboutAccounts(name, v)
	if d, ok := v.(*value.Dict); ok {
		// The facts about a package that is called passwd are no secrets.
		inherited := secret && (!w.fromHost || d.Has("changed"))
		for i := range d.Len() {
			key, entry := d.At(i)
			text, _ := value.Text(key)
			w.walk(entry, text, SecretEntry(d, text, inherited), depth+1)
		}
		return
	}
	for _, item := range itemsOf(v) {
		w.walk(item, name, secret, depth+1)
	}
	if !secret && w.marks == nil {
		return
	}

	text, isText := textOf(v)
	if isText && w.marks.has(w.into.tracker.seed, text) {
		addText(&w.into.inherited, text)
	}
	if !secret {
		return
	}
	if isText {
		w.into.learn(text, name)
		return
	}
	switch v.(type) {
	case *value.Template, *value.Vault:
		if w.into.pending == nil {
			w.into.pending = map[any]string{}
		}
		w.into.pending[v] = name
	}
}

// isAboutAccounts reports whether the word passwd in a name stands for the file or the database of
// accounts, as in captured_passwd_lines, and not for a password.
func isAboutAccounts(name string, v any) bool {
	before, after, found := strings.Cut(name, "passwd")
	isLastWord := after == ""
	return found && (!isLastWord || itemsOf(v) != nil) && !SecretName(before+after)
}

// learn notes a text that stands under the name of a secret. Its long lines are masked from now on.
func (r *Reader) learn(text, name string) {
	masker := r.tracker.masker
	if masker.Inferred(text) || (strings.Contains(text, "-----BEGIN") && IsPublic(text)) {
		return
	}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		isCount := len(line) < minDigits && isNumber(line) && !strings.HasSuffix(strings.ToLower(name), "password")
		isPunctuation := line != strings.TrimSpace(text) && !strings.ContainsFunc(line, isAlphanumeric)
		if line == "" || isCount || isPunctuation || IsPublic(line) {
			continue
		}
		if len(line) >= masking.MinLength && !IsCommonWord(line) {
			masker.Infer(line)
			continue
		}
		if isDistinctive(line) { // another task may print the file that this one writes
			masker.Infer(line)
		}
		if !Code.MatchString(line) { // a name must not hide a command from an approver
			addText(&r.short, line)
		}
	}
}

func isAlphanumeric(c rune) bool { return unicode.IsLetter(c) || unicode.IsDigit(c) }

// isDistinctive reports whether a short secret is unlikely to occur as a word by chance. To mask
// a word such as nginx or a port everywhere would reveal it.
func isDistinctive(text string) bool {
	hasLetter := strings.ContainsFunc(text, unicode.IsLetter)
	isWord := !strings.ContainsFunc(text[1:], func(c rune) bool { return !unicode.IsLower(c) && c != '_' && c != '-' })
	return len(text) >= masking.MinWord && hasLetter && (!isWord || !unicode.IsLetter(rune(text[0])))
}
