// Package reconcile requests the runs that keep hosts at their revision. It is the service beside
// the rules of packages revision, converge and remediation.
//
// [Service.Pass] does these things:
//
//   - Convergence gives the released revision to the hosts that lack it. A background survey
//     lists the hosts. Servers may see different ones, so only one decides for a project.
//   - An assessment finds what has happened to a host since its last run, in every job: changed
//     inputs, a lost agent or a return to the inventory. It stores that as typed events, and
//     decides no status. Convergence takes its doubts from them.
//   - Remediation repeats on a drifted host what was last applied there, and then checks the
//     host. Every server decides.
//   - A comparison checks the applied revision where pending changes may hide drift.
//   - status.Next selects the hosts that get a check after an event, or a missed run.
//
// Each of these parts reads hosts only after one of its inputs has changed; see reuse.go.
//
// It keeps these invariants:
//
//   - One function adds all its requests, and spends the budget for those that hosts can cause.
//   - The state of convergence and remediation is stored by compare-and-set, in the transaction
//     that adds the requests, so only one server acts on it.
//   - An earlier run is repeated only if its content and requirements can be reproduced.
//   - A request may wait in the queue, so [Service.ConfirmStart] repeats the decision before a
//     repair or a convergence run starts, and cancels one that is no longer right.
//
// Package runindex provides the findings and the revisions. The results are ordinary requests,
// which package requests admits and dispatch starts.
package reconcile
