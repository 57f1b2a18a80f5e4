package executor

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/setup/projects"
	"volant/internal/transaction"
)

// listInstalled prints installed/NAME/VERSION for each package, in every form that a
// transaction.Change may have.
const listInstalled = `(dpkg-query -W -f '${db:Status-Status}/${Package}/${Version}\n${db:Status-Status}/${Package}:${Architecture}/${Version}\n'; ` +
	`rpm -qa --qf 'installed/%{NAME}.%{ARCH}/%{VERSION}-%{RELEASE}\ninstalled/%{NAME}.%{ARCH}/%{EPOCHNUM}:%{VERSION}-%{RELEASE}\n') 2>/dev/null`

// markPresent is the format of a filter that prints a digit for each of some words: 1 if its input
// has that line, and otherwise 0. That keeps the answers of a large wave small.
const markPresent = `awk -v wanted='%s' '{ has[$0] } END { n = split(wanted, w, " "); for (i = 1; i <= n; i++) printf "%%d", (w[i] in has); print "" }'`

func installedLine(c transaction.Change) string { return "installed/" + c.Name + "/" + c.New }

// MissingVersions asks hosts for the new versions of some changes, and returns those that each host
// lacks. A host that has not answered has no entry. p and secrets are as for Command.
func (e *Executor) MissingVersions(ctx context.Context, s model.RunSpec, p *projects.Project, secrets map[string]string,
	expected map[string][]transaction.Change,
) (map[string][]transaction.Change, error) {
	wanted := map[string]bool{}
	for _, changes := range expected {
		if err := transaction.Validate(changes); err != nil { // they go into a command line
			return nil, err
		}
		for _, c := range changes {
			wanted[installedLine(c)] = true
		}
	}
	asked := slices.Sorted(maps.Keys(wanted))
	script := listInstalled + " | " + fmt.Sprintf(markPresent, strings.Join(asked, " "))
	s.Options.Hosts = slices.Sorted(maps.Keys(expected))
	answers, err := e.runInPlays(ctx, s, p, secrets, shellTask(script))

	found := map[string][]transaction.Change{}
	for _, answer := range answers {
		missing := slices.DeleteFunc(slices.Clone(expected[answer.Host]), func(c transaction.Change) bool {
			i, _ := slices.BinarySearch(asked, installedLine(c))
			return i < len(answer.Output) && answer.Output[i] == '1'
		})

		// Another play may run somewhere else, as with connection: local.
		if earlier, answered := found[answer.Host]; !answered || len(missing) < len(earlier) {
			found[answer.Host] = missing
		}
	}
	return found, err
}
