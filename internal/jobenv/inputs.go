package jobenv

const (
	// SecretDigests is the environment variable with a JSON object of digests of the job's secrets.
	// A run copies it to its record.
	SecretDigests = "VOLANT_SECRET_DIGESTS"
	// SecretInVariable starts the key of a secret that is an extra variable. The names of the
	// variable and the secret follow, each after a space.
	SecretInVariable = "variable"

	// ListVariables is the environment variable with the path of a file of variable names, one per
	// line. --list-hosts then prints one more line: ListingMark and a record.Listing as JSON, with
	// the values of these variables. The name record.EffectiveVariables asks for all.
	ListVariables = "VOLANT_LIST_VARIABLES"
	// ListingMark starts that line.
	ListingMark = "inventory: "

	// RequiredGroups is the environment variable that names groups, one per line. The run fails
	// before its first task if one of them has no visible host.
	RequiredGroups = "VOLANT_REQUIRED_GROUPS"

	// AutomaticLimit is the environment variable that is set if the server has chosen the hosts
	// of a run, as for convergence, a repair or their checks.
	AutomaticLimit = "VOLANT_AUTOMATIC_LIMIT"

	// SkippableTags is the environment variable with the tags, one per line, that the job's
	// convergence runs or repairs skip, but this run does not. Its record says what the tasks with
	// them have read.
	SkippableTags = "VOLANT_SKIPPABLE_TAGS"

	// ConfirmedVariables is the environment variable with names of variables, one per line, whose
	// digests a run records even if no task reads them. A user has applied their values by hand.
	ConfirmedVariables = "VOLANT_CONFIRMED_VARIABLES"

	// VisibleHosts is the environment variable with the path of a file that says which hosts the
	// tasks see in groups and hostvars. Its first line is OnlyHosts or ExceptHosts, and each other
	// line is a name. The hosts that the run itself selects are always visible.
	VisibleHosts = "VOLANT_VISIBLE_HOSTS"
	// OnlyHosts starts a list of the visible hosts.
	OnlyHosts = "only"
	// ExceptHosts starts a list of the hidden hosts.
	ExceptHosts = "except"
)
