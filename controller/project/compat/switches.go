package compat

// Switch is one difference between ansible-core versions. Its value is the minor version that
// introduced it, so switches of one version are equal: pass them to [Behavior.Has] and nothing else.
type Switch int

// Values of templates, variables and conditionals.
const (
	// NoneSurvivesFilters: `bool` and `from_yaml_all` return None for None.
	NoneSurvivesFilters Switch = 17
	// SequenceIsDecimal: the `sequence` lookup rejects numbers with a prefix such as `0x`.
	SequenceIsDecimal Switch = 17
	// FirstFoundCleansPath: the `first_found` lookup removes `.` and `..` from the path that it
	// returns.
	FirstFoundCleansPath Switch = 17
	// ManagedVariableWins: in a template file, a variable named `ansible_managed` takes precedence over the setting.
	ManagedVariableWins Switch = 19
	// HeaderIsChecked: a `#jinja2:` header rejects unknown keys, and values such as "true" where a boolean is expected.
	HeaderIsChecked Switch = 19
	// JSONNeedsUTF8: a variable file in JSON must be UTF-8.
	JSONNeedsUTF8 Switch = 19
	// ResultsKeepTypes: the result of a template keeps its type, as does a variable that is a tuple, and text is never parsed. `jinja2_native`, `dont_type_filters`, `null_representation` and the `convert_data` option of the `template` lookup have no effect.
	ResultsKeepTypes Switch = 19
	// ConditionsNeedBoolean: a conditional must give a boolean, and braces around a part of it are not rendered first.
	ConditionsNeedBoolean Switch = 19
	// OmitIsNotText: `omit` is removed from every list, mapping and text; before, it is a placeholder text that only task arguments and keywords drop.
	OmitIsNotText Switch = 19
	// ContainersAreLazy: only the entries of a variable that are read are rendered; before, one undefined entry makes the whole variable undefined.
	ContainersAreLazy Switch = 19
	// HostvarsCanBeUndefined: a template in `hostvars` that needs an undefined variable is undefined; before, it is its own text.
	HostvarsCanBeUndefined Switch = 19
	// HostvarsLacksLocalhost: `hostvars` lists `localhost` only if the inventory does.
	HostvarsLacksLocalhost Switch = 19
	// DelegateMustBeDefined: an undefined variable in `delegate_to` also fails a task that `when` would skip.
	DelegateMustBeDefined Switch = 19
	// UndefinedShownAsError: an undefined value fails the name of a play, and task names and `debug` with `var` show an error in its place; before, they show the template and "VARIABLE IS NOT DEFINED!".
	UndefinedShownAsError Switch = 19
	// SetFactKeepsText: `set_fact` does not convert the texts "yes", "no", "true" and "false" to booleans.
	SetFactKeepsText Switch = 19
	// PluginsCheckTypes: type tests such as `string` and the filter `items` fail for an undefined value, `bool` and `from_yaml_all` convert None, `type_debug` gives Python's own type names, and coercions are deprecated.
	PluginsCheckTypes Switch = 19
)

// Tasks: results, conditionals, loops and retries.
const (
	// DelegateShowsConnection: the address of a delegate is shown only if its connection uses one.
	DelegateShowsConnection Switch = 20
	// UniformResults: results always have `changed` and `failed`, and lack `skipped: false` and a null `msg` or `rc`. A loop ignores errors if any item has `ignore_errors`, and likewise for `ignore_unreachable`.
	UniformResults Switch = 21
	// ConditionResults: results have `changed_when_result`, `break_when_result` and `*_suppressed_exception`, and the error of a conditional names its keyword.
	ConditionResults Switch = 21
	// TaskVariableReserved: `_task` is always the current task, and hides a variable of that name.
	TaskVariableReserved Switch = 21
	// RegisterIsMapping: `ansible_failed_task.register` is a mapping, also where the task has a single name.
	RegisterIsMapping Switch = 21
	// IgnoreNeedsBoolean: `ignore_errors` and `ignore_unreachable` are false if their value is invalid or the task fails before it is rendered.
	IgnoreNeedsBoolean Switch = 21
	// RetryCountsNextAttempt: the message about a retry counts the attempt that follows, so the last one says "0 retries left".
	RetryCountsNextAttempt Switch = 21
	// LabelBeforeFacts: the label of a loop item does not see the facts that the item sets, and an error in it is a warning.
	LabelBeforeFacts Switch = 21
	// LoopVariableChecks: `index_var` is checked like `loop_var`, and reserved names cause a warning.
	LoopVariableChecks Switch = 21
	// LoopFactsFollowLayers: later items of a loop see cacheable facts in `ansible_facts`, and do not see facts that `delegate_facts` gave to another host.
	LoopFactsFollowLayers Switch = 21
	// InventoryChangesAtOnce: `add_host` and `group_by` change the inventory before the task's conditionals are evaluated, even if the task then fails.
	InventoryChangesAtOnce Switch = 21
	// ModuleResultsKept: a module's `results` that is not a list stays in the result, beside `ansible_module_results`.
	ModuleResultsKept Switch = 21
	// AsyncTimeoutUnparsable: an `async` task that runs out of time fails with "async task produced unparsable results".
	AsyncTimeoutUnparsable Switch = 21
	// AsyncTimeoutNamed: an `async` task that runs out of time says so again.
	AsyncTimeoutNamed Switch = 22
	// ResultsShowParsed: the registered result of a module has `ansible_parsed`.
	ResultsShowParsed Switch = 22
	// FailureByRCDeprecated: a result with a nonzero `rc` and without `failed` causes a deprecation warning.
	FailureByRCDeprecated Switch = 22
	// EmptyDelegateFails: `delegate_to: ""` fails the task, as a template that gives an empty name does.
	EmptyDelegateFails Switch = 22
)

// Plays, roles, includes, variables and inventories.
const (
	// InjectedFactsDeprecated: reading a fact as a top-level variable gives a deprecation warning, unless inject_facts_as_vars is set.
	InjectedFactsDeprecated Switch = 20
	// VarsDictDeprecated: reading the variable "vars" gives a deprecation warning.
	VarsDictDeprecated Switch = 20
	// ReservedTagsWarn: the tags "all", "tagged" and "untagged" in a playbook give a warning.
	ReservedTagsWarn Switch = 20
	// StartAtTaskKeepsSetup: --start-at-task gathers facts only if the play does, except when it starts at the play's first task.
	StartAtTaskKeepsSetup Switch = 20
	// AnyErrorsFatalRendered: any_errors_fatal, and ignore_errors beside it, are rendered; before, every template counts as true.
	AnyErrorsFatalRendered Switch = 21
	// IncludeErrorsAsResults: an include that cannot be loaded fails with "msg" instead of "reason".
	IncludeErrorsAsResults Switch = 21
	// RoleFileErrorsFailTask: a role file that is missing or outside its role is an ordinary error (exit code 1 for import_role) instead of a syntax error.
	RoleFileErrorsFailTask Switch = 21
	// LoadErrorsReworded: the errors about a missing role, a missing YAML file and a malformed block have new wording.
	LoadErrorsReworded Switch = 21
	// RoutingDeprecationOrigin: the warning about a deprecated module shows where the playbook names it.
	RoutingDeprecationOrigin Switch = 21
	// SkippedMetaUnchanged: the result of a skipped meta task has "changed: false".
	SkippedMetaUnchanged Switch = 21
	// GroupByKeepsSpaces: group_by keeps spaces in the name of the group, although its result shows dashes.
	GroupByKeepsSpaces Switch = 21
	// ModuleStatsGlobal: custom statistics that a module returns without "per_host" count for the run instead of the host.
	ModuleStatsGlobal Switch = 21
	// InvalidGroupPriorityWarns: an invalid ansible_group_priority gives a warning instead of failing the inventory source.
	InvalidGroupPriorityWarns Switch = 21
	// CacheKeysHashed: the jsonfile cache stores a host whose name contains "/", "..", "<", ">" or "|" under a hash of the name.
	CacheKeysHashed Switch = 21
)

// Filters, tests and lookups.
const (
	// RegexChecksMatchType: the `regex` test accepts only search, match and fullmatch as `match_type`.
	RegexChecksMatchType Switch = 20
	// NoVaultidParameter: the `vault` and `unvault` filters reject `vaultid`, the old spelling of `vault_id`.
	NoVaultidParameter Switch = 20
	// YAMLFiltersDecrypt: `to_yaml` and `to_nice_yaml` write vaulted values decrypted unless `vault_behavior` says otherwise.
	YAMLFiltersDecrypt Switch = 21
	// StrftimeUsesDatetime: the `strftime` filter knows `%f`, and `%z` and `%Z` are empty without `utc=true`.
	StrftimeUsesDatetime Switch = 21
	// PasswordsUseLibxcrypt: `password_hash`, the `password` lookup and `vars_prompt` encode the salt as libxcrypt does, so the same salt gives a different hash.
	PasswordsUseLibxcrypt Switch = 21
	// FirstFoundSearchesSubdirectory: `lookup('first_found')` looks in `files`, `templates` or `vars` first, as `with_first_found` does. Before, Volant looks there only where ansible-core fails the task.
	FirstFoundSearchesSubdirectory Switch = 21
	// TemplateErrorsHaveLine: a syntax error in a template file is reported with its line.
	TemplateErrorsHaveLine Switch = 21
	// SubelementsQuotesKeys: errors of the `subelements` filter quote the key and name the wrong type.
	SubelementsQuotesKeys Switch = 22
	// URLLookupRejectsYesNo: the `url` lookup rejects yes and no as `follow_redirects`.
	URLLookupRejectsYesNo Switch = 22
)

// Output, settings and command lines.
const (
	// NoConditionalsSetting: `allow_broken_conditionals = false` has no effect.
	NoConditionalsSetting Switch = 17
	// ConditionalsSettingReturns: `allow_broken_conditionals = false` rejects conditionals that
	// give no boolean, as in 2.16.
	ConditionalsSettingReturns Switch = 18
	// NoGatherSettings: the settings `fact_path`, `gather_subset` and `gather_timeout` do not
	// exist; before, they are the defaults of the play's keywords.
	NoGatherSettings Switch = 18
	// NoPluralCollectionsPaths: `collections_paths` and `ANSIBLE_COLLECTIONS_PATHS` do not set
	// `collections_path`.
	NoPluralCollectionsPaths Switch = 19
	// InventoryReadsIniFiles: the `.ini` files of an inventory directory are not ignored by
	// default.
	InventoryReadsIniFiles Switch = 19
	// ObsoleteSettingsIgnored: `action_warnings`, `allow_unsafe_lookups` and
	// `error_on_undefined_vars` have no effect; before, Volant warns that it does not support
	// them.
	ObsoleteSettingsIgnored Switch = 19
	// NoParamikoSettings: the settings PARAMIKO_HOST_KEY_AUTO_ADD and PARAMIKO_LOOK_FOR_KEYS do not exist.
	NoParamikoSettings Switch = 20
	// CallbacksSeeConnection: in a result for Python callbacks, `task.connection` is the full name of the plugin that the task used.
	CallbacksSeeConnection Switch = 21
	// JUnitKeepsQuotes: the `junit` callback writes quotation marks in results unescaped, as Python 3.13 does.
	JUnitKeepsQuotes Switch = 22
	// DebugHidesUnderscoreKeys: `debug` with `msg` does not show a loop variable whose name starts with an underscore.
	DebugHidesUnderscoreKeys Switch = 21
	// CallbackDeprecationNamesOrigin: the deprecation warnings of the `tree` and `oneline` callbacks suggest a replacement and show an origin.
	CallbackDeprecationNamesOrigin Switch = 21
	// ListsInvocationSettings: `volant config dump` lists INJECT_INVOCATION and WORKER_SESSION_ISOLATION even if they are not set.
	ListsInvocationSettings Switch = 21
	// ListsSecretsInputFiles: `volant config dump` lists _SECRETS_INPUT_FILES and _ANSIBALLZ_PWSH_COMPRESSION even if they are not set.
	ListsSecretsInputFiles Switch = 22
	// NoConnectionPathSetting: the settings ANSIBLE_CONNECTION_PATH and DEFAULT_LIBVIRT_LXC_NOSECLABEL do not exist.
	NoConnectionPathSetting Switch = 22
	// AgnosticPromptDeprecated: setting AGNOSTIC_BECOME_PROMPT gives a deprecation warning.
	AgnosticPromptDeprecated Switch = 22
	// ConfigErrorsNameOrigin: the error for a setting or option with an invalid choice says where it was set.
	ConfigErrorsNameOrigin Switch = 22
	// GalaxyServersLackAPIVersion: `volant config` knows no `api_version` for Galaxy servers.
	GalaxyServersLackAPIVersion Switch = 20
	// VaultChecksEditor: `volant vault edit` and `create` fail and keep the file if the editor fails.
	VaultChecksEditor Switch = 21
	// VaultErrorsNameAction: errors of `volant vault` start with the action and the file.
	VaultErrorsNameAction Switch = 21
	// ConfigDefaultsToAll: `volant config` includes the options of plugins unless `--type base` is given.
	ConfigDefaultsToAll Switch = 22
)

// Secrets.
const (
	// MaskKnownSecrets: vault contents, passwords, private prompts and `no_log` role arguments are masked in all output.
	MaskKnownSecrets Switch = 22
	// ModulesRegisterSecrets: modules register `no_log` values, and output masks them. This follows the installed ansible-core.
	ModulesRegisterSecrets Switch = 22
	// ResultsKeepNoLogValues: modules that register `no_log` values also leave them in their results.
	ResultsKeepNoLogValues Switch = 22
	// RedactsWholeError: an error in an encrypted file also hides the source lines of the task that read the file.
	RedactsWholeError Switch = 22
)

// Actions.
const (
	// CopyLeavesParents: when copy copies a directory, it does not set the attributes of existing directories that hold copied files.
	CopyLeavesParents Switch = 20
	// FetchReturnsFile: fetch also returns `file` when it reports a change.
	FetchReturnsFile Switch = 20
	// IncludeVarsChecksLists: include_vars requires lists for `extensions` and `ignore_files`, and quotes file names in its errors.
	IncludeVarsChecksLists Switch = 20
	// ResultsOmitInvocation: results have no `invocation`, unless `inject_invocation` is set.
	ResultsOmitInvocation Switch = 21
	// MissingFileHint: the `msg` for a file that an action cannot find on the controller omits the hint about `remote_src`.
	MissingFileHint Switch = 21
	// SearchOmitsRepeatedDirectory: a name that begins with `files/` is not looked for in
	// `files/files`, and likewise for `templates` and `vars`.
	SearchOmitsRepeatedDirectory Switch = 21
	// ActionsReturnSkips: skipped results of debug, fetch, raw, script, unarchive and wait_for_connection have `changed`, `failed` and `msg`; `skipped_reason` of debug is deprecated.
	ActionsReturnSkips Switch = 22
	// TemplateReturnsMissingSource: a missing `src` of template is a failed result, to which `failed_when` and `until` apply. They do not apply to other errors of actions.
	TemplateReturnsMissingSource Switch = 22
)

// Connections and interpreter discovery.
const (
	// AutoLegacyRemoved: `auto_legacy` and `auto_legacy_silent` do not ask for interpreter discovery.
	AutoLegacyRemoved Switch = 21
	// ParamikoRemoved: the connection plugins `paramiko` and `paramiko_ssh` do not exist.
	ParamikoRemoved Switch = 21
	// NoSmartTransportWarning: `transport = smart` gives no deprecation warning.
	NoSmartTransportWarning Switch = 20
)

// Python plugins and the way Python modules are started. These follow the installed ansible-core.
const ()

// Native modules and facts. These follow the installed ansible-core, as its Python modules do.
const (
	// EditsReadText: lineinfile, blockinfile and replace read files as text and accept `encoding`; lineinfile and replace convert CRLF to LF.
	EditsReadText Switch = 20
	// StatSELinuxContext: stat accepts `get_selinux_context`.
	StatSELinuxContext Switch = 20
	// DNFWithoutRepoquery: dnf and dnf5 reject `install_repoquery`.
	DNFWithoutRepoquery Switch = 20
	// KnownHostsReturnCode: known_hosts returns `rc` and `stderr` when the key does not match the host.
	KnownHostsReturnCode Switch = 20
	// AptMarkMessage: apt reports a failure of apt-mark as "Command '...' failed."
	AptMarkMessage Switch = 20
	// VolumeGroupVolumes: each volume group in the fact `lvm` lists its logical volumes under `lvs`.
	VolumeGroupVolumes Switch = 20
	// LegacyImportsDeprecated: modules that import `module_utils._text` or `module_utils.six` may warn, so those of ansible.posix that do so run in Python.
	LegacyImportsDeprecated Switch = 20
	// DistributionNames: facts put Univention in the Debian family and recognize names in single quotes in os-release.
	DistributionNames Switch = 20
	// ModulesOmitInvocation: modules return `invocation` only on request.
	ModulesOmitInvocation Switch = 21
	// CommandExitMessage: command and shell fail with "The command exited with a non-zero return code."
	CommandExitMessage Switch = 21
	// CommandSyntaxMessage: a `validate` command with unbalanced quotes fails with "Invalid command syntax in run_command".
	CommandSyntaxMessage Switch = 21
	// DiskUsageBytes: stat and find return `disk_usage_bytes`, and find also returns `blocks`.
	DiskUsageBytes Switch = 21
	// FileReportsAccessErrors: file warns about a path that it may not access, and fails for one below a regular file.
	FileReportsAccessErrors Switch = 21
	// SlurpArmor: slurp accepts `armor`.
	SlurpArmor Switch = 21
	// UserActualGroups: user returns the account's supplementary groups, requires `groups` with `append`, and does not create homes such as /nonexistent.
	UserActualGroups Switch = 21
	// GitVerifiesCommit: git verifies in check mode that a commit exists on the remote, and rejects `gpg_whitelist`.
	GitVerifiesCommit Switch = 21
	// PipEditableEach: pip applies `editable` to every package, rejects it with `requirements`, and resolves paths and URLs in check mode.
	PipEditableEach Switch = 21
	// AptMinimumVersion: apt honors `>=` for packages that are not installed, and recreates a missing lists directory.
	AptMinimumVersion Switch = 21
	// BhyveGuests: facts recognize guests of bhyve.
	BhyveGuests Switch = 21
	// CommandShownUnchanged: when a module's command fails, `cmd` is the list of arguments, and text that looks like a password is not hidden.
	CommandShownUnchanged Switch = 22
	// GitKeepsLocalCommits: without `force`, git fails instead of discarding local commits on a branch.
	GitKeepsLocalCommits Switch = 22
	// AptRepositoryValidates: apt_repository rejects incomplete source lines, and white space within a line is significant.
	AptRepositoryValidates Switch = 22
	// GetentServiceNeedsGlibc: getent rejects `service` on hosts without glibc.
	GetentServiceNeedsGlibc Switch = 22
	// PipNormalizesVirtualenv: pip normalizes the path in `virtualenv`.
	PipNormalizesVirtualenv Switch = 22
	// URIRedirectChoices: uri rejects "yes" and "no" for `follow_redirects`.
	URIRedirectChoices Switch = 22
	// UserKeyLinks: user treats a symbolic link in place of an SSH key as an existing key, and replaces the link with `force`.
	UserKeyLinks Switch = 22
	// DistributionCPEName: facts include `distribution_cpe_name`, and put UnionTech OS Server in the RedHat family.
	DistributionCPEName Switch = 22
	// DevicePathLinks: the facts `device_links` and `devices` list the links in /dev/disk/by-path under `paths`.
	DevicePathLinks Switch = 22
)
