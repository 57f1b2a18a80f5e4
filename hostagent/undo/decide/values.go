package decide

import (
	"cmp"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"volant/internal/lazyregexp"
	"volant/internal/migration"
)

// NewWords returns the words of a file that its old content lacks.
func NewWords(old, now []byte) []string {
	before := withoutURLs(Words(old))
	return slices.DeleteFunc(withoutURLs(Words(now)), func(word string) bool {
		_, known := slices.BinarySearch(before, word)
		return known
	})
}

// WithoutURL returns the host or port in a word that is a part of a URL, such as "//user@host/path"
// or "6379/0". It returns other words as they are.
func WithoutURL(word string) string {
	authority, _, _ := strings.Cut(strings.TrimPrefix(word, "//"), "/")
	if !strings.HasPrefix(word, "//") && !strings.Contains(authority, "@") && !IsEndpoint(authority) {
		return word
	}
	return cmp.Or(authority[strings.LastIndexByte(authority, '@')+1:], word)
}

func withoutURLs(words []string) []string {
	for i, word := range words {
		words[i] = WithoutURL(word)
	}
	slices.Sort(words)
	return slices.Compact(words)
}

// IsEndpoint reports whether a word may be a port or a socket.
func IsEndpoint(word string) bool {
	const lowest = 1025 // smaller numbers are too common to relate two files
	if port, err := strconv.ParseUint(word, 10, 16); err == nil {
		return port >= lowest
	}
	return path.IsAbs(word) && slices.Contains([]string{".sock", ".socket"}, path.Ext(word))
}

// quantity matches a size, a duration or a version.
var quantity = lazyregexp.New(`^(?i)[v\d][\d.]*[a-z]{0,3}$`)

// IsDistinctive reports whether a word has the form of a token, a host name, an address or another
// name that somebody chose, rather than that of an option or an ordinary word.
func IsDistinctive(word string) bool {
	const minName, minToken = 6, 20
	if address, err := netip.ParseAddr(word); err == nil {
		return !address.IsLoopback() && !address.IsUnspecified()
	}

	ofSystemd := isUnit(word) || path.Ext(word) == ".target"
	if len(word) < minName || path.IsAbs(word) || ofSystemd || quantity.MatchString(word) {
		return false
	}
	isWords := strings.ContainsAny(word, "_-/")
	mixed := strings.ContainsAny(word, ".0123456789") && strings.ContainsFunc(word, unicode.IsLetter)
	return mixed || (len(word) >= minToken && !isWords)
}

// CountName returns how often a name is in a file outside comments and ALTER TABLE statements,
// other than in a longer name.
func CountName(content []byte, name string) (count int) {
	inName := func(r rune) bool { return r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r) }
	for line := range strings.Lines(string(content)) {
		isAbsent := name == "" || !strings.Contains(line, name)
		if isAbsent || isComment(strings.TrimSpace(line)) || migration.AltersTable(line) {
			continue
		}
		for before, after, found := strings.Cut(line, name); found; before, after, found = strings.Cut(after, name) {
			if strings.TrimRightFunc(before, inName) == before && strings.TrimLeftFunc(after, inName) == after {
				count++
			}
		}
	}
	return count
}

// keepSameValues keeps the files into which the run wrote a value that a file which stays got too.
func (d *decision) keepSameValues(user int) {
	for _, value := range slices.Concat(d.Items[user].NewValues, d.Items[user].NewNames) {
		for _, i := range d.byValue[value] {
			d.keepFor(i, user, "%s stays, and the run wrote the same name, address or secret into both")
		}
		delete(d.byValue, value)
	}
}

// keepProviders keeps the changes that give a word in a file which stays its meaning.
func (d *decision) keepProviders(user int, word string) {
	if d.Lockout {
		return
	}

	word = WithoutURL(word)
	for _, i := range d.providers[word] {
		d.keepFor(i, user, "%s stays and uses a host name that the run added to it")
	}
	for _, name := range d.Listeners[word] {
		d.keepService(name, user)
	}
}
