package record

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

// Hidden is written in place of a secret.
const Hidden = "********"

// leastSecret is the length of the shortest secret that is looked for. If words such as
// "root" or "80" were removed, nothing would be readable.
const leastSecret = 8

// maxSpellings limits how many texts are looked for. Beyond it, secrets are looked for only as
// they are, up to maxSecrets.
const (
	maxSpellings = 400_000
	maxSecrets   = 600_000
)

// Secrets are texts that must not be in a record. Hide finds them anywhere in a text,
// also in their other spellings. Several goroutines may use it. A nil one knows no
// secrets, but Hide still removes passwords from URLs.
type Secrets struct {
	mu     sync.Mutex
	known  map[string]bool        // all spellings; true for the secrets themselves
	short  []string               // see AddShort
	finder atomic.Pointer[finder] // nil: to be made of known
}

// Add adds secrets. Each line of a text is a secret of its own, since keys may be quoted
// line by line.
func (s *Secrets) Add(texts ...string) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, text := range texts {
		for line := range strings.Lines(text) {
			line = strings.TrimSpace(line)
			if len(line) < leastSecret || s.known[line] || len(s.known) >= maxSecrets {
				continue
			}
			if s.known == nil {
				s.known = map[string]bool{}
			}
			if len(s.known) < maxSpellings {
				for _, spelling := range spellings(line) {
					if _, ok := s.known[spelling]; !ok {
						s.known[spelling] = false
					}
				}
			}
			s.known[line] = true
			s.finder.Store(nil)
		}
	}
}

// maxShort bounds the short secrets, each of which costs a pass over a text.
const maxShort = 100

// AddShort is Add for texts that are certainly secrets. Those too short for Add are hidden where
// they stand as words, from leastPIN characters on.
func (s *Secrets) AddShort(texts ...string) {
	s.Add(texts...)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, text := range texts {
		if len(text) >= leastPIN && len(text) < leastSecret && len(s.short) < maxShort {
			s.short = append(s.short, text)
			s.finder.Store(nil)
		}
	}
}

// hideWord hides a text where no letter or digit adjoins it.
func hideWord(text, word string) string {
	parts := strings.Split(text, word)
	var b strings.Builder
	for i, part := range parts {
		if i > 0 {
			if before := parts[i-1]; before != "" && isAlphanumeric(before[len(before)-1]) || part != "" && isAlphanumeric(part[0]) {
				b.WriteString(word)
			} else {
				b.WriteString(Hidden)
			}
		}
		b.WriteString(part)
	}
	return b.String()
}

// In returns the secrets that occur in the texts and numbers of a value, as they are spelled there.
func (s *Secrets) In(v any) (found []string) {
	if f := s.found(); f != nil {
		f.collect(v, 0, &found)
	}
	return found
}

func (f *finder) collect(v any, depth int, found *[]string) {
	if depth > maxDepth {
		return
	}
	switch v := v.(type) {
	case nil, bool:
	case *value.Dict:
		for i := range v.Len() {
			_, e := v.At(i)
			f.collect(e, depth+1, found)
		}
	case *value.List:
		for _, e := range v.Items {
			f.collect(e, depth+1, found)
		}
	default:
		text := value.Str(v)
		for at, n := f.next(text, 0); n > 0; at, n = f.next(text, at+n) {
			*found = append(*found, text[at:at+n])
		}
		for _, word := range f.short {
			if strings.Contains(text, word) && hideWord(text, word) != text {
				*found = append(*found, word)
			}
		}
	}
}

// AddValue adds every text and number in a value.
func (s *Secrets) AddValue(v any) {
	switch v := v.(type) {
	case *value.Dict:
		for _, e := range v.All() {
			s.AddValue(e)
		}
	case *value.List:
		for _, e := range v.Items {
			s.AddValue(e)
		}
	case nil, bool:
	case *value.Vault:
		if text, err := v.Decrypt(); err == nil {
			s.Add(text)
		}
	default:
		s.Add(value.Str(v))
	}
}

// finder finds many texts at once. It compares their first bytes first.
type finder struct {
	filter [1 << 10]uint64     // a bit for each hash of first bytes; it rules out most positions of a text
	texts  map[uint64][]string // by their first bytes, the longest first
	short  []string
}

func hashOf(first uint64) uint64 { return first * 0x9e3779b97f4a7c15 >> 48 }

func newFinder(texts map[string]bool) *finder {
	f := &finder{texts: map[uint64][]string{}}
	for text := range texts {
		var first uint64
		for i := range leastSecret {
			first = first>>8 | uint64(text[i])<<56
		}
		h := hashOf(first)
		f.filter[h>>6] |= 1 << (h & 63)
		f.texts[first] = append(f.texts[first], text)
	}
	for _, list := range f.texts {
		slices.SortFunc(list, func(a, b string) int { return len(b) - len(a) })
	}
	return f
}

var (
	// credentials are a user and password in a URL.
	credentials = lazyregexp.New(`(://[^/\s:@"'<>]*:)[^/\s"'<>]+@`)
	// tokenUser is a token that stands in a URL as its user.
	tokenUser = lazyregexp.New(`(https?://)[^/\s:@"'<>]{16,}(:[^/\s:@"'<>]*)?@`)
	// secretQuery is a secret in the query of a URL.
	secretQuery = lazyregexp.New(`(?i)([?&][\w.-]*(?:` + secretWords + `|signature)=)[^&\s"'#<>]+`)
)

// hideURLs takes passwords and tokens out of URLs.
func hideURLs(text string) string {
	if !strings.Contains(text, "://") {
		return text
	}
	if strings.Contains(text, "@") {
		text = credentials.ReplaceAllString(text, "${1}"+Hidden+"@")
		text = tokenUser.ReplaceAllString(text, "${1}"+Hidden+"@")
	}
	if strings.Contains(text, "?") {
		text = secretQuery.ReplaceAllString(text, "${1}"+Hidden)
	}
	return text
}

// Hide takes the secrets out of a text, and passwords out of URLs.
func (s *Secrets) Hide(text string) string {
	// Known secrets come first: the rules for URLs may remove only a part of one.
	if f := s.found(); f != nil {
		text = f.hide(f.hideWrapped(text))
		for _, word := range f.short {
			text = hideWord(text, word)
		}
	}
	return hideURLs(text)
}

// found is what finds the secrets, nil where there are none.
func (s *Secrets) found() *finder {
	if s == nil {
		return nil
	}
	f := s.finder.Load()
	if f == nil {
		s.mu.Lock()
		if f = s.finder.Load(); f == nil {
			f = newFinder(s.known)
			f.short = s.short
			s.finder.Store(f)
		}
		s.mu.Unlock()
	}
	if len(f.texts)+len(f.short) == 0 {
		return nil
	}
	return f
}

// kept is a text as a record has it: without secrets, and not too long.
func (s *Secrets) kept(text string) string { return s.keptTo(text, maxText) }

func (s *Secrets) keptTo(text string, limit int) string {
	const more = 4 << 10 // a secret at the cut is found whole
	if len(text) <= limit+more {
		return clipTo(s.Hide(text), limit)
	}
	head := s.Hide(text[:limit+more])
	head = head[:max(0, min(limit, len(head)-more))]
	return fmt.Sprintf("%s... (%d bytes more)", strings.ToValidUTF8(head, ""), len(text)-limit)
}

// next returns the offset and length of the first secret in text[from:]. The length is 0 if there is none.
func (f *finder) next(text string, from int) (at, n int) {
	var first uint64
	for i := from; i < len(text); i++ {
		first = first>>8 | uint64(text[i])<<56
		if at = i + 1 - leastSecret; at < from {
			continue
		}
		h := hashOf(first)
		if f.filter[h>>6]&(1<<(h&63)) == 0 {
			continue
		}
		for _, secret := range f.texts[first] {
			if strings.HasPrefix(text[at:], secret) {
				return at, len(secret)
			}
		}
	}
	return 0, 0
}

func (f *finder) hide(text string) string {
	var out strings.Builder
	from := 0
	for at, n := f.next(text, 0); n > 0; at, n = f.next(text, from) {
		out.WriteString(text[from:at])
		out.WriteString(Hidden)
		from = at + n
	}
	if from == 0 {
		return text
	}
	out.WriteString(text[from:])
	return out.String()
}

// secretWords are what names of secrets end with, for patterns.
const secretWords = `password|passwd|passphrase|secret|token|credentials?|api_?key|private_?key|secret_?key|access_?key|auth_?key`

// SecretName reports whether a variable, option or key of this name probably holds a
// secret.
func SecretName(name string) bool {
	name = strings.ToLower(name)
	word := name[strings.LastIndexAny(name, "_.-")+1:]
	switch {
	case name == "update_password":
		return false
	case word == "pass", word == "pwd" && word != name: // PWD is a directory
		return true
	}
	name = strings.TrimSuffix(name, "s")
	if of, ok := strings.CutSuffix(name, "key"); ok {
		return hasEnd(strings.TrimRight(of, "_.-"), "api", "private", "secret", "access", "auth")
	}
	return hasEnd(name, "password", "passwd", "passphrase", "secret", "token", "credential")
}

func hasEnd(text string, ends ...string) bool {
	return slices.ContainsFunc(ends, func(end string) bool { return strings.HasSuffix(text, end) })
}
