// Package dispatch runs the queue loop: it starts admitted requests on one of the servers,
// supervises their runs and closes them.
//
// Every server reads all open requests in each pass. A queued request goes through these steps:
//
//	place       check that it need not wait, and prefer the server with the least load
//	prepare     admit it again, and build its command or request its plan
//	claim       store that this server runs it, with the final spec
//	launch      start the process once the claim has succeeded
//	supervise   enforce its limits, and pass on interrupts
//	finish      close it, in one transaction with any retry or lockout hold
//
// The loop keeps these invariants:
//
//   - The claim is stored before the process starts, so a crash cannot start a request twice.
//   - The claim fails if another server has meanwhile started a run that may be in the way.
//   - Listings and preparations are background tasks, which are canceled when a pass no longer
//     wants them. Only the goroutine of the loop uses the table of tasks.
//   - Runs continue when the loop ends, and the restarted server adopts them.
//
// Package queue has the rules, requests stores each change, and executor handles the processes.
// Before a start, reconcile confirms automatic requests, and holds names the hosts to leave out. A
// pipeline has no process: after its claim, rollouts drives it. [Services] connects all of these.
package dispatch
