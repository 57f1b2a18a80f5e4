package decide

import (
	"maps"
	"slices"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/wire"
)

// loginFiles are the prefixes of the files that decide whether a login or sudo succeeds, besides
// the settings of sshd and the sudo rules.
var loginFiles = []string{
	"/etc/authselect", "/etc/crypto-policies", "/etc/default/ssh", "/etc/krb5", "/etc/nslcd", "/etc/nsswitch.conf", "/etc/pam.d",
	"/etc/security/access", "/etc/security/time.conf", "/etc/shells", "/etc/ssh/auth", "/etc/sssd", "/etc/sudo.conf",
	"/etc/sysconfig/sshd", "/etc/systemd/system/ssh.service", "/etc/systemd/system/sshd.service", "/var/lib/pam",
}

// Prefixes of the files that can make a host unreachable, although they are not meant to.
var (
	systemFiles = []string{
		"/etc/bash", "/etc/dhcp", "/etc/environment", "/etc/fapolicyd", "/etc/frr", "/etc/hosts", "/etc/ipsec", "/etc/ld.so", "/etc/login",
		"/etc/modprobe", "/etc/openvpn", "/etc/profile", "/etc/resolv", "/etc/selinux", "/etc/sysctl", "/etc/systemd/resolved",
		"/etc/udev", "/etc/volant", "/run/sshd", "/var/empty", "/var/lib/volant",
	}
	programFiles = []string{"/bin/", "/lib", "/sbin/", "/usr/bin/", "/usr/lib", "/usr/sbin/"}
	homeFiles    = []string{".bash", ".config/fish", ".cshrc", ".k5login", ".local/share/volant", ".pam", ".profile", ".ssh", ".zsh"}
)

// IsLoginFile reports whether any change of a file may decide who can log in or use sudo.
func IsLoginFile(file string) bool {
	return slices.ContainsFunc(loginFiles, func(prefix string) bool { return strings.HasPrefix(file, prefix) })
}

// AffectsAccess reports whether a file, or a directory or mount above one, can make the host
// unreachable. homes are the home directories of the logins.
func (it *Item) AffectsAccess(homes []string) bool {
	prefixes := slices.Concat(loginFiles, systemFiles)
	if !it.New {
		prefixes = append(prefixes, programFiles...)
	}
	for _, home := range homes {
		for _, file := range homeFiles {
			prefixes = append(prefixes, home+"/"+file)
		}
	}

	dir := it.Name + "/"
	matches := func(prefix string) bool { return strings.HasPrefix(it.Name, prefix) || strings.HasPrefix(prefix, dir) }
	return it.Keys || resource.DecidesAccess(wire.ChangeFile, it.Name) || slices.ContainsFunc(prefixes, matches)
}

// Options of sshd, in lower case.
var (
	// neutralOptions work alike for every account and credential.
	neutralOptions = []string{
		"acceptenv", "addressfamily", "allowagentforwarding", "allowstreamlocalforwarding", "allowtcpforwarding", "banner", "ciphers",
		"clientalivecountmax", "clientaliveinterval", "compression", "debianbanner", "gatewayports", "ignorerhosts", "kexalgorithms",
		"logingracetime", "loglevel", "macs", "maxsessions", "maxstartups", "permittunnel", "permituserenvironment", "printlastlog",
		"printmotd", "subsystem", "syslogfacility", "tcpkeepalive", "x11displayoffset", "x11forwarding", "x11uselocalhost",
	}
	// permitOptions admit the most with "yes", and the least with "no".
	permitOptions = []string{
		"challengeresponseauthentication", "gssapiauthentication", "hostbasedauthentication", "kbdinteractiveauthentication",
		"kerberosauthentication", "passwordauthentication", "permitemptypasswords", "permitrootlogin", "pubkeyauthentication",
	}
)

// sshSetting is an option of sshd in one Match block.
type sshSetting struct{ match, option string }

// SSHAdmits reports whether sshd may refuse a login with its old settings that it accepts with the
// present ones. Every option counts that is not known to be harmless.
func SSHAdmits(old, now []byte) bool {
	before := sshSettings(old)
	after := sshSettings(now)
	all := maps.Clone(before)
	maps.Copy(all, after)

	for setting := range all {
		was := before[setting]
		is := after[setting]
		neutral := slices.Contains(neutralOptions, setting.option) || slices.Contains(listenOptions, setting.option)
		if neutral || slices.Equal(was, is) {
			continue
		}

		// sshd takes the first value.
		tightened := slices.Index(was, "yes") == 0 || slices.Index(is, "no") == 0
		if !tightened || !slices.Contains(permitOptions, setting.option) {
			return true
		}
	}
	return false
}

// SSHDenies returns the users and groups that the present settings of sshd refuse by name and the
// old ones do not: those that a list of denied ones has gained, or the allowed users have lost.
func SSHDenies(old, now []byte) (names []string) {
	listed := func(content []byte, options ...string) (words []string) {
		settings := sshSettings(content)
		for _, option := range options {
			words = append(words, strings.Fields(strings.Join(settings[sshSetting{"all", option}], " "))...)
		}
		return words
	}
	addMissing := func(words, others []string) {
		for _, word := range words {
			if !slices.Contains(others, word) {
				names = append(names, word)
			}
		}
	}

	addMissing(listed(now, "denyusers", "denygroups"), listed(old, "denyusers", "denygroups"))
	if allowed := listed(now, "allowusers"); len(allowed) > 0 {
		addMissing(listed(old, "allowusers"), allowed)
	}
	return names
}

// sshSettings returns the values of each setting in their order.
func sshSettings(content []byte) map[sshSetting][]string {
	settings := map[sshSetting][]string{}
	match := "all"
	for line := range strings.Lines(string(content)) {
		fields := strings.Fields(strings.Replace(line, "=", " ", 1))
		if len(fields) < 2 || strings.HasPrefix(fields[0], "#") {
			continue
		}

		setting := sshSetting{match, strings.ToLower(fields[0])}
		value := strings.Join(fields[1:], " ")
		if setting.option == "match" {
			match = value
		} else {
			settings[setting] = append(settings[setting], value)
		}
	}
	return settings
}
