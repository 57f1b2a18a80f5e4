// Package inputs compares what a run has read with what a run would read now. Inputs are what can
// change without a change to the project's files: secrets, groups and inventory variables. All
// functions are pure.
//
// [Encode] takes a [Snapshot] from a record. [Snapshot.Compare] finds the changes since, for each
// host only among what its tasks have read. [Outstanding] leaves out those that a later check has
// shown to make no difference.
//
// Package runindex stores the snapshots. Package reconcile gathers the present [State], and turns
// the changes into statuses, checks and convergence runs.
package inputs
