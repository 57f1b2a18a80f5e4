package task

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"volant/actions"
	"volant/controller/report/events"
	"volant/internal/py/value"
)

// changedByTimeout is how long a host may take to find the author of a change.
const changedByTimeout = 4 * time.Second

// changedBy asks the host who made the change that check mode would change back. It is nil
// where there is nothing to ask for.
func (it *item) changedBy(ctx context.Context, res *value.Dict) *events.Cause {
	if it.keywords == nil || !it.keywords.check || it.keywords.noLog || it.out.Mark != nil || it.host == nil || !value.Truth(res.Lookup("changed")) {
		return nil
	}
	kind, name := it.changedThing(res)
	if name == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, changedByTimeout)
	defer cancel()
	got, err := it.host.Module(ctx, "volant.fleet.who", value.DictOf("kind", kind, "name", name))
	if err != nil || value.Truth(got.Lookup("failed")) { // the host may be busy, and the run goes on
		return nil
	}
	return causeOf(got)
}

// causeOf reads a host's answer.
func causeOf(got *value.Dict) *events.Cause {
	out := &events.Cause{Guess: got.Lookup("guess") == true}
	out.Who, _ = got.Str("who")
	out.Command, _ = got.Str("command")
	if at, ok := got.Lookup("at").(int64); ok && at > 0 {
		out.At = time.Unix(at, 0).UTC()
	}
	if out.Who == "" && out.At.IsZero() {
		return nil
	}
	return out
}

// changedThing is what the task would change: a file, a unit, a package, or something else
// with a name.
func (it *item) changedThing(res *value.Dict) (kind, name string) {
	for _, key := range []string{"dest", "path"} {
		if path, _ := res.Str(key); strings.HasPrefix(path, "/") {
			return "file", path
		}
		if path, _ := it.args.Dict.Str(key); strings.HasPrefix(path, "/") {
			return "file", path
		}
	}
	var names []string
	for _, key := range []string{"name", "pkg", "package", "service", "unit"} {
		given := []any{it.args.Dict.Lookup(key)}
		if list, ok := given[0].(*value.List); ok {
			given = list.Items
		}
		for _, v := range given {
			if text, _ := value.Text(v); text != "" {
				names = append(names, text)
			}
		}
	}
	if len(names) == 0 {
		return "", ""
	}
	switch actions.Short(it.resolved) {
	case "service", "systemd", "systemd_service", "sysvinit":
		if state, enabled := events.UnitDiff(res); state == "" && enabled != "" { // the time of its last start or stop says nothing
			return "name", names[0]
		}
		return "unit", names[0]
	case "apt", "dnf", "dnf5", "package", "yum":
		return "package", changedPackage(names, res)
	}
	return "name", names[0]
}

// changedPackage returns the first of a task's packages that its result mentions, or else the first.
func changedPackage(names []string, res *value.Dict) string {
	stdout, _ := res.Str("stdout")
	_, stdout, _ = strings.Cut(stdout, " not upgraded.") // apt's actions follow its summary
	words := strings.Fields(stdout + " " + events.PackageDiff(res))
	first := ""
	for name := range strings.SplitSeq(strings.Join(names, ","), ",") {
		name, _, _ = strings.Cut(strings.TrimSpace(name), "=")
		if slices.ContainsFunc(words, func(word string) bool {
			version, ok := strings.CutPrefix(word, name+"-") // as dnf lists it
			return word == name || ok && version != "" && '0' <= version[0] && version[0] <= '9'
		}) {
			return name
		}
		first = cmp.Or(first, name)
	}
	return first
}
