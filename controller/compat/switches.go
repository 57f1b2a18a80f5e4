package compat

// Switch is one difference between ansible-core versions. Its value is the minor version that
// introduced it, so switches of one version are equal: pass them to [Behavior.Has] and nothing else.
type Switch int

// Tasks: results, conditionals, loops and retries.
const ()

// Plays, roles, includes, variables and inventories.
const ()

// Filters, tests and lookups.
const ()

// Output, settings and command lines.
const (
	// NoParamikoSettings: the settings PARAMIKO_HOST_KEY_AUTO_ADD and PARAMIKO_LOOK_FOR_KEYS do not exist.
	NoParamikoSettings Switch = 20
	// DiscoversPython314: the default of INTERPRETER_PYTHON_FALLBACK starts with python3.14 and has no python3.8.
	DiscoversPython314 Switch = 20
	// ListsInvocationSettings: `volant config dump` lists INJECT_INVOCATION and WORKER_SESSION_ISOLATION even if they are not set.
	ListsInvocationSettings Switch = 21
	// ListsSecretsInputFiles: `volant config dump` lists _SECRETS_INPUT_FILES and _ANSIBALLZ_PWSH_COMPRESSION even if they are not set.
	ListsSecretsInputFiles Switch = 22
	// NoConnectionPathSetting: the settings ANSIBLE_CONNECTION_PATH and DEFAULT_LIBVIRT_LXC_NOSECLABEL do not exist.
	NoConnectionPathSetting Switch = 22
	// DiscoversPython315: the default of INTERPRETER_PYTHON_FALLBACK starts with python3.15.
	DiscoversPython315 Switch = 22
	// AgnosticPromptDeprecated: setting AGNOSTIC_BECOME_PROMPT gives a deprecation warning.
	AgnosticPromptDeprecated Switch = 22
)

// Secrets.
const ()

// Actions.
const ()

// Python plugins and the way Python modules are started. These follow the installed ansible-core.
const ()

// Native modules and facts. These follow the installed ansible-core, as its Python modules do.
const ()
