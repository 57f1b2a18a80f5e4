// Package recordsync stores the records of runs in the database, so that every server can show
// every run.
//
// A run writes its record to its own server's directory, as with a single server. That server
// uploads the record while it grows, and renews a lease on it. Other servers download it into
// a cache. They lock their copy while the run goes on, so package record reads it like any
// other file. When the lease ends, the copies are unlocked and the run shows as interrupted.
//
//	Locate   finds the directory that has a record, and brings it up to date
//	Track    has the record of a running process uploaded
//	Receive  stores what `volant playbook --report` sends
//	Run      uploads, renews leases and follows the runs of other servers
//	Clean    applies the retention settings
//	Pack     and Unpack move all records between a directory and an export
//
// Package runindex uses it when servers share a database, and backup uses it for exports.
package recordsync
