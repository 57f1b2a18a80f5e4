package secrecy

import (
	"slices"
	"strings"

	"volant/internal/py/value"
)

func setOf(words string) map[string]bool {
	set := map[string]bool{}
	for word := range strings.FieldsSeq(words) {
		set[word] = true
	}
	return set
}

var (
	secretEndings = []string{
		"password", "passwd", "passphrase", "secret", "token", "credential", "apikey", "privatekey", "secretkey", "accesskey", "authkey",
		"presharedkey", "encryptionkey", "masterkey", "licensekey",
	}
	secretWords = setOf("pass pw pwd psk sshpass requirepass masterauth rootpw bindpw storepass keypass")
	// attributes end the names of settings that are about a secret, such as token_path.
	attributes = setOf(`file files filename path dir directory url uri endpoint host server port name names user username owner group mode id type
		authentication auth enabled disabled required length len size age days ttl lifetime timeout expiry expire expires expiration max min count
		policy method algorithm scheme encryption format lock command cmd script stdin prompt header env version state src dest template
		options opts args flags packages permissions regex regexp location service provider backend class
		option query pattern message namespace crt cert algo rounds seconds ms characters attrs`)
	// negations begin the names of switches, such as --no-password and update_password.
	negations = setOf("no ask update use enable disable allow permit require max min")

	// switches are never secrets.
	switches = setOf("yes no true false on off none null all any always never auto default required optional enabled disabled bearer basic token digest * ! !! x")
	// commonWords are secrets only in the position of one.
	commonWords = setOf("root admin user test password secret localhost present absent")
)

// nameWords returns the words of a name in lower case, such as db and password for dbPassword.
func nameWords(name string) []string {
	words := make([]string, 0, 4)
	for i := 0; i < len(name); {
		start := i
		for i < len(name) && name[i] >= 'A' && name[i] <= 'Z' {
			i++
		}
		for i < len(name) && name[i] >= 'a' && name[i] <= 'z' {
			i++
		}
		if i == start {
			i++
			continue
		}
		words = append(words, strings.ToLower(name[start:i]))
	}
	return words
}

// nameParts has, by their first letter, the texts of which every name of a secret contains one.
var nameParts = [256][]string{
	'a': {"auth"}, 'c': {"credential", "cookie"}, 'k': {"key"}, 'p': {"pass", "pw", "psk"}, 's': {"secret"}, 't': {"token"},
}

// MayNameSecret is a quick test that every text with the name of a secret passes.
func MayNameSecret(text string) bool {
	const lowerCase = 0x20
	for i := range len(text) - 1 {
		for _, part := range nameParts[text[i]|lowerCase] {
			if text[i+1]|lowerCase == part[1] && len(text)-i >= len(part) && strings.EqualFold(text[i:i+len(part)], part) {
				return true
			}
		}
	}
	return false
}

// IsCommonWord reports whether a text is a word such as root, which is a secret only in the
// position of one.
func IsCommonWord(text string) bool { return commonWords[strings.ToLower(text)] }

// SecretName reports whether a variable, key, option or header of this name holds a secret.
func SecretName(name string) bool {
	if !MayNameSecret(name) {
		return false
	}
	words := nameWords(name)
	last := words[len(words)-1]
	switch {
	case attributes[last], negations[words[0]], last == "nopasswd", name == "PWD", strings.HasSuffix(name, "cgi_pass"), name == "getent_passwd":
		return false
	case last == "tokens" && (slices.Contains(words, "server") || slices.Contains(words, "max")):
		return false
	case last == "authorization", last == "cookie":
		return true
	}
	for i, word := range words {
		if word == "key" && i > 0 {
			word = words[i-1] + word
		}
		ends := func(ending string) bool { return strings.HasSuffix(strings.TrimSuffix(word, "s"), ending) }
		if secretWords[word] || slices.ContainsFunc(secretEndings, ends) {
			return true
		}
	}
	return false
}

// secretKey reports whether the value under a key is a secret. inherited says that its mapping
// is one.
func secretKey(key string, inherited bool) bool {
	if !inherited {
		return SecretName(key)
	}
	words := nameWords(key)
	return len(words) == 0 || !attributes[words[len(words)-1]]
}

// SecretEntry reports whether the value under a key of d is a secret. inherited says that d is one.
// It also knows pairs such as {name: DB_PASSWORD, value: x}.
func SecretEntry(d *value.Dict, key string, inherited bool) bool {
	names := func(option string) bool {
		name, _ := d.Str(option)
		return SecretName(name)
	}
	if inherited && d.Has("changed") { // the result of a task also has its arguments and times
		inherited = slices.Contains([]string{"stdout", "stdout_lines", "content", "json", "value", "results"}, key)
	}
	return secretKey(key, inherited) || (key == "value" && slices.ContainsFunc([]string{"name", "key", "option", "question", "vtype"}, names))
}
