package record

// Everything stands for all variables, groups, hosts or environment variables in [Reads].
const Everything = "*"

// AddressVariable is in Reads.Values and Listing.Values even if no task has read it.
const AddressVariable = "ansible_host"

// Reads says what the tasks of a run have read that can change without a change to the project's
// files. Only runs that a server starts have this line, once, before their end.
//
// Each set of hosts is written as Ranges of Hosts.Hosts. In check mode, a host is not a reader of
// anything that one of its tasks has read without being evaluated, such as a skipped command.
type Reads struct {
	// Variables has the hosts whose tasks have looked up each name, whether or not it is defined,
	// and whether as their own variable or through hostvars.
	Variables map[string]string `json:"variables,omitempty"`
	// Groups has the hosts whose tasks have read the members of each group. Testing whether the
	// host itself is a member does not count.
	Groups map[string]string `json:"groups,omitempty"`
	// Peers has, for each host, the other hosts whose tasks have read its variables.
	Peers map[string]string `json:"peers,omitempty"`
	// Environment has the hosts whose tasks have read each environment variable of the controller.
	Environment map[string]string `json:"environment,omitempty"`
	// Stores has the hosts whose tasks have used each lookup that reads a secret from a store.
	Stores map[string]string `json:"stores,omitempty"`

	// Skippable is nil unless the run had jobenv.SkippableTags.
	Skippable *Skippable `json:"skippable,omitempty"`
	// Handlers is nil unless a handler, or a task with a condition on a change, has read something.
	Handlers *Skippable `json:"handlers,omitempty"`
	// ByHandlers has the hosts for the names in Handlers. If it is nil, they count for all hosts.
	ByHandlers *Readers `json:"by_handlers,omitempty"`
	// EachHandler splits ByHandlers by a digest of the handler's text. It has nil for the handlers
	// of the run that have read nothing, and is empty if that holds for all.
	EachHandler map[string]*Readers `json:"each_handler,omitempty"`
	// OnlyFailed has the hosts on which only failed tasks have read each name.
	OnlyFailed *Readers `json:"only_failed,omitempty"`

	// Values has what the inventory sources define for the names in Variables. It covers at least
	// the hosts of the run and those in Peers.
	Values Values `json:"values,omitempty"`
	// Secrets repeats jobenv.SecretDigests.
	Secrets map[string]string `json:"secrets,omitempty"`
	// Hidden are the hosts that jobenv.VisibleHosts has left out of groups and hostvars.
	Hidden string `json:"hidden,omitempty"`
	// Machines has a digest of the machine ID of each host of the run that has reported one.
	Machines map[string]string `json:"machines,omitempty"`
}

// Skippable has the sorted names of what some tasks have read on any host: those with
// jobenv.SkippableTags, or handlers.
type Skippable struct {
	Variables   []string `json:"variables,omitempty"`
	Groups      []string `json:"groups,omitempty"`
	Environment []string `json:"environment,omitempty"`
}

// Readers is like the same fields of Reads, but covers only some tasks.
type Readers struct {
	Variables   map[string]string `json:"variables,omitempty"`
	Groups      map[string]string `json:"groups,omitempty"`
	Environment map[string]string `json:"environment,omitempty"`
}

// Values has digests of the variables that inventory sources define: by name and then by digest,
// the hosts that have this value, as Ranges. Under [Everything], a digest covers all variables of a
// host. The digests are made with a key of the controller, and do not depend on the project's
// directory.
type Values map[string]map[string]string

// Listing is the inventory as --list-hosts prints it under jobenv.ListVariables.
type Listing struct {
	Hosts []string `json:"hosts"`
	// Groups is as in Hosts. Its ranges and those of Values refer to Listing.Hosts.
	Groups map[string]string `json:"groups,omitempty"`
	Values Values            `json:"values,omitempty"`
}

const typeReads = "reads"

func (*Reads) kind() string { return typeReads }
