// Package record writes and reads the records of runs.
//
// A record is one file: lines of JSON, compressed by zstd, only ever appended to.
// It can be read while the run goes on and after a crash, and with
// `zstdcat FILE | jq`. docs/develop/record-format.md describes the lines.
//
//	Recorder   listens to a run's events and writes its record
//	Reader     gives the lines of a record, also of one that still grows
//	Replay     makes events of the lines again, for the callbacks that there are
//	Secrets    takes passwords and the like out of whatever is written
//	Entry      what searches of the history need of a record, from an index
//	Dir        the records of a state directory: finding, listing, cleaning up
//
// Most tasks of most runs find nothing to do. Such a result is one character of an
// Outcomes line, which holds those of all hosts. Only where something happened is
// there a Result line of its own.
package record
