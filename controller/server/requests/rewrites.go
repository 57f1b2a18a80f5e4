package requests

import (
	"context"
	"errors"
	"strings"

	"volant/controller/events"
	"volant/controller/server/runindex"
	"volant/controller/server/store"
	"volant/wire"
)

// Rewrites is what a run means for the leftovers of earlier rollbacks.
type Rewrites struct {
	// Files has, by host, the files whose whole content it has written, named as in Unrestored.
	Files map[string][]string
	// Reversed has, by run, the hosts on which it has undone that run.
	Reversed map[string][]string
}

// ReadRewrites reads the record of a run. One that is gone has no rewrites.
func ReadRewrites(ctx context.Context, h *runindex.History, run string) (Rewrites, error) {
	changes, err := h.ChangesOf(ctx, run)
	if errors.Is(err, store.ErrUnavailable) {
		return Rewrites{}, err
	}
	if err != nil {
		return Rewrites{}, ctx.Err()
	}

	r := Rewrites{Files: map[string][]string{}, Reversed: changes.Reversed}
	managed, err := ReadManagedFiles(ctx, h, []string{run}, nil)
	for _, host := range changes.Hosts {
		for _, step := range host.Steps {
			if !writeWholeFiles(managed.written[taskOnHost{run, host.Name, step.Path}]) {
				continue
			}
			for _, c := range step.Changes {
				if c.Kind == wire.ChangeFile {
					r.Files[host.Name] = append(r.Files[host.Name], effectName(c))
				}
			}
		}
	}
	return r, err
}

func writeWholeFiles(inputs []fileInput) bool {
	for _, in := range inputs {
		if !strings.HasPrefix(in.digest, events.TargetPrefix) {
			return false
		}
	}
	return len(inputs) > 0
}
