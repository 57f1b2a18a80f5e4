package redact

import (
	"slices"
	"strings"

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

	nameWord = lazyregexp.New(`[A-Z]+[a-z]*|[a-z]+`)
)

func nameWords(name string) []string {
	words := nameWord.FindAllString(name, -1)
	for i, word := range words {
		words[i] = strings.ToLower(word)
	}
	return words
}

// mayNameSecret is a quick test that every text with the name of a secret passes.
func mayNameSecret(text string) bool {
	text = strings.ToLower(text)
	has := func(part string) bool { return strings.Contains(text, part) }
	return slices.ContainsFunc([]string{"pass", "pw", "psk", "secret", "token", "credential", "key", "auth", "cookie"}, has)
}

// secretName reports whether a variable, key, option or header of this name holds a secret.
func secretName(name string) bool {
	if !mayNameSecret(name) {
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

// secretKey reports whether the value under a key is a secret. inherited says that its mapping is one.
func secretKey(key string, inherited bool) bool {
	if !inherited {
		return secretName(key)
	}
	words := nameWords(key)
	return len(words) == 0 || !attributes[words[len(words)-1]]
}

const programs = `(?:/\w+/\S+|(?:ba|da|z)?sh|curl|wget|nc|rm|dd|id|cat|cp|mv|tee|echo|touch|chmod|chown|sudo|reboot|shutdown|poweroff|halt|kill|whoami|eval|perl|python3?)`

var (
	// code matches a substitution, an operator with a command, a command with an option or a path, and an option.
	code = lazyregexp.New("(?:\\$\\(|`) *[a-z/.][\\w/.-]*(?:[ $][^)`]*)?[)`]" +
		`|(?:[;|]|&&) *[a-z/.][a-z\d_/.-]+ +\S|[;|&] *` + programs + `(?:$|[\s;|&'"$<>])|^` + programs + ` \S` +
		`|\s(?:--?[a-zA-Z]|[<>]* ?/[a-z]|https?://)|^--[a-z][a-z-]+(?:=|$)`)
	// path matches a path. Base64 may begin with a slash too, but has capitals.
	path = lazyregexp.New(`^(?:~|\.\.?)?/(?:[a-z\d_.-]*|[a-z_.][a-z\d_.-]+/\S*)$`)
	url  = lazyregexp.New(`^[a-z][a-z\d+]*://\S+$`)
	// reference matches a value that only says where the secret is, begins a structure, or is a regular expression.
	reference = lazyregexp.New(`^(?:\$[A-Z_]+$|\$[a-z]+_[a-z_]+$|\$\d$|\$\{\w|\$\(|\{\{|%[({]|[\[{](?:$|[\s"'\]}])|[|>][+-]?$|!vault|(?:files|compat)(?: |$)` +
		`|\(?\.[*+]|\(?\[\^|\\(?:[sS\d]|$))`)
	publicKey = lazyregexp.New(`(?:ssh-|ecdsa-|sk-)[\w@.-]+ AAAA[\w+/=]+(?: [\w@.-]+)?`)
	publicPEM = lazyregexp.New(`-----BEGIN [A-Z ]*(?:PUBLIC KEY|CERTIFICATE)`)
	// ordinary matches what could be the name of a user, package, host or file.
	ordinary = lazyregexp.New(`^(?:[A-Za-z]+|[a-z_./-]+)$`)
	longWord = lazyregexp.New(`[\w+=-]{12,}`)
	digits   = lazyregexp.New(`\d+`)
)

// isPublic reports whether a value is one that an approver must see under any name.
func isPublic(text string) bool {
	return switches[strings.ToLower(text)] || path.MatchString(text) || url.MatchString(text) || publicKey.MatchString(text) ||
		publicPEM.MatchString(text) && !strings.Contains(text, "PRIVATE KEY")
}

// isWeak reports whether a secret could occur in unrelated text by chance.
func isWeak(secret string) bool {
	return len(secret) < 8 || len(secret) < 20 && ordinary.MatchString(secret) && !mayNameSecret(secret)
}

// isGenerated reports whether a word looks like a random token.
func isGenerated(word string) bool {
	numbers := len(digits.FindAllString(word, 3))
	mixedCase := word != strings.ToLower(word) && word != strings.ToUpper(word)
	return len(word) >= 12 && (numbers == 3 || numbers > 0 && mixedCase) && !strings.ContainsAny(word, "./ ")
}

func isAlphanumeric(c byte) bool { return c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' }
