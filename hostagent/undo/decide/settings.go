package decide

import (
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

// ChangedOptions returns the first words of the lines that only the present content has.
func ChangedOptions(old, now []byte) (options []string) {
	before := ruleLines(old)
	for line, fields := range ruleLines(now) {
		if before[line] == nil {
			options = append(options, fields[0])
		}
	}
	return options
}

// IsEncryptionOption reports whether the name of an option says that it encrypts stored data.
func IsEncryptionOption(name string) bool {
	name = strings.ToLower(name)
	contains := func(part string) bool { return strings.Contains(name, part) }
	ofOtherThings := slices.ContainsFunc([]string{"letsencrypt", "password", "ssl", "tls"}, contains)
	return !ofOtherThings && (contains("encrypt") || contains("key_management"))
}

// IsPluginOption reports whether the name of an option says that it loads code into a database.
func IsPluginOption(name string) bool {
	name = strings.ToLower(name)
	contains := func(part string) bool { return strings.Contains(name, part) }
	return contains("load") && slices.ContainsFunc([]string{"plugin", "librar", "loadmodule"}, contains)
}

// RemovesLine reports whether the old content of a file has a line that the present one lacks.
func RemovesLine(old, now []byte) bool { return len(ChangedOptions(now, old)) > 0 }

// keyOption matches the name of an option that has the key of an application, or a token.
const keyOption = `(?i:(?:api|app|encryption|master|secret|signing)[_-]?key(?:_base)?)|_TOKEN`

// passwordSetting matches an option that has a password or key, or a URL that has a password.
var passwordSetting = lazyregexp.New(`(?:(?i:password|passwd|requirepass|secret)|_PASS|` + keyOption + `)["']?[ \t]*[ \t=:,][ \t>]*(\S+)|://[^/:@\s]*:([^@\s]+)@`)

var keySetting = lazyregexp.New(keyOption)

// HasKey reports whether a text has an option for a key or token. Newer data may be encrypted with
// it, or another program may have revoked the old one.
func HasKey(text string) bool { return keySetting.MatchString(text) }

// switches are the values of options that only allow or require a password.
var switches = []string{"false", "no", "off", "on", "true", "yes"}

// NewPasswords returns the passwords of a file that its old content lacks. replaced says that they
// have taken the place of another.
func NewPasswords(old, now []byte) (gained []string, replaced bool) {
	before := passwords(old)
	after := passwords(now)
	lost := slices.ContainsFunc(before, func(password string) bool { return !slices.Contains(after, password) })
	gained = slices.DeleteFunc(after, func(password string) bool { return slices.Contains(before, password) })
	return gained, lost && len(gained) > 0
}

// HasPassword reports whether configuration has a password. An ordinary word counts only in an
// option for passwords, and a reference to a variable or a file is not a password.
func HasPassword(content []byte, password string) bool {
	if strings.IndexAny(password, "$%{/") == 0 || CountName(content, password) == 0 {
		return false
	}
	return IsDistinctive(password) || slices.Contains(passwords(content), password)
}

func passwords(content []byte) (values []string) {
	const limit = 1000
	for line := range strings.Lines(string(content)) {
		if isComment(strings.TrimSpace(line)) || len(values) >= limit {
			continue
		}
		values = append(values, aclPasswords(line)...)
		for _, match := range passwordSetting.FindAllStringSubmatch(line, limit) {
			value := strings.Trim(match[1]+match[2], `"',;)`)
			if len(value) > 1 && !slices.Contains(switches, strings.ToLower(value)) {
				values = append(values, value)
			}
		}
	}
	return values
}

// aclPasswords returns the passwords in a rule of Redis, such as "user shop on >secret".
func aclPasswords(line string) (values []string) {
	rules, isUser := strings.CutPrefix(strings.TrimSpace(line), "user ")
	if !isUser {
		return nil
	}
	for rule := range strings.FieldsSeq(rules) {
		if value, ok := strings.CutPrefix(strings.Trim(rule, `"'`), ">"); ok && len(value) > 1 {
			values = append(values, value)
		}
	}
	return values
}

// includeOption matches the start of a statement that loads other configuration.
var includeOption = lazyregexp.New(`(?i)^[!@$.]?include\w*[ \t=:]`)

// Includes returns the arguments of the statements that load other configuration.
func Includes(content []byte) (words []string) {
	for statement := range statements(content) {
		if includeOption.MatchString(statement) {
			words = append(words, Words([]byte(statement[strings.IndexAny(statement, " \t=:"):]))...)
		}
	}
	return words
}
