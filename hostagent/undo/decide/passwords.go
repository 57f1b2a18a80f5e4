package decide

import (
	"bytes"
	"path"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

var (
	// serverSetting matches a line with the passwords that Redis asks of its clients.
	serverSetting = lazyregexp.New(`(?m)^[ \t]*(?:requirepass[ \t]|user[ \t].*>|ExecStart=.*--requirepass).*`)

	passwordHash = lazyregexp.New(`\$(?:\d\w?|y|apr1|argon2\w+)\$\S{16,}|SCRAM-SHA-256\$\S+|\{S?SHA\d*\}\S+|md5[\da-f]{32}|#[\da-f]{64}`)

	// reference matches a variable or a file in the place of a password.
	reference = lazyregexp.New(`^(?:\$\{|\$[A-Z_]+$|\{\{|%\(|/(?:etc|home|opt|run|srv|usr|var)/)`)

	// In these, a password is a quoted string.
	sourceSuffixes = []string{".htm", ".html", ".js", ".md", ".php", ".pl", ".py", ".rb", ".ts"}
)

// ReplacedPasswords returns the old passwords of a file whose place others have taken.
func ReplacedPasswords(file string, old, now []byte) []string {
	lost, replaced := NewPasswords(now, old)
	if !replaced {
		return nil
	}
	return literals(file, old, lost)
}

// ReplacedDatabases returns the databases that a file selected before it selected others.
func ReplacedDatabases(file string, old, now []byte) []string {
	isSwitch := func(name string) bool { return slices.Contains(switches, strings.ToLower(name)) }
	named := literals(file, old, slices.DeleteFunc(SwitchedDatabases(now, old), isSwitch))
	return append(named, switched(now, old, findRedisDatabases)...)
}

// literals removes the values that are references, code or prose.
func literals(file string, content []byte, values []string) []string {
	isSource := slices.Contains(sourceSuffixes, path.Ext(file))
	return slices.DeleteFunc(values, func(value string) bool {
		follows := func(mark string) bool { return bytes.Contains(content, []byte(mark+value)) }
		isLiteral := follows(`"`) || follows(`'`) || follows(":")
		return reference.MatchString(value) || (isSource && !isLiteral)
	})
}

// ServerPasswords returns the passwords that a file makes a server accept.
func ServerPasswords(content []byte) (values []string) {
	for _, match := range serverSetting.FindAllStringSubmatch(string(content), -1) {
		values = append(values, passwords([]byte(match[0]))...)
	}
	return values
}

// ReplacesHash reports whether a file has lost the hash of a password.
func ReplacesHash(old, now []byte) bool {
	const limit = 1000
	present := string(now)
	isLost := func(match []string) bool { return !strings.Contains(present, match[0]) }
	return slices.ContainsFunc(passwordHash.FindAllStringSubmatch(string(old), limit), isLost)
}
