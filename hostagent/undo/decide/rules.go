package decide

import (
	"maps"
	"slices"
	"strings"
)

// Rules describes the lines in which two versions of a file of sudo rules or of sshd's settings differ.
type Rules struct {
	Subjects []string // the users and groups that the sudo rules are for
	Listed   []string // those that sshd's settings allow or deny
	// Everyone says that sudo rules changed which may concern any user.
	Everyone bool
	// Listens is that of Item.
	Listens bool
}

// Options of sshd, in lower case.
var (
	listOptions   = []string{"allowusers", "allowgroups", "denyusers", "denygroups"}
	listenOptions = []string{"port", "listenaddress", "listenstream"}
)

// CompareRules compares the old and the present content of a file for which IsSudoFile or IsSSHConfig is true.
func CompareRules(old, now []byte) (r Rules) {
	before := ruleLines(old)
	after := ruleLines(now)
	all := maps.Clone(before)
	maps.Copy(all, after)

	aliases := map[string][]string{}
	for _, fields := range all {
		if fields[0] == "User_Alias" && len(fields) > 2 {
			aliases[fields[1]] = append(aliases[fields[1]], fields[2:]...)
		}
	}

	for _, line := range slices.Sorted(maps.Keys(all)) {
		if before[line] != nil && after[line] != nil {
			continue
		}

		fields := all[line]
		option := strings.ToLower(fields[0])
		if slices.Contains(listOptions, option) {
			r.Listed = append(r.Listed, Words([]byte(strings.ReplaceAll(line, "@", " ")))...)
		}
		r.Everyone = r.Everyone || concernsEveryone(option)
		r.Listens = r.Listens || slices.Contains(listenOptions, option)

		subjects, _, _ := strings.Cut(line, "=") // what follows are the target users and commands
		if fields[0] == "User_Alias" {
			subjects = line
		}
		for _, word := range Words([]byte(subjects)) {
			r.Subjects = append(append(r.Subjects, word), aliases[word]...)
		}
	}
	return r
}

// concernsEveryone reports whether a sudo rule that starts with a word is not for certain users.
func concernsEveryone(word string) bool {
	general := []string{"all", "cmd_alias", "cmnd_alias", "defaults", "host_alias", "runas_alias"}
	if end := strings.IndexAny(word, "@>!"); end > 0 { // defaults for a host, a target user or a command
		word = word[:end]
	}
	return slices.Contains(general, word) || strings.HasPrefix(word, "#include") || strings.HasPrefix(word, "@include")
}

// ruleLines returns the fields of each line that is not a comment, by the line with single spaces.
func ruleLines(content []byte) map[string][]string {
	lines := map[string][]string{}
	for line := range strings.Lines(strings.ReplaceAll(string(content), "\\\n", " ")) {
		line = strings.Join(strings.Fields(line), " ")
		fields := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" =,%", r) })
		if len(fields) > 0 && !isComment(line) {
			lines[line] = fields
		}
	}
	return lines
}
