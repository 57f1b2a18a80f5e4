package config

// ignored are unsupported settings that users may rely on. Setting one gives a warning, which ends
// with the reason. Refusals has the values with which a playbook does not run.
var ignored = map[string]string{
	"ANSIBLE_COW_ACCEPTLIST":                  noCows,
	"ANSIBLE_COW_PATH":                        noCows,
	"ANSIBLE_COW_SELECTION":                   noCows,
	"COLLECTIONS_ON_ANSIBLE_VERSION_MISMATCH": "the requires_ansible key of collections is not checked",
	"DEFAULT_JINJA2_EXTENSIONS":               "Jinja2 extensions are not supported",
	"OLD_PLUGIN_CACHE_CLEARING":               "Volant has no such plugin cache",
	"PARAMIKO_HOST_KEY_AUTO_ADD":              "Volant does not use paramiko",
	"PARAMIKO_LOOK_FOR_KEYS":                  "Volant does not use paramiko",
	"_TEMPLAR_SANDBOX_MODE":                   "templates cannot access Python objects",
	"_TEMPLAR_UNKNOWN_TYPE_CONVERSION":        "templates cannot access Python objects",
	"_TEMPLAR_UNKNOWN_TYPE_ENCOUNTERED":       "templates cannot access Python objects",
}

// withoutEffect are unsupported settings that need no warning: they concern other commands or
// ansible-core's internals, or are obsolete.
var withoutEffect = map[string]string{
	"ACTION_WARNINGS":                              "ansible-core also ignores it",
	"COLOR_CONSOLE_PROMPT":                         "the prompt uses the highlight color",
	"COVERAGE_REMOTE_OUTPUT":                       forTests,
	"COVERAGE_REMOTE_PATHS":                        forTests,
	"DEFAULT_ALLOW_UNSAFE_LOOKUPS":                 "ansible-core also ignores it",
	"DEFAULT_INTERNAL_POLL_INTERVAL":               "Volant does not poll for results",
	"DEFAULT_LIBVIRT_LXC_NOSECLABEL":               "the libvirt_lxc connection is not built in",
	"DEFAULT_MODULE_COMPRESSION":                   "files are compressed automatically",
	"DEFAULT_SU":                                   "ansible-core also ignores it",
	"DEFAULT_UNDEFINED_VAR_BEHAVIOR":               "ansible-core also ignores it",
	"DEVEL_WARNING":                                "applies only to development versions of ansible-core",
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
	"SYSTEM_WARNINGS":                              "Volant has no system warnings",
	"USE_PERSISTENT_CONNECTIONS":                   "every connection is persistent",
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
	noGalaxy  = "used only by ansible-galaxy"
	agentless = "used only by ansible-core, for hosts without an agent"
	noCows    = "cowsay is not supported"
	noWorkers = "the controller has no worker processes"
	forTests  = "for ansible-core's own tests"
)

// Standing returns whether a setting is supported, and if not, why. warned reports that setting it
// gives a warning.
func Standing(name string) (acted bool, why string, warned bool) {
	if why, ok := ignored[name]; ok {
		return false, why, true
	}
	why, ok := withoutEffect[name]
	return !ok, why, false
}
