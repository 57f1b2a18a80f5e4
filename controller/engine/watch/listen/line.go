// Package listen keeps connections to the agents of an inventory and reports their hints. A server
// runs it as
//
//	volant agent listen --scope=SCOPE [-i INVENTORY] [--limit PATTERN] [--playbook-dir DIR] [-e VARS] [vault and connection options]
//
// SCOPE is the value of jobenv.Watch in the job's runs. The command writes one Line of JSON per change to
// standard output, reads one Request of JSON per line from standard input, and exits with 0 when that ends.
package listen

import "volant/wire"

// MaxLine bounds the bytes of a Line or a Request.
const MaxLine = 1 << 20

// Line is the status of an inventory host: a hint or a problem. It replaces the host's earlier Line, and
// never repeats it. Every host gets one after its first attempt to connect.
type Line struct {
	Host string `json:"host"`
	// Hint has the key wire.WatchKey(SCOPE, Host). Its texts are short and printable, but come from the host.
	Hint *wire.Hint `json:"hint,omitempty"`
	// Problem is a sentence that says why no hints arrive.
	Problem string `json:"problem,omitempty"`
	// Unreachable and NoAgent are the problems that a server acts on.
	Unreachable bool `json:"unreachable,omitempty"`
	NoAgent     bool `json:"no_agent,omitempty"`
}

// Request is an instruction to the listener.
type Request struct {
	// Retry names hosts that a run has just reached. Those without a link are tried again at once.
	Retry []string `json:"retry"`
}
