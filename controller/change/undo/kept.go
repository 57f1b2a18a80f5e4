package undo

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"volant/controller/change"
	"volant/wire"
)

// maxKeptName is the longest path on Linux.
const maxKeptName = 4096

// CleanKept validates the values of --keep, and returns them normalized and without duplicates.
func CleanKept(names []string) (kept []string, _ error) {
	if len(names) > wire.MaxKept {
		return nil, fmt.Errorf("at most %d items can be kept; name their directory instead", wire.MaxKept)
	}

	for _, name := range names {
		switch {
		case name == "":
			return nil, errors.New("the name of an item to keep is empty")
		case len(name) > maxKeptName || strings.ContainsRune(name, 0):
			return nil, fmt.Errorf("%.80q is not the name of an item to keep", name)
		case path.IsAbs(name):
			name = path.Clean(name)
		case strings.HasPrefix(name, ".") || strings.HasPrefix(name, "~"):
			return nil, fmt.Errorf("the path to keep must be absolute: %.80q", name)
		}
		if !slices.Contains(kept, name) {
			kept = append(kept, name)
		}
	}
	return kept, nil
}

// checkKept fails if a name in Options.Keep matches nothing on the selected hosts. After a typing
// error, an override would otherwise overwrite the item that the user meant to keep.
func (u *undoing) checkKept(ctx context.Context, present []string) error {
	unmatched := filter(u.opt.Keep, func(name string) bool {
		return !slices.ContainsFunc(u.names, func(host string) bool { return u.plan.hosts[host].hasItem(name) })
	})
	if len(unmatched) == 0 || u.opt.SharesKeep {
		return nil
	}

	// Records lack the names of private changes, and those of a large tree.
	results, _, err := u.preview(ctx, present)
	if err != nil {
		return fmt.Errorf("looking for the items of --keep: %w", err)
	}
	for _, done := range results {
		unmatched = filter(unmatched, func(name string) bool {
			return !slices.ContainsFunc(done.Items, func(it wire.UndoItem) bool { return wire.Keeps([]string{name}, it.Change) })
		})
	}
	if len(unmatched) == 0 {
		return nil
	}

	const format = "--keep %q names nothing that run %s changed on the selected hosts, so nothing was undone; `volant runs changes %[2]s` lists the items"
	return fmt.Errorf(format, unmatched[0], u.plan.ID)
}

// hasItem reports whether the record has a change that --keep with this name would keep.
func (h *hostPlan) hasItem(name string) bool {
	kept := []string{name}
	return slices.ContainsFunc(h.steps, func(s change.Step) bool {
		return slices.ContainsFunc(s.Changes, func(c wire.Change) bool { return wire.Keeps(kept, c) })
	})
}
