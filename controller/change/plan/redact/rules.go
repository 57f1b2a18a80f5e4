package redact

import (
	"strings"

	"volant/controller/project/secrecy"
	"volant/internal/lazyregexp"
)

func setOf(words string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}

var (
	// reference matches a value that only says where the secret is, begins a structure, or is a regular expression.
	reference = lazyregexp.New(`^(?:\$[A-Z_]+$|\$[a-z]+_[a-z_]+$|\$\d$|\$\{\w|\$\(|\{\{|%[({]|[\[{](?:$|[\s"'\]}])|[|>][+-]?$|!vault|(?:files|compat)(?: |$)` +
		`|\(?\.[*+]|\(?\[\^|\\(?:[sS\d]|$))`)
	// ordinary matches what could be the name of a user, package, host or file.
	ordinary = lazyregexp.New(`^(?:[A-Za-z]+|[a-z_./-]+)$`)
	longWord = lazyregexp.New(`[\w+=-]{12,}`)
	digits   = lazyregexp.New(`\d+`)
)

// isWeak reports whether a secret could occur in unrelated text by chance.
func isWeak(secret string) bool {
	return len(secret) < 8 || (len(secret) < 20 && ordinary.MatchString(secret) && !secrecy.MayNameSecret(secret))
}

// isGenerated reports whether a word looks like a random token.
func isGenerated(word string) bool {
	numbers := len(digits.FindAllString(word, 3))
	mixedCase := word != strings.ToLower(word) && word != strings.ToUpper(word)
	return len(word) >= 12 && (numbers == 3 || numbers > 0 && mixedCase) && !strings.ContainsAny(word, "./ ")
}

func isAlphanumeric(c byte) bool { return c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' }
