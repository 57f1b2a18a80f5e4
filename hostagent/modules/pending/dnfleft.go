package pending

import (
	"context"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

// failedScript matches rpm's message about a script of a package, and captures the package's name.
var failedScript = lazyregexp.New(`%post(?:trans)?\((.+)-[^-]+-[^-]+\) scriptlet failed`)

// dnfUnfinished returns the packages that dnf has left partly installed: those that are installed
// twice, and those whose script failed in the last transaction, after which dnf still succeeds.
// Unlike the other questions, it writes to dnf's log.
func (h *Host) dnfUnfinished(ctx context.Context) ([]string, error) {
	ran, err := h.run(ctx, []string{h.manager, "--quiet", "--disablerepo=*", "repoquery", "--duplicates", `--qf=%{name}\n`})
	if err != nil {
		return nil, err
	}
	names := strings.Fields(string(ran.Stdout))

	var transaction string
	log := dnfDialects[h.manager].log
	if h.manager == "dnf5" { // its history lacks the output of scripts
		earlier, _ := readHead(log + ".1") // it may not have been rotated yet
		latest, _ := readHead(log)
		_, transaction, _ = cutLast(earlier+latest, "RPM callback transaction start")
	} else {
		const noHistory = 1
		if ran, err = h.run(ctx, []string{h.manager, "--quiet", "history", "info", "last"}, noHistory); err != nil {
			return nil, err
		}
		transaction = string(ran.Stdout)
	}
	for _, match := range failedScript.Regexp().FindAllStringSubmatch(transaction, -1) {
		names = append(names, match[1])
	}
	return names, nil
}

// dnfKeptBack returns the packages whose updates dnf skips because it cannot install their
// dependencies. With best=False it succeeds all the same.
func (h *Host) dnfKeptBack(ctx context.Context) ([]string, error) {
	const declined = 1
	ran, err := h.run(ctx, []string{h.manager, "--cacheonly", "--assumeno", "--setopt=best=False", "upgrade"}, declined)
	if err != nil {
		return nil, err
	}
	return parseSkipped(string(ran.Stdout)), nil
}

// parseSkipped returns the names below the headings "Skipping packages ..." of a transaction.
func parseSkipped(output string) (names []string) {
	skipping := false
	for line := range strings.Lines(output) {
		words := strings.Fields(line)
		switch {
		case len(words) == 0, line[0] == '(': // a hint follows the heading
		case line[0] != ' ':
			skipping = strings.HasPrefix(line, "Skipping packages")
		case skipping && line[1] != ' ' && !slices.Contains(names, words[0]):
			names = append(names, words[0])
		}
	}
	return names
}
