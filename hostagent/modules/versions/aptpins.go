package versions

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strings"

	"volant/hostagent/modules/native"
	"volant/hostagent/modules/pending"
	"volant/internal/transaction"
)

// downgradePriority is the priority from which apt prefers a version to a newer, installed one.
const downgradePriority = 1000

// pinnedError lists planned packages that the host's preferences do not allow.
type pinnedError struct{ changes []transaction.Change }

func (e *pinnedError) Error() string {
	return "a pin in apt's preferences blocks " + transaction.List(e.changes)
}

// checkPins returns a *pinnedError if the host's preferences block a change. The restricted task
// cannot apply them itself, since downloads have no release or origin. onlyDownloads are the
// settings that replace the sources with the downloads.
func (a *apt) checkPins(ctx context.Context, changes []transaction.Change, onlyDownloads string) error {
	parts, _ := os.ReadDir("/etc/apt/preferences.d") // it may not exist
	if len(parts) == 0 && !native.Exists("/etc/apt/preferences") {
		return nil
	}

	release := ""
	for _, key := range []string{"default_release", "default-release"} {
		text, _ := a.args.Str(key)
		release = cmp.Or(release, text)
	}
	changes = slices.DeleteFunc(slices.Clone(changes), a.overridesPins)
	blocked, unlisted, _ := a.findPinned(ctx, "", release, changes) // other lists follow
	if len(blocked)+len(unlisted) == 0 {
		return nil
	}

	// The host's lists may be older than the plan. The mirror may be down, or lack a version.
	if fresh, err := a.freshLists(ctx); err == nil {
		confirmed, dropped, _ := a.findPinned(ctx, fresh, release, blocked)
		blocked, unlisted, _ = a.findPinned(ctx, fresh, release, unlisted)
		blocked = slices.Concat(confirmed, dropped, blocked)
	}
	withdrawn, _, err := a.findPinned(ctx, onlyDownloads, "", unlisted)
	if blocked = append(blocked, withdrawn...); len(blocked) > 0 {
		return &pinnedError{blocked}
	}
	return err
}

// overridesPins reports whether the task asks for a package as NAME=VERSION.
func (a *apt) overridesPins(c transaction.Change) bool {
	return slices.ContainsFunc(a.args.Names(), func(spec string) bool {
		pattern, _, hasVersion := strings.Cut(spec, "=")
		return hasVersion && matchesAny([]string{strings.TrimSuffix(pattern, ":"+a.architecture)}, c.Name)
	})
}

// findPinned returns the changes that are blocked according to some lists, and those that the lists
// do not have. After an error, all are unlisted.
func (a *apt) findPinned(ctx context.Context, settings, release string, changes []transaction.Change) (blocked, unlisted []transaction.Change, _ error) {
	if len(changes) == 0 {
		return nil, nil, nil
	}
	path, err := a.configure(settings + setting("APT::Get::Always-Include-Phased-Updates", "true"))
	if err != nil {
		return nil, changes, err
	}
	argv := []string{"apt-cache", "policy"}
	if release != "" {
		argv = append(argv, "-o", "APT::Default-Release="+release)
	}
	for _, c := range changes {
		argv = append(argv, c.Name)
	}
	out, err := a.read(ctx, &native.Command{Argv: argv, Env: []string{"APT_CONFIG=" + path}})
	if err != nil {
		return nil, changes, err
	}

	// The dependencies of a named version need not be the versions that apt prefers.
	namesVersions := slices.ContainsFunc(a.Changes, a.overridesPins)
	priorities := pending.AptPriorities(out)
	for _, c := range changes {
		switch priority, listed := priorities[c.Name][c.New]; {
		case !listed:
			unlisted = append(unlisted, c)
		case priority < 0, !namesVersions && a.prefersOlder(c, priorities[c.Name]):
			blocked = append(blocked, c)
		}
	}
	return blocked, unlisted, nil
}

// prefersOlder reports whether apt would choose an older version than that of a change.
func (a *apt) prefersOlder(c transaction.Change, priorities map[string]int) bool {
	for version, priority := range priorities {
		isEligible := c.Old == "" || a.compare(version, c.Old) >= 0 || priority >= downgradePriority
		if isEligible && priority > priorities[c.New] && a.compare(version, c.New) < 0 {
			return true
		}
	}
	return false
}
