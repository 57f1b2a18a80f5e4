package record

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"volant/controller/report/events"
	"volant/internal/lazyregexp"
	"volant/internal/masking"
	"volant/internal/shorten"
)

// Hidden is written in place of a secret.
const Hidden = masking.Hidden

// Secrets keeps secrets out of a record. Without a Masker, it still hides those that it recognizes by
// their name or their place in a URL.
type Secrets struct{ *masking.Masker }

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

// ofName returns the Secrets for the name of a task or handler.
func (s *Secrets) ofName(templated bool) *Secrets {
	return &Secrets{events.NameMasker(s.Masker, templated)}
}

// stats encodes the custom statistics. Short secrets of hosts do not change the host names in them.
func (s *Secrets) stats(stats *events.Stats) json.RawMessage {
	stats = stats.WithoutNoLog(Hidden)
	if s.Active() {
		stats = events.MaskedStats(s.With(Hidden), stats)
	}
	return s.body(stats.Custom())
}

// of returns the Secrets for the results of hosts.
func (s *Secrets) of(hosts ...string) *Secrets {
	if m := s.For(hosts...); m != s.Masker {
		return &Secrets{m}
	}
	return s
}

// Hide takes the secrets out of a text, and passwords out of URLs.
func (s *Secrets) Hide(text string) string {
	// Known secrets come first: the rules for URLs may remove only a part of one.
	return hideURLs(s.Masker.Hide(text))
}

// kept is a text as a record has it: without secrets, and not too long.
func (s *Secrets) kept(text string) string { return s.keptTo(text, maxText) }

func (s *Secrets) keptTo(text string, limit int) string {
	const more = 4 << 10 // a secret at the cut is found whole
	if len(text) <= limit+more {
		return clipTo(s.Hide(text), limit)
	}
	head := s.Hide(text[:limit+more])
	head = shorten.Text(head, max(0, min(limit, len(head)-more)), "")
	return fmt.Sprintf("%s... (%d bytes more)", head, len(text)-limit)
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
