package files

import (
	"path/filepath"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/internal/lazyregexp"
)

// maxKeyFile bounds the files that are parsed as authorized keys.
const maxKeyFile = 1 << 20

var keyType = lazyregexp.New(`^(ssh|ecdsa|rsa|sk|webauthn)-[a-z0-9@.-]+$`)

// keyOf returns the public key of a line of an authorized_keys file, or "".
func keyOf(line string) string {
	if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
		return ""
	}
	quoted, typed := false, false
	for word := range strings.FieldsSeq(line) {
		if typed {
			return word
		}
		typed = !quoted && keyType.MatchString(word)
		quoted = quoted != (strings.Count(strings.ReplaceAll(word, `\"`, ""), `"`)%2 == 1)
	}
	return ""
}

// NamedForKeys reports whether a name is that of authorized keys, such as
// ~/.ssh/authorized_keys2 or /etc/ssh/authorized_keys/alice.
func NamedForKeys(name string) bool {
	return strings.HasPrefix(filepath.Base(name), "authorized_keys") || strings.HasPrefix(filepath.Base(filepath.Dir(name)), "authorized_keys")
}

// ListsKeys reports whether a state is that of a list of authorized SSH keys.
func ListsKeys(s resource.State) bool {
	f, _ := decode(s)
	return f.Keys
}

// CompareKeys counts the SSH keys of an old list that the present one lacks or restricts anew, and those of the present one.
func CompareKeys(old, now []byte) (revoked, present int) {
	options := func(line, key string) string {
		words := strings.Fields(line[:strings.LastIndex(line, key)])
		return strings.Join(words[:max(len(words)-1, 0)], " ") // without the type
	}
	keys := map[string]string{}
	for line := range strings.Lines(string(now)) {
		if key := keyOf(line); key != "" {
			keys[key] = options(line, key)
		}
	}
	for line := range strings.Lines(string(old)) {
		key := keyOf(line)
		if limits, ok := keys[key]; key != "" && (!ok || limits != "" && limits != options(line, key)) {
			revoked++
		}
	}
	return revoked, len(keys)
}
