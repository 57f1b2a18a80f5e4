package modules

// Coverage says, for docs/develop/native-modules.md, what each native module does and
// what it hands back to the Python module; each reason stands at its HandBack.
var Coverage = map[string]struct{ Native, Back string }{
	"apt": {
		"packages already in the requested state, according to dpkg's status and apt-cache; installing, removing, upgrading and cleaning up with the commands that the Python module runs; names with a version or version prefix, name patterns, virtual packages; every state; installed debs; updating the lists; default_release",
		"debs that are not installed or must be downloaded; names with an architecture, other version patterns; dpkg_options and releases that need quoting; a version of a package listed in apt's preferences; upgrades other than dist when aptitude is installed; partially installed packages; locked lists, or updating them without root; python3-apt missing; APT_CONFIG, or apt's directories set in its configuration; sources or preferences that apt rejects; a wrapper for apt-get, apt-cache, apt-mark or dpkg",
	},
	"apt_repository": {
		"sources already in the requested state: present and enabled, or absent",
		"everything that changes the sources; a PPA; apt's directories set in its configuration; lists of sources that cannot be read or are not UTF-8; neither apt-key nor gpg; python3-apt missing",
	},
	"command": {"all but the fallback cases", "an empty command; an argument with a NUL byte"},
	"copy": {
		"files, with mode, owner, attributes, backup, validate, checksum, remote_src",
		"FIPS mode; src missing, a directory or not a regular file; validate with a format other than %s; a mode that is not an integer or string",
	},
	"dnf": {
		"packages given by plain name that are already installed or absent, according to the rpm database, without querying repositories; the database is read once per change, directly for SQLite (13 ms for 1,500 packages) and otherwise with `rpm -qa`",
		"all changes, and latest; names with a version, architecture or pattern, files, groups, modules, capabilities; autoremove, list, update_cache, update_only, security, bugfix, exclude, disable_excludes, installroot, releasever, conf_file, plugins, downloads, cacheonly; excludes and locked versions in dnf's configuration; python3-dnf missing; no package that provides the distribution's version; users other than root",
	},
	"dnf5": {
		"packages given by plain name that are already installed or absent, according to the rpm database, without querying repositories",
		"as dnf; python3-libdnf5 missing",
	},
	"file": {
		"all states, times and attributes",
		"a mode that is not an integer or string; a custom time format",
	},
	"get_url": {
		"an existing file with a matching checksum; plain downloads by HTTP and HTTPS, with headers, checksum, backup, mode, owner and attributes",
		"downloads in FIPS mode; another scheme or a user in the URL; a checksum URL; credentials, a client certificate or a .netrc; a proxy in the environment; SSL_CERT_FILE, SSL_CERT_DIR; ciphers, unredirected_headers, tmp_dest, a Host header; any status except 200 and 304; a directory as dest when the response may set the file name",
	},
	"git": {
		"cloning and updating a working copy, with the commands that the Python module runs",
		"cloning in check mode; bare, separate_git_dir, archive, reference, refspec, single_branch, gpg_allowlist, umask, accept_newhostkey, track_submodules; names that need quoting; a check mode diff of commits that are not fetched; git older than 2",
	},
	"hostname": {"hosts that systemd manages", "a strategy other than systemd or debian; other init systems; no interpreter to resolve the FQDN"},
	"lineinfile": {
		"all but the fallback cases",
		"from ansible-core 2.20, encodings other than UTF-8; files too large to edit in memory; an unsupported regular expression or replacement; validate with a format other than %s",
	},
	"package_facts": {
		"dpkg packages, as apt's library reports them, and rpm packages",
		"other package managers, or all of them; apk installed; python3-apt or python3-rpm missing; a package that is partially installed or has several builds; APT_CONFIG, or apt's directories set in its configuration; a wrapper for apt-get or rpm",
	},
	"pip": {
		"names with versions and extras, paths, URLs and requirements, with the pip commands that the Python module runs; check mode",
		"creating a virtual environment, except in check mode; from ansible-core 2.21, editable, and paths and URLs in check mode; requirements with markers, URLs or unusual versions; in check mode, version specifiers that are not purely numeric; no pip; an interpreter without the packaging library",
	},
	"ping": {"everything", ""},
	"raw":  {"everything", ""},
	"setup": {
		"every subset; filter; on a [host without Python](../reference/hosts.md#hosts-without-python), all facts that are available",
		"an unknown subset; local facts that are not regular files or not UTF-8; distributions with /etc/SuSE-release; UnionTech OS Server; s390; facter or ohai installed; a user without a passwd entry; a wrapper for ip",
	},
	"shell": {"all but the fallback cases", "an empty command; an argument with a NUL byte"},
	"slurp": {"all but the fallback cases", "files larger than the result limit; without armor, files that are not UTF-8"},
	"stat":  {"all but the fallback cases", "get_checksum with md5 while FIPS mode is on"},
	"systemd": {
		"all but the fallback cases",
		"systemctl missing; a unit name with quotes or backslashes",
	},
	"systemd_service": {
		"all but the fallback cases (an alias of systemd)",
		"systemctl missing; a unit name with quotes or backslashes",
	},
	"ansible.posix.authorized_key": {"all but the fallback cases, with ansible.posix 1.6.2 to 2.2", "keys by URL or in a file on the host; files that are not plain text"},
	"ansible.posix.mount":          {"lines of fstab; mounts already in the requested state; check mode; with ansible.posix 1.6.2 to 2.1 and ansible-core 2.19 or newer", "mounting, unmounting, remounting, ephemeral; opts_no_log; comments within lines of fstab; noauto with boot"},
	"ansible.posix.sysctl":         {"all but the fallback cases, with ansible.posix 1.6.2 to 2.2", "names and values that need quoting; files that are not plain text"},
	"volant.fleet.ask":             {"packages, facts, the kernel, units, files and updates, for `volant ask`; ansible-core has no such module", ""},
	"volant.fleet.baseline":        {"whether the units, ports and web sites that worked before a change still do; ansible-core has no such module", ""},
	"volant.fleet.packages":        {"removes the packages that an apply has downloaded; ansible-core has no such module", ""},
	"volant.fleet.patched":         {"fails if patching has broken a service or left something to do, for `patch.yml`; ansible-core has no such module", ""},
	"volant.fleet.restarts":        {"the units to restart and the reasons to reboot, for `patch.yml`; ansible-core has no such module", ""},
	"volant.fleet.updates":         {"the packages to update, for `patch.yml`; ansible-core has no such module", ""},
	"volant.fleet.who":             {"who changed a file, a unit or a package, for check runs that a server started; ansible-core has no such module", ""},
	"async_status":                 {"reading and removing a job's status", "a status that is not a JSON object"},
	"blockinfile":                  {"all but the fallback cases", "from ansible-core 2.20, encodings other than UTF-8; patterns that use (?m), are empty or are unsupported; markers with backslashes or non-ASCII characters"},
	"find":                         {"all but the fallback cases", "follow; relative paths; names or contents that are not UTF-8; a custom encoding; unsupported patterns"},
	"getent":                       {"all but the fallback cases", "an empty separator; from ansible-core 2.22, service; output that is not UTF-8"},
	"group":                        {"all but the fallback cases", "local; BusyBox"},
	"cron":                         {"all but the fallback cases", "a variable name that is a pattern; tables that are not UTF-8"},
	"known_hosts":                  {"all but the fallback cases", "FIPS mode; files that are not plain text; malformed lines"},
	"replace":                      {"all but the fallback cases", "files that are not UTF-8; a custom encoding; unsupported patterns"},
	"service":                      {"init scripts (update-rc.d, insserv, chkconfig), OpenRC and systemd", "upstart; names and runlevels that need quoting; adding a service to chkconfig in check mode"},
	"sysvinit":                     {"all but the fallback cases", "names, runlevels and arguments that cannot be split or need quoting; a script that cannot be run, with daemonize"},
	"service_facts":                {"systemd, init scripts, with chkconfig or without, and OpenRC", "upstart; services whose names need quoting"},
	"tempfile":                     {"all but the fallback cases", "directories that are not writable or not absolute"},
	"unarchive":                    {"tar archives: plain, gzip, bzip2, xz, zstd", "zip; downloads; a dest that is not absolute; names that tar quotes; archives that cannot be listed"},
	"debconf":                      {"questions with string or boolean values", "passwords; lists; names that need quoting"},
	"uri": {
		"any method by HTTP and HTTPS, with headers, a raw, JSON or form-urlencoded body, basic authentication and ca_path; JSON and text responses; refused connections and timeouts; creates, removes",
		"HTTPS in FIPS mode; src, dest, form-multipart; another scheme, a user or a fragment in the URL; client certificates, GSSAPI or a .netrc; a proxy in the environment; SSL_CERT_FILE, SSL_CERT_DIR; certificates that OpenSSL may reject; unix_socket, ciphers, unredirected_headers, the legacy yes and no of follow_redirects; other connection failures. Python gets these responses without sending the request again: redirects, other authentication, cookies, encodings, irregular headers, content that is not UTF-8 or exceeds 16 MiB",
	},
	"user":     {"all but the fallback cases", "local; seuser; a key with a passphrase; users that are not in files; BusyBox"},
	"wait_for": {"a port, a path, or only time", "search_regex; drained"},

	// The modules of package unchanged.
	"assemble": {
		"a file that already consists of the fragments on the host, with ansible-core 2.19 or newer",
		"all changes; attributes; a delimiter with a backslash; names that are not ASCII; unsupported patterns; FIPS mode",
	},
	"community.crypto.openssh_keypair": {
		"an RSA, ECDSA or Ed25519 pair that is as requested, according to ssh-keygen, with community.crypto 3.0 to 3.7",
		"all changes; absent; passphrase, private_key_format, attributes, the cryptography backend",
	},
	"community.general.alternatives": {
		"a path that is already in the requested state, with community.general 10.1 to 14.1",
		"all changes; family, subcommands; a group that does not exist; an update-alternatives other than dpkg's",
	},
	"community.general.dpkg_divert": {
		"a diversion that is already present or absent, with community.general 10.0 to 14.1",
		"all changes; a locale in which dpkg translates its messages; paths that are not ASCII; DPKG_ADMINDIR, DPKG_ROOT",
	},
	"community.general.ini_file": {
		"options that already have their values, and absent options and sections, with community.general 10.7 to 14.1",
		"all changes; section_has_values, attributes; a value with allow_no_value; present without an option; files that are missing or not plain text",
	},
	"community.general.locale_gen": {
		"locales that are present, with community.general 10.2 to 14.1",
		"all changes; absent; no /etc/locale.gen; a verbosity of 4 or more",
	},
	"community.general.modprobe": {
		"a module that is already loaded, built in or absent, also with persistent, with community.general 10.0 to 14.1",
		"all changes; configuration files that are not ASCII",
	},
	"community.general.pam_limits": {
		"a limit that is already set, with community.general 10.0 to 14.1; unlike the Python module, it does not replace the file with a copy, so the modification time stays",
		"all changes; backup; a file that is a link, is mounted, is not ASCII or has an invalid limit",
	},
	"community.general.pamd": {
		"rules that are already in the requested state, with community.general 10.0 to 14.1",
		"all changes; arguments in brackets; files that are not ASCII or have unusual lines",
	},
	"community.general.timezone": {
		"a zone and clock that are already set, according to timedatectl, or the zone of a Debian host without it, with community.general 10.0 to 14.1",
		"all changes; other hosts without systemd; another zone in /etc/timezone",
	},
}
