package record

// Names in a [Listing] of what hosts get from the whole project. A server compares such listings
// before a rollback.
const (
	// EffectiveVariables asks for such a listing in place of the names of variables. Its Values
	// cover all that inventory sources, group_vars and host_vars define. Its Groups include the
	// empty ones.
	EffectiveVariables = "effective variables"
	// ConnectionPrefix precedes the name of a variable or a setting that says how a host is
	// reached. Its digest is of the rendered value.
	ConnectionPrefix = "connection "
	// PlaySuffix follows such a name where a play gives the host another value.
	PlaySuffix = " in a play"
)
