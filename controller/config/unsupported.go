package config

// ignored are settings that we do not act on and that a user may miss: setting
// one gives a warning, which ends with the reason.
var ignored = map[string]string{
	"ANSIBLE_COW_ACCEPTLIST":                  noCows,
	"ANSIBLE_COW_PATH":                        noCows,
	"ANSIBLE_COW_SELECTION":                   noCows,
	"COLLECTIONS_ON_ANSIBLE_VERSION_MISMATCH": "collections' requires_ansible is not looked at",
	"DEFAULT_JINJA2_EXTENSIONS":               "templates have no extensions",
	"MODULE_IGNORE_EXTS":                      "the default is built in",
	"PARAMIKO_HOST_KEY_AUTO_ADD":              "SSH is Volant's own",
	"PARAMIKO_LOOK_FOR_KEYS":                  "SSH is Volant's own",
	"PLAYBOOK_VARS_ROOT":                      "group_vars and host_vars are those beside the playbook",
	"_TEMPLAR_SANDBOX_MODE":                   "templates reach no Python objects",
	"_TEMPLAR_UNKNOWN_TYPE_CONVERSION":        "templates reach no Python objects",
	"_TEMPLAR_UNKNOWN_TYPE_ENCOUNTERED":       "templates reach no Python objects",
}

// withoutEffect are settings that nothing here acts on and nobody misses: they concern
// other commands, ansible-core's own workings, or nothing any more.
var withoutEffect = map[string]string{
	"ACTION_WARNINGS":                              "the reference does not read it either",
	"COLOR_CONSOLE_PROMPT":                         "the prompt has the colour of highlights",
	"COVERAGE_REMOTE_OUTPUT":                       forTests,
	"COVERAGE_REMOTE_PATHS":                        forTests,
	"DEFAULT_ALLOW_UNSAFE_LOOKUPS":                 "the reference does not read it either",
	"DEFAULT_INTERNAL_POLL_INTERVAL":               "nothing polls",
	"DEFAULT_JINJA2_NATIVE":                        "the reference does not read it either",
	"DEFAULT_LIBVIRT_LXC_NOSECLABEL":               "there is no such connection",
	"DEFAULT_MODULE_COMPRESSION":                   "files travel by content, compressed when it pays",
	"DEFAULT_NULL_REPRESENTATION":                  "the reference does not read it either",
	"DEFAULT_SU":                                   "the reference does not read it either",
	"DEFAULT_UNDEFINED_VAR_BEHAVIOR":               "the reference does not read it either",
	"DEVEL_WARNING":                                "the reference is a release",
	"GALAXY_CACHE_DIR":                             noGalaxy,
	"GALAXY_COLLECTIONS_PATH_WARNING":              noGalaxy,
	"GALAXY_COLLECTION_IMPORT_POLL_FACTOR":         noGalaxy,
	"GALAXY_COLLECTION_IMPORT_POLL_INTERVAL":       noGalaxy,
	"GALAXY_COLLECTION_SKELETON":                   noGalaxy,
	"GALAXY_COLLECTION_SKELETON_IGNORE":            noGalaxy,
	"GALAXY_DISABLE_GPG_VERIFY":                    noGalaxy,
	"GALAXY_DISPLAY_PROGRESS":                      noGalaxy,
	"GALAXY_GPG_KEYRING":                           noGalaxy,
	"GALAXY_IGNORE_CERTS":                          noGalaxy,
	"GALAXY_IGNORE_INVALID_SIGNATURE_STATUS_CODES": noGalaxy,
	"GALAXY_REQUIRED_VALID_SIGNATURE_COUNT":        noGalaxy,
	"GALAXY_ROLE_SKELETON":                         noGalaxy,
	"GALAXY_ROLE_SKELETON_IGNORE":                  noGalaxy,
	"GALAXY_SERVER":                                noGalaxy,
	"GALAXY_TOKEN_PATH":                            noGalaxy,
	"OLD_PLUGIN_CACHE_CLEARING":                    "there is no such cache",
	"STRING_TYPE_FILTERS":                          "the reference does not read it either",
	"SYSTEM_WARNINGS":                              "there are no such warnings",
	"USE_PERSISTENT_CONNECTIONS":                   "every link is persistent",
	"WORKER_SHUTDOWN_POLL_COUNT":                   noWorkers,
	"WORKER_SHUTDOWN_POLL_DELAY":                   noWorkers,
	"_ANSIBALLZ_COVERAGE_CONFIG":                   forTests,
	"_Z_TEST_ENTRY":                                forTests,
	"_Z_TEST_ENTRY_2":                              forTests,
	"_Z_TEST_ENTRY_3":                              forTests,

	"ANSIBLE_CONNECTION_PATH":          agentless,
	"DEFAULT_CLICONF_PLUGIN_PATH":      agentless,
	"DEFAULT_HTTPAPI_PLUGIN_PATH":      agentless,
	"DEFAULT_NETCONF_PLUGIN_PATH":      agentless,
	"NETCONF_SSH_CONFIG":               agentless,
	"NETWORK_GROUP_MODULES":            agentless,
	"PERSISTENT_COMMAND_TIMEOUT":       agentless,
	"PERSISTENT_CONNECT_RETRY_TIMEOUT": agentless,
	"PERSISTENT_CONNECT_TIMEOUT":       agentless,
	"PERSISTENT_CONTROL_PATH_DIR":      agentless,
	"WIN_ASYNC_STARTUP_TIMEOUT":        agentless,
	"_ANSIBALLZ_PWSH_COMPRESSION":      agentless,
	"_ANSIBLE_CONNECTION_PATH":         agentless,
}

const (
	noGalaxy  = "read by ansible-galaxy, which is ansible-core's own"
	agentless = "read by ansible-core, for hosts without an agent"
	noCows    = "there are no cows"
	noWorkers = "there are no worker processes"
	forTests  = "for ansible-core's own tests"
)

// Standing says whether a setting is acted on, and if not, why; warned tells that
// setting it gives a warning.
func Standing(name string) (acted bool, why string, warned bool) {
	if why, ok := ignored[name]; ok {
		return false, why, true
	}
	why, ok := withoutEffect[name]
	return !ok, why, false
}
