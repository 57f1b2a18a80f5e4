// Package server implements `volant serve`: it connects the packages below it, and runs their loops
// and the HTTP server.
//
// # Rules beside a service
//
// What happens to hosts is decided by pure functions, which take the stored state and the facts,
// including the time, and return a decision. Beside them is a service, which gathers the facts,
// calls the rules and stores the result:
//
//	subject                   rules                             service
//	a request for a run       queue                             requests, dispatch
//	rollouts, steps, slices   pipeline, pipeline/waves          rollouts
//	what a host should have   revision, converge, remediation   reconcile
//
// The rules need no database, process or clock, so a table can test them. The services store a
// decision by compare-and-set, in one transaction with the requests that it adds. If two servers
// act on the same state, one succeeds, and the other decides again from the new state. To change
// what the server decides, start with the rules.
//
// # The path of a run
//
// Every run that the server starts is a model.Request. Users make requests through ui and api.
// Pushes make them too, as do scheduler, alerts, reconcile and rollouts. Package requests
// builds the spec and admits it, dispatch admits it again and claims it, and executor starts the
// process. The run writes a record, which live follows and runindex turns into the status of hosts.
// That status is an input of reconcile.
//
// # Shared packages
//
// Package model has the shared types, store has all SQL, projects provides the playbooks and jobs,
// and auth identifies the caller. The services get their dependencies from core.Env, and
// dispatch.NewServices connects them. docs/develop/server.md lists the other packages.
package server
