package decide

import (
	"bytes"
	"path"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

var (
	// passwordSetting matches an option that has a password, a key or a token, or a URL that has a
	// password.
	passwordSetting = lazyregexp.New(`(?:(?i:password|passwd|requirepass|secret|(?:api|app|encryption|master|secret|signing)[_-]?key(?:_base)?)|_PASS|_TOKEN)` +
		`["']?[ \t]*[ \t=:,][ \t>]*(\S+)|://[^/:@\s]*:([^@\s]+)@`)

	// passwordHints are in lower case. Each line with a password has one.
	passwordHints = []string{"pass", "secret", "key", "_token", "://", "user "}

	// switches are the values of options that only allow or require a password.
	switches = []string{"false", "no", "off", "on", "true", "yes"}

	// reference matches a variable or a file in the place of a password.
	reference = lazyregexp.New(`^(?:\$\{|\$[A-Z_]+$|\{\{|%\(|/(?:etc|home|opt|run|srv|usr|var)/)`)

	// In these, a password is a quoted string.
	sourceSuffixes = []string{".htm", ".html", ".js", ".md", ".php", ".pl", ".py", ".rb", ".ts"}
)

// ReplacesPassword reports whether another password has taken the place of one in a file.
func ReplacesPassword(file string, old, now []byte) bool {
	// Matching takes far longer than comparing, and most lines of a file stay.
	lost := passwords(LinesOnlyIn(old, now, hintsAtPassword))
	if len(lost) == 0 {
		return false
	}
	gained := passwords(LinesOnlyIn(now, old, hintsAtPassword))
	if len(gained) == 0 {
		return false
	}

	before, after := passwords(old), passwords(now)
	isNew := func(value string) bool { return !slices.Contains(before, value) }
	isRevoked := func(value string) bool { return !slices.Contains(after, value) && isLiteral(file, old, value) }
	return slices.ContainsFunc(gained, isNew) && slices.ContainsFunc(lost, isRevoked)
}

// LinesOnlyIn returns the wanted lines of content that other lacks.
func LinesOnlyIn(content, other []byte, wanted func(line string) bool) (only []byte) {
	var lines []string
	lacks := map[string]bool{}
	for line := range strings.Lines(string(content)) {
		if wanted(line) {
			lines, lacks[line] = append(lines, line), true
		}
	}
	if len(lines) == 0 {
		return nil
	}

	for line := range strings.Lines(string(other)) {
		delete(lacks, line)
	}
	for _, line := range lines {
		if lacks[line] {
			only = append(only, line...)
		}
	}
	return only
}

// hintsAtPassword is a quick test that every line with a password passes.
func hintsAtPassword(line string) bool {
	lower := strings.ToLower(line)
	return slices.ContainsFunc(passwordHints, func(hint string) bool { return strings.Contains(lower, hint) })
}

// isLiteral reports whether a value is neither a reference, code nor prose.
func isLiteral(file string, content []byte, value string) bool {
	follows := func(mark string) bool { return bytes.Contains(content, []byte(mark+value)) }
	isSource := slices.Contains(sourceSuffixes, path.Ext(file))
	return !reference.MatchString(value) && (!isSource || follows(`"`) || follows(`'`) || follows(":"))
}

func passwords(content []byte) (values []string) {
	const limit = 1000
	for line := range strings.Lines(string(content)) {
		if !hintsAtPassword(line) || isComment(strings.TrimSpace(line)) || len(values) >= limit {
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
