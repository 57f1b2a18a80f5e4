package agenthome

import (
	"fmt"
	"strings"

	"volant/internal/plural"
)

// LoginSuffix follows a UID in the name of an empty file in a become user's undo store. The file
// says that the agent of that login has data there. An uninstall removes its own file, and removes
// the store only if no other is left.
const LoginSuffix = ".login"

// UndoStore is what `volant-agent drop-undo --json` prints, in a list, for each undo store.
type UndoStore struct {
	Dir        string `json:"dir,omitempty"`
	Dropped    int    `json:"dropped_runs"`
	FreedBytes int64  `json:"freed_bytes"`
	// These count the runs that stay.
	Armed      int    `json:"kept_armed_runs"`
	Rollouts   int    `json:"kept_rollout_runs"`
	InProgress int    `json:"kept_running_runs"`
	KeptBytes  int64  `json:"kept_bytes"`
	Error      string `json:"error,omitempty"`
}

// SumUndoStores adds up the stores of a host.
func SumUndoStores(stores []UndoStore) (sum UndoStore) {
	var errs []string
	for _, s := range stores {
		sum.Dropped += s.Dropped
		sum.FreedBytes += s.FreedBytes
		sum.Armed += s.Armed
		sum.Rollouts += s.Rollouts
		sum.InProgress += s.InProgress
		sum.KeptBytes += s.KeptBytes
		if s.Error != "" {
			errs = append(errs, strings.TrimPrefix(s.Dir+": "+s.Error, ": "))
		}
	}
	sum.Error = strings.Join(errs, "; ")
	return sum
}

// Summary says what was dropped and what was kept. It leaves out Error.
func (s UndoStore) Summary() string {
	var kept []string
	if s.Armed > 0 {
		kept = append(kept, plural.Count(s.Armed, "run")+" armed for lockout revert")
	}
	if s.Rollouts > 0 {
		kept = append(kept, plural.Count(s.Rollouts, "run")+" of an open rollout")
	}
	if s.InProgress > 0 {
		kept = append(kept, plural.Count(s.InProgress, "run")+" in progress")
	}
	text := fmt.Sprintf("dropped %s, freed %d bytes", plural.Count(s.Dropped, "run"), s.FreedBytes)
	if len(kept) > 0 {
		text += fmt.Sprintf("; kept %s (%d bytes)", strings.Join(kept, ", "), s.KeptBytes)
	}
	return text
}
