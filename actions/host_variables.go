package actions

// HostVariables is the key under which an action's result sets variables for the host, as
// register_host_variables does in a Python action. Its value maps the name of a layer to a
// mapping of variables. A managed host cannot set the key, and playbooks do not see it.
const HostVariables = "_ansible_host_variables"

// The layers of [HostVariables], in the order in which they are applied.
const (
	CacheableFactLayer = "CACHEABLE_FACT" // facts; if present, ansible_facts of the result is not stored
	IncludeVarsLayer   = "INCLUDE_VARS"   // as include_vars sets them
	EphemeralFactLayer = "EPHEMERAL_FACT" // as set_fact sets them
	RegisterVarsLayer  = "REGISTER_VARS"  // as register sets them: delegate_facts does not apply
)
