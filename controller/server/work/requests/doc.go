// Package requests accepts requests for runs, admits them, and stores their approvals and other
// changes. It gathers the facts and stores the results; package queue makes the decisions.
//
// It keeps these invariants:
//
//   - The spec of a job is built from its project when a run is requested and again before it
//     starts, so the database alone cannot choose the code that runs.
//   - An approval is bound to the digest of the spec.
//   - A request changes only through [Transition], which returns store.ErrRequestChanged if
//     the event no longer applies.
//   - Secret prompt values are stored encrypted, and only while the request is open.
//
// Package runspec derives the parts of a spec. Users and triggers make their requests with
// [Service.NewRequest], and package dispatch starts them.
package requests
