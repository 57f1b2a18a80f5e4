// Package model defines the types that the packages of the server share, and their states.
// It does no I/O.
//
// A [RunSpec] says what runs, and a [Request] is a spec with its progress. A [Pipeline] carries out
// a request through other requests. Packages queue and pipeline have their state machines, and
// store persists them. This package imports no other package of the server.
//
// An approval is bound to the digest of a spec. A new field of a spec must therefore be omitted
// from its JSON when it is empty, or stored approvals would become invalid.
package model
