package redact

import (
	"strings"

	"volant/controller/project/secrecy"
	"volant/internal/lazyregexp"
)

var (
	// secretFile matches the names of files in which any word may be a secret.
	secretFile = lazyregexp.New(`(?i)pass(wd|word|phrase|$)|secret|token|credential|netrc|shadow|keytab|keyfile|sasl|licen[cs]e|` +
		`(^|[._-])(keys?|pem|psk|pw|auth|cookie)$|^id_`)
	// structure matches a word that is a setting, a section or punctuation, rather than a value.
	structure = lazyregexp.New(`^([A-Za-z][\w.-]*=([^=].*)?|\[[\w.@ -]+\]|</?[\w-]+>|[\w.-]+[:{]|#.*|\W+|fi|done|else|esac)$`)
	// settingLine matches a line of several words that cannot be a passphrase.
	settingLine = lazyregexp.New(`=|: | /|^\S+ +(?i:yes|no|on|off|true|false|\d[\w.]*);?$`)
)

// HoldsOnlySecrets reports whether the name of a file says that it is made of secrets.
func HoldsOnlySecrets(name string) bool { return secretFile.MatchString(name) }

// PrivateContent masks the text that an option writes to a file that few may read. Besides the
// secrets of any file, it hides random tokens and what could be a password without a name.
func (t *Task) PrivateContent(content, option string) string {
	trimmed := strings.TrimSpace(content)
	isOnlyLine := option == "content" && !strings.Contains(trimmed, "\n")
	if isOnlyLine && !settingLine.MatchString(trimmed) && !secrecy.IsPublic(trimmed) {
		return Hidden
	}
	var out strings.Builder
	for line := range strings.Lines(t.Content(content)) {
		word := strings.TrimSpace(line)
		isBareValue := len(strings.Fields(word)) == 1 && !structure.MatchString(word) && !secrecy.IsPublic(word)
		isNumber := option == "value" && quantity.MatchString(word)
		switch {
		case isBareValue && !isNumber:
			out.WriteString(strings.Replace(line, word, Hidden, 1))
		case secrecy.PublicKey.MatchString(line):
			out.WriteString(line)
		default:
			x := &text{s: line}
			x.hideGenerated()
			out.WriteString(x.String())
		}
	}
	return out.String()
}

// quantity matches a short number with an optional unit, and an IPv4 address.
var quantity = lazyregexp.New(`^(\d{1,5}[A-Za-z]{0,3}|\d+\.\d+\.\d+\.\d+)$`)
