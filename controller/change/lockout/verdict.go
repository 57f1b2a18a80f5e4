package lockout

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"volant/controller/link/fleet"
	"volant/controller/report/record"
	"volant/internal/pathgroup"
	"volant/internal/py/shlex"
	"volant/internal/shorten"
	"volant/wire"
)

const (
	collectWithin = 45 * time.Second // the agent waits for a revert in progress
	maxVerdicts   = 16
	maxWarnings   = 8    // of one host when it is armed
	maxShown      = 500  // bytes of a text from a host
	maxList       = 2000 // bytes after which a list in a warning ends
	shownPrograms = 5
	shownFiles    = 10 // that stay for one reason, before their directories stand for them
)

// shown makes a text from a host fit for a message.
func shown(text string) string {
	return record.Cell(strings.ToValidUTF8(shorten.Text(text, maxShown, ""), ""))
}

// collect reports the verdicts that the agent of a link has announced.
func (k *Keeper) collect(ctx context.Context, name string, link fleet.Link) {
	ctx, cancel := context.WithTimeout(ctx, collectWithin)
	defer cancel()
	reply, err := fleet.AskLockout(ctx, link.Run, &wire.LockoutRequest{Op: wire.LockoutCollect, Run: k.opt.Run})
	if err == nil { // otherwise the next run asks again
		k.report(name, reply.Verdicts)
	}
}

func (k *Keeper) report(name string, verdicts []wire.LockoutVerdict) {
	for _, v := range verdicts[:min(len(verdicts), maxVerdicts)] {
		text := describe(name, &v, k.opt.Server)
		k.opt.Warn(text)
		k.opt.Record(&record.Lockout{Run: shown(v.Run), Host: name, State: stateOf(&v), Reason: text, Items: v.Items})
	}
}

// stateOf returns the state in which a verdict leaves its run.
func stateOf(v *wire.LockoutVerdict) record.LockoutState {
	if v.AccessOnly {
		return record.LockoutAccessRestored
	}
	return record.LockoutReverted
}

func timeOf(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// describe returns the warning for a verdict. server is Options.Server.
func describe(name string, v *wire.LockoutVerdict, server string) string {
	did := "reverted"
	if v.AccessOnly {
		did = "restored access after"
	}
	text := fmt.Sprintf("%s %s run %s at %s, because no new login confirmed it.", name, did, shown(v.Run), timeOf(v.Time))
	if len(v.Down) > 0 {
		text += " Services that are down: " + listOf(v.Down, len(v.Down), ", ") + "."
	}

	switch {
	case v.AccessOnly:
		text += describeAccess(v)
	case v.Remaining > 0 && v.Omitted == 0 && !slices.ContainsFunc(v.Items, record.Succeeded):
		text += " Nothing was undone: " + remaining(v) + "."
	case v.Remaining > 0:
		text += " It was only partly undone: " + remaining(v) + "."
	case len(v.Down) == 0:
		text += " All of its changes were undone."
	}

	restarted := servicesWith(v, wire.UndoRestarted, nil)
	if len(restarted) > 0 {
		text += " It restarted: " + listOf(restarted, len(restarted), ", ") + "."
	}
	reloaded, generated := splitGenerated(servicesWith(v, wire.UndoReloaded, append(restarted, "systemd")))
	if len(reloaded) > 0 {
		text += " It reloaded: " + listOf(reloaded, len(reloaded), ", ") + "."
	}
	if len(generated) > 0 {
		text += " It regenerated: " + listOf(generated, len(generated), ", ") + "."
	}
	if len(v.Removed) > 0 {
		text += " It removed: " + listOf(v.Removed, len(v.Removed)+max(v.MoreRemoved, 0), ", ") + "."
	}
	if edited := restoredFiles(v, isOverwritten); len(edited) > 0 {
		text += " It saved and replaced later edits of: " + listOf(edited, len(edited), ", ") + "."
	}
	if lost := restoredFiles(v, isUnsaved); len(lost) > 0 {
		text += " To restore access, it reverted these without saving them: " + listOf(lost, len(lost), ", ") + "."
	}

	options := " --limit " + shlex.Quote(name)
	switch v.Server {
	case "":
	case server:
		options += " --on " + shlex.Quote(server)
	default:
		options += " --on SERVER_URL" // a host must not choose where the user sends a token
	}
	switch {
	case !record.IsID(v.Run):
	case v.LeftAlone:
		text += " To undo the rest anyway: volant undo " + v.Run + options + " --override"
	case v.AccessOnly:
		text += " To undo the rest: volant undo " + v.Run + options
	case v.Saved:
		text += " To reverse the revert, except what may lock you out: volant undo " + v.Run + wire.RevertSuffix + options
	}
	return text
}

// describeAccess says why a revert ended after its first stage, and what that has restored.
func describeAccess(v *wire.LockoutVerdict) string {
	var newer, restored []string
	problems := wire.LockoutVerdict{Remaining: v.Remaining}
	for _, it := range v.Items[:min(len(v.Items), wire.MaxChanges)] {
		name := cmp.Or(it.Change.Name, "of a task with no_log")
		if it.Change.Name == "" || (it.Change.Kind != wire.ChangeFile && it.Change.Kind != wire.ChangeExternal) {
			name = string(it.Change.Kind) + " " + name
		}

		isNamedElsewhere := it.Action != "" || it.Change.Kind == wire.ChangeReload || slices.Contains(v.Removed, name)
		switch {
		case it.Action == wire.UndoKept:
			problems.Remaining--
		case v.LeftAlone && it.Cause == wire.CauseNewerData:
			problems.Remaining--
			newer = append(newer, name+" ("+it.Reason+")")
		case !record.Succeeded(it):
			problems.Items = append(problems.Items, it)
		case it.Status == wire.UndoRestored && !isNamedElsewhere && !slices.Contains(restored, name):
			restored = append(restored, name)
		}
	}

	text := " A new login succeeded after that, so the rest of the run stays."
	if v.LeftAlone {
		text = " No login arrived after that, but the rest of the run stays, because undoing it would hide newer data: " + listOf(newer, len(newer), "; ") + "."
	}
	if problems.Remaining > 0 {
		text += " It could not restore: " + remaining(&problems) + "."
	}
	if len(restored) > 0 {
		text += " It restored: " + listOf(restored, len(restored), ", ") + "."
	}
	return text
}

// remaining describes the changes that were not undone. Programs are last, since they are many and
// say the least.
func remaining(v *wire.LockoutVerdict) string {
	items := v.Items[:min(len(v.Items), v.Remaining, wire.MaxChanges)]
	if end := slices.IndexFunc(items, func(it wire.UndoItem) bool { return it.Harmless || record.Succeeded(it) }); end >= 0 {
		items = items[:end] // the host had no room for the rest
	}

	trees, others := summarizeFiles(items)
	var list, programs []string
	for _, it := range others {
		text := fmt.Sprintf("%s %s (%s)", it.Change.Kind, it.Change.Name, whyKept(it))
		if it.Change.Kind != wire.ChangeProgram {
			list = append(list, text)
		} else if len(programs) < shownPrograms {
			if it.Task != "" && !it.Private { // a name such as "raw" does not identify it
				text += " [task: " + it.Task + "]"
			}
			programs = append(programs, text)
		}
	}
	unlisted := v.Remaining - len(items)
	return listOf(slices.Concat(list, trees, programs), len(others)+len(trees)+unlisted, "; ")
}

func whyKept(it wire.UndoItem) string {
	return strings.ReplaceAll(string(it.Status), "_", " ") + ": " + it.Reason
}

// commonReason is whyKept without the entry for which a directory stays.
func commonReason(it wire.UndoItem) string {
	if it.Detail == wire.DetailHoldsKept {
		it.Reason = "an entry stays"
	}
	return whyKept(it)
}

// summarizeFiles describes many files that stay for one reason by their directories. It also
// returns the other items.
func summarizeFiles(items []wire.UndoItem) (trees []string, others []wire.UndoItem) {
	isFile := func(it wire.UndoItem) bool { return it.Change.Kind == wire.ChangeFile && it.Change.Name != "" }
	files := map[string][]string{}
	for _, it := range items {
		if isFile(it) {
			files[commonReason(it)] = append(files[commonReason(it)], it.Change.Name)
		}
	}
	maps.DeleteFunc(files, func(_ string, names []string) bool { return len(names) <= shownFiles })

	for _, why := range slices.Sorted(maps.Keys(files)) {
		for _, group := range pathgroup.Of(files[why], 0) {
			noun := "file"
			if group.Count > 1 {
				noun = fmt.Sprintf("%d files in", group.Count)
			}
			trees = append(trees, fmt.Sprintf("%s %s (%s)", noun, group.Path, why))
		}
	}
	return trees, slices.DeleteFunc(slices.Clone(items), func(it wire.UndoItem) bool { return isFile(it) && files[commonReason(it)] != nil })
}

// servicesWith names the services and interfaces on which the revert took an action, except some.
func servicesWith(v *wire.LockoutVerdict, action wire.UndoAction, except []string) (names []string) {
	for _, it := range v.Items[:min(len(v.Items), wire.MaxChanges)] {
		name := cmp.Or(strings.TrimSuffix(it.Change.Name, ".service"), "a service of a task with no_log")
		if it.Action == action && it.Status == wire.UndoRestored && !slices.Contains(names, name) && !slices.Contains(except, name) {
			names = append(names, name)
		}
	}
	return names
}

// splitGenerated separates services from sets of generated files, which a host also reports as
// reloads. The name of a set is a phrase such as "the boot menu".
func splitGenerated(names []string) (services, sets []string) {
	for _, name := range names {
		if strings.HasPrefix(name, "the ") {
			sets = append(sets, name)
		} else {
			services = append(services, name)
		}
	}
	return services, sets
}

func isUnsaved(it wire.UndoItem) bool { return it.Reason != "" }

func isOverwritten(it wire.UndoItem) bool { return it.Action == wire.UndoOverwritten && !isUnsaved(it) }

// restoredFiles names the restored files that pass a test.
func restoredFiles(v *wire.LockoutVerdict, test func(wire.UndoItem) bool) (files []string) {
	for _, it := range v.Items {
		restored := it.Change.Kind == wire.ChangeFile && it.Status == wire.UndoRestored
		if restored && test(it) && !slices.Contains(files, it.Change.Name) {
			files = append(files, cmp.Or(it.Change.Name, "a file of a task with no_log"))
		}
	}
	return files
}

// listOf joins the first texts from a host, and counts the rest of total.
func listOf(texts []string, total int, separator string) string {
	var list []string
	for size := 0; len(list) < len(texts) && size < maxList; {
		text := shown(texts[len(list)])
		list = append(list, text)
		size += len(text) + len(separator)
	}
	if more := total - len(list); more > 0 {
		list = append(list, fmt.Sprintf("%d more in the host's journal", more))
	}
	return strings.Join(list, separator)
}
