package executor

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/projects"
	"volant/internal/capped"
	"volant/internal/jobenv"
	"volant/internal/transaction"
)

// listInstalled prints installed/NAME/VERSION for each package, in every form that a
// transaction.Change may have.
const listInstalled = `(dpkg-query -W -f '${db:Status-Status}/${Package}/${Version}\n${db:Status-Status}/${Package}:${Architecture}/${Version}\n'; ` +
	`rpm -qa --qf 'installed/%{NAME}.%{ARCH}/%{VERSION}-%{RELEASE}\ninstalled/%{NAME}.%{ARCH}/%{EPOCHNUM}:%{VERSION}-%{RELEASE}\n') 2>/dev/null`

// markPresent is the format of a filter that prints a digit for each of some words: 1 if its input
// has that line, and otherwise 0. That keeps the answers of a large wave small.
const markPresent = `awk -v wanted='%s' '{ has[$0] } END { n = split(wanted, w, " "); for (i = 1; i <= n; i++) printf "%%d", (w[i] in has); print "" }'`

// listCrashed prints crashed/UNIT for each service that has failed, or that systemd has restarted,
// within the last $seconds. It leaves out jobs and logins.
const listCrashed = `
[ -d /run/systemd/system ] || exit 0
export LC_ALL=C TZ=UTC
since=$(($(date +%s) - seconds))
units=$(systemctl show -p Id,Type,Transient,SubState,NRestarts,InactiveExitTimestamp,StateChangeTimestamp '*.service') || exit
printf '%s\n' "$units" | awk -v RS= -F '\n' '{
	split("", unit)
	for (i = 1; i <= NF; i++) { split($i, pair, "="); unit[pair[1]] = pair[2] }
	if (unit["Type"] == "oneshot" || unit["Transient"] == "yes" || unit["Id"] ~ /^user@|getty[@.]|^volant-agent/) next
	if (unit["SubState"] ~ /failed|auto-restart/) print unit["Id"], unit["StateChangeTimestamp"]
	else if (unit["NRestarts"] > 0) print unit["Id"], unit["InactiveExitTimestamp"]
}' | while read -r unit time; do
	case ' '{{ patch_ignore_failed | default([]) | join(' ') | quote }}' ' in *" $unit "*) continue ;; esac
	if [ "$(date -d "$time" +%s)" -ge "$since" ]; then printf 'crashed/%s\n' "$unit"; fi
done`

func installedLine(c transaction.Change) string { return "installed/" + c.Name + "/" + c.New }

// Findings are what has happened on a host since packages were installed.
type Findings struct {
	Missing []transaction.Change // the versions that it no longer has
	Crashed []string             // the names of services; untrusted
}

// Inspect asks hosts for the new versions of some changes, and for the services that have crashed
// since a time. A host that has not answered has no entry. p and secrets are as for Command.
func (e *Executor) Inspect(ctx context.Context, s model.RunSpec, p *projects.Project, secrets map[string]string,
	expected map[string][]transaction.Change, since time.Time,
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
	script := fmt.Sprintf("%s | %s\nseconds=%.0f%s", listInstalled, filter, e.Now().Sub(since).Seconds(), listCrashed)
	s.Options.Hosts = slices.Sorted(maps.Keys(expected))
	text, err := e.runInPlays(ctx, s, p, secrets, script)

	found := map[string]Findings{}
	for line := range strings.Lines(text) {
		var answer jobenv.Inspection
		encoded, isAnswer := strings.CutPrefix(line, jobenv.InspectionMark)
		if !isAnswer || json.Unmarshal([]byte(encoded), &answer) != nil {
			continue
		}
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
	}
	return f
}

// runInPlays runs a script that only reads, as jobenv.Inspect describes, and returns the output.
func (e *Executor) runInPlays(ctx context.Context, s model.RunSpec, p *projects.Project, secrets map[string]string, script string) (string, error) {
	s.Options.Plan, s.Options.Verbosity, s.Definition.RevertOnLockout = nil, 0, 0
	cmd, files, err := e.Command(ctx, s, p, secrets)
	if err != nil {
		return "", err
	}
	cmd.Args = slices.Insert(cmd.Args, 2, "--list-hosts")
	cmd.Env = append(cmd.Env, jobenv.Inspect+"="+files.Add(script), "VOLANT_KEEP_JOURNALS=0")
	out := &capped.Head{Max: MaxListingSize}
	cmd.Stdout, cmd.WaitDelay, cmd.SysProcAttr = out, time.Second, &syscall.SysProcAttr{Setsid: true}
	files.User.Prepare(cmd)
	wait, err := e.Start(cmd, files)
	if err != nil {
		return "", err
	}

	ctx, cancel := context.WithTimeout(ctx, 5*ListingTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = files.User.Signal(-cmd.Process.Pid, syscall.SIGKILL) }) // it may just have ended
	defer stop()
	_ = wait() // the output shows which hosts have answered
	if out.Buf.Len() == MaxListingSize {
		return "", model.Errorf("The answers of the hosts are too large.")
	}
	return out.Buf.String(), nil
}
