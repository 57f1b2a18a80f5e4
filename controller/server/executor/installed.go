package executor

import (
	"context"
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/projects"
	"volant/internal/lazyregexp"
	"volant/internal/transaction"
)

// listInstalled prints installed/NAME/VERSION for each package, in every form that a
// transaction.Change may have.
const listInstalled = `(dpkg-query -W -f '${db:Status-Status}/${Package}/${Version}\n${db:Status-Status}/${Package}:${Architecture}/${Version}\n'; ` +
	`rpm -qa --qf 'installed/%{NAME}.%{ARCH}/%{VERSION}-%{RELEASE}\ninstalled/%{NAME}.%{ARCH}/%{EPOCHNUM}:%{VERSION}-%{RELEASE}\n') 2>/dev/null`

// markPresent is the format of a filter that prints a digit for each of some words: 1 if its input
// has that line, and otherwise 0. That keeps the answers of a large wave small.
const markPresent = `awk -v wanted='%s' '{ has[$0] } END { n = split(wanted, w, " "); for (i = 1; i <= n; i++) printf "%%d", (w[i] in has); print "" }'`

// listServices follows the assignment of the variables that its first comment names.
//
//go:embed services.sh
var listServices string

// ignoredServices is the template of the assignment of $ignored for listServices.
const ignoredServices = `ignored={{ patch_ignore_failed | default([]) | join(' ') | quote }}`

// plainUnitName matches the names that mean nothing to a template or a shell.
var plainUnitName = lazyregexp.New(`^[\w.@:-]+$`)

// plannedServices returns the assignment of $planned for listServices.
func plannedServices(names []string) string {
	isUnusual := func(name string) bool { return !plainUnitName.MatchString(name) }
	return "planned='" + strings.Join(slices.DeleteFunc(slices.Clone(names), isUnusual), " ") + "'"
}

func installedLine(c transaction.Change) string { return "installed/" + c.Name + "/" + c.New }

// Findings are what has happened on a host since packages were installed.
type Findings struct {
	Missing []transaction.Change // the versions that it no longer has
	Crashed []string             // the names of services; untrusted
	Stopped []string             // those that have ended without an error; untrusted
}

// Inspect asks hosts for the new versions of some changes, and for the services that have crashed
// or stopped since their wave began, except for those that it was planned to stop. A host that has
// not answered has no entry. p and secrets are as for Command.
func (e *Executor) Inspect(ctx context.Context, s model.RunSpec, p *projects.Project, secrets map[string]string,
	expected map[string][]transaction.Change, wave model.Stage, plannedStops []string,
) (map[string]Findings, error) {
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
	filter := fmt.Sprintf(markPresent, strings.Join(asked, " "))
	times := fmt.Sprintf("now=$(date +%%s); began=$((now - %.0f)); finished=$((now - %d))",
		e.Now().Sub(wave.Started).Seconds(), e.Now().Sub(wave.Finished)/time.Second)
	script := strings.Join([]string{times, listInstalled + " | " + filter, ignoredServices, plannedServices(plannedStops), listServices}, "\n")
	s.Options.Hosts = slices.Sorted(maps.Keys(expected))
	answers, err := e.runInPlays(ctx, s, p, secrets, script)

	found := map[string]Findings{}
	for _, answer := range answers {
		f := findingsOf(answer.Output, asked, expected[answer.Host])

		// Another play may run somewhere else, as with connection: local.
		if earlier, answered := found[answer.Host]; !answered || len(f.Missing) < len(earlier.Missing) {
			found[answer.Host] = f
		}
	}
	return found, err
}

// findingsOf reads the output of a host. asked are the sorted words of markPresent.
func findingsOf(output string, asked []string, expected []transaction.Change) (f Findings) {
	marks, services, _ := strings.Cut(output, "\n")
	f.Missing = slices.DeleteFunc(slices.Clone(expected), func(c transaction.Change) bool {
		i, _ := slices.BinarySearch(asked, installedLine(c))
		return i < len(marks) && marks[i] == '1'
	})
	for line := range strings.FieldsSeq(services) {
		if unit, crashed := strings.CutPrefix(line, "crashed/"); crashed {
			f.Crashed = append(f.Crashed, unit)
		}
		if unit, stopped := strings.CutPrefix(line, "stopped/"); stopped {
			f.Stopped = append(f.Stopped, unit)
		}
	}
	return f
}
