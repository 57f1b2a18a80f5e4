package ask

import (
	"fmt"
	"slices"
	"strings"
)

// patching are the questions about patching. Each is also the kind of its term.
var patching = []string{"updates", "security updates", "reboot required", "outdated services"}

// nearMisses are words that look like package names, and the questions that they probably mean.
// As packages they would be missing everywhere, which reads as "no" to that question.
var nearMisses = map[string][]string{
	"updates": {
		"update", "upgrade", "upgrades", "upgradable", "upgradeable", "updated", "uptodate", "pending", "fixes",
		"pendingupdates", "pendingupgrades", "availableupdates", "missingupdates", "updatesavailable", "outdatedpackages",
		"patches", "patched", "unpatched", "pendingpatches", "missingpatches",
	},
	"security updates":  {"security", "securityupdate", "securityupgrades", "securitypatches", "securityfixes", "vulnerable", "vulnerabilities", "cve", "cves", "advisories", "errata"},
	"reboot required":   {"reboot", "reboots", "needsreboot", "rebootneeded", "requiresreboot", "pendingreboot", "rebootpending", "restartrequired"},
	"outdated services": {"outdated", "outdatedservice", "restart", "restarts", "needsrestart"},
}

// withoutSeparators returns a phrase as one lowercase word.
func withoutSeparators(phrase string) string {
	return strings.NewReplacer(" ", "", "-", "", "_", "", ".", "").Replace(strings.ToLower(phrase))
}

// cutPhrase returns the words after a phrase, which may be joined as in reboot-required.
func cutPhrase(words []word, phrase string) (rest []word, found bool) {
	if !words[0].quoted && withoutSeparators(words[0].text) == withoutSeparators(phrase) {
		return words[1:], true
	}

	parts := strings.Fields(phrase)
	if len(words) < len(parts) || !slices.EqualFunc(words[:len(parts)], parts, word.is) {
		return nil, false
	}
	return words[len(parts):], true
}

// patchingTerm reads a question about patching, if the words start with one.
func patchingTerm(words []word) (t Term, ok bool, err error) {
	for _, kind := range patching {
		isBareName := len(words) == 1 && !words[0].quoted
		if isBareName && slices.Contains(nearMisses[kind], withoutSeparators(words[0].text)) {
			return t, true, fmt.Errorf("%s is ambiguous: expected `%s` or `package %s`", short(words[0].text), kind, words[0].text)
		}

		rest, found := cutPhrase(words, kind)
		if !found {
			continue
		}
		switch {
		case len(rest) == 0:
			return Term{Kind: kind}, true, nil
		case kind == "reboot required":
			return t, true, fmt.Errorf("unexpected %s after %s: expected `and` or the end of the question", short(rest[0].text), kind)
		case len(rest) == 2 && rest[0].is("contains") && rest[1].text != "":
			return Term{Kind: kind, Op: "contains", Value: rest[1].text}, true, nil
		}
		return t, true, fmt.Errorf("unexpected %s after %s: expected contains and a name, `and`, or the end of the question", short(rest[0].text), kind)
	}
	return t, false, nil
}
