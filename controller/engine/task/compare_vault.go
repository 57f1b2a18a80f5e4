package task

import (
	"cmp"
	"maps"
	"slices"

	"volant/controller/inspect/compare/evidence"
)

// vaultReads notes for volant compare what a task takes from vaults. It implements
// template.VaultWatcher.
type vaultReads struct {
	task *HostTask
	// forLogin says that the values only serve the connection, so that the task does not have them.
	forLogin bool
}

// Origin notes a value of an encrypted file.
func (v vaultReads) Origin(file string) {
	reads := v.task.reads
	if reads == nil || file == "" || v.forLogin {
		return
	}
	reads.mu.Lock()
	encrypted, known := reads.encrypted[file]
	if !known {
		encrypted = v.task.runner.vaulted(file)
		reads.encrypted[file] = encrypted
	}
	reads.mu.Unlock()
	if encrypted {
		reads.add("", evidence.Vaulted)
	}
}

// Decrypted notes a vault that the task has read, or could not open.
func (v vaultReads) Decrypted(file string, err error) {
	reads := v.task.reads
	switch {
	case reads == nil:
	case err != nil:
		reads.mu.Lock()
		defer reads.mu.Unlock()
		reads.unopened[cmp.Or(file, v.task.Task.Pos.File)] = true
	case !v.forLogin:
		reads.add("", evidence.Vaulted)
	}
}

// loaded notes a file that an action has loaded, which may be encrypted.
func (v vaultReads) loaded(file string) {
	if v.task.reads != nil && v.task.runner.vaulted(file) {
		_, _, err := v.task.runner.opt.Files.Read(file)
		v.Decrypted(file, err)
	}
}

// unopenedVaults returns the files with a vault that could not be decrypted.
func (r *variableReads) unopenedVaults() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.unopened))
}
