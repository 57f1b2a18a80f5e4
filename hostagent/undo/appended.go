package undo

import (
	"context"
	"slices"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// acceptGroupWrites lets a data file get its owner back although it was written since. That holds
// if the run only gave it to root and let a group write it, so that its writer is still the same.
// The entry's states get the present content, which the undo therefore leaves alone.
func (p dataSurvey) acceptGroupWrites(ctx context.Context) {
	for key, chain := range p.sim.chains {
		e := chain[0]
		onlyAttributes := key.kind == wire.ChangeFile && len(chain) == 1 && e.Metadata && e.settled
		if !onlyAttributes || !isRegular(e.Before) || !isRegular(e.After) || decide.IsConfig(e.Name) || files.ListsKeys(e.After) {
			continue
		}
		givenToRoot := files.Owner(e.Before) != 0 && files.Owner(e.After) == 0
		if !givenToRoot || files.Mode(e.After)&unix.S_IWGRP == 0 {
			continue
		}

		now, err := p.sim.kinds.of(e).Read(ctx, e.Name, nil)
		if err != nil || !isRegular(now) || !files.SameInode(now, e.After) {
			continue
		}
		// The file could change again between its examination and its restoration.
		if !slices.ContainsFunc(p.processes(), func(process usage.Process) bool { return slices.Contains(process.Writes, e.Name) }) {
			e.Before = files.WithContentOf(e.Before, now)
			e.After = files.WithContentOf(e.After, now)
		}
	}
}
