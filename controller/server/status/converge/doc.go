// Package converge decides which hosts of a job get its released revision next. All functions are
// pure.
//
// [Decide] takes the stored [State] of a job and the [Facts], and returns the next state with the
// batches of hosts to request. [Confirm] repeats the decision when a request is about to start.
// They keep these invariants:
//
//   - A host whose convergence request is open joins no other batch.
//   - A held host waits, and so does an enrolled host that is offline or not admitted.
//   - A host that has the release gets changed inputs only if the job and the release follow them.
//   - A host gets the jobs that after names first, and then those that precede in its link.
//   - A release that was made without hosts goes to one host until it has succeeded there.
//   - While a host that has served is still drained, only drained and new hosts converge.
//   - Only new hosts converge outside the job's maintenance windows.
//   - A host is not retried after [MaxAttempts] failures of one release.
//   - The job stops when a release has failed on more than max_failures hosts with no successful
//     convergence in between. Another release ends the stop.
//
// Package revision says which revision is released and what each host has. Package reconcile
// gathers the facts, stores the state, adds the requests, and lets users resume a stopped job.
package converge
