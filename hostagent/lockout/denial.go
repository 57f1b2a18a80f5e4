package lockout

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"

	"volant/hostagent/undo/usage"
	"volant/wire"
)

// login is an SSH login, as sshd's lists of users and groups see it.
type login struct {
	name   string
	root   bool
	locked bool     // see host.passwordLocked
	groups []string // nil if they are unknown
	client netip.Addr

	algorithms map[string][]string // see wire.LockoutRequest
}

// sshdSettings returns the login of a request, and the settings that sshd would have for it after
// a restart. Those are empty if they are unknown.
func (h *host) sshdSettings(ctx context.Context, r wire.LockoutRequest) (login, string) {
	c := parseConnection(r.Connection)
	if !c.Client.IsValid() {
		return login{}, ""
	}
	l := login{name: h.nameOf(ctx, r.UID), root: r.UID == 0, client: c.Client, algorithms: r.Algorithms}
	if l.name == "" {
		return l, ""
	}
	l.locked = h.passwordLocked(l.name)
	if out, err := h.runner(ctx, command{args: []string{"id", "-Gnz", l.name}, within: groupsWithin}); err == nil {
		l.groups = strings.FieldsFunc(string(out), func(c rune) bool { return c == 0 })
	}

	match := fmt.Sprintf("user=%s,host=%s,addr=%[2]s,laddr=%s,lport=%d", l.name, c.Client, c.Server, c.Port)
	settings, _ := h.run(ctx, "", append([]string{"sshd", "-T", "-C", match}, h.sshdArguments()...)...) // testSSHD reports it
	return l, settings
}

// passwordLocked reports whether a local account has a locked password, as the logins of cloud
// images do. Without PAM, sshd refuses such an account even with a key.
func (h *host) passwordLocked(name string) bool {
	const maxSize = 16 << 20
	shadow := string(usage.Head(h.path("/etc/shadow"), maxSize))
	return strings.Contains("\n"+shadow, "\n"+name+":!")
}

// parseSettings returns the values in the output of sshd -T, by their options in lower case.
func parseSettings(settings string) map[string][]string {
	values := map[string][]string{}
	for line := range strings.Lines(settings) {
		option, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		option = strings.ToLower(option)
		values[option] = append(values[option], value)
	}
	return values
}

// deniedBy returns the options in the output of sshd -T that refuse the login.
func (l login) deniedBy(settings string) []string {
	values := parseSettings(settings)
	byName := slices.Contains(values["usedns"], "yes")
	isUser := func(pattern string) bool { return l.matches(pattern, false) }
	mayBeUser := func(pattern string) bool {
		name, _, _ := strings.Cut(pattern, "@")
		return l.matches(pattern, true) || (byName && matchesWildcards(name, l.name))
	}
	isGroup := func(pattern string) bool {
		return slices.ContainsFunc(l.groups, func(group string) bool { return matchesWildcards(pattern, group) })
	}
	confines := func(dir string) bool { return dir != "none" && dir != "/" }
	lacks := func(option string) bool { return values[option] != nil && len(l.usableAlgorithms(values, option)) == 0 }
	needsMAC := !slices.ContainsFunc(l.usableAlgorithms(values, "ciphers"), func(cipher string) bool {
		return strings.Contains(cipher, "-gcm") || strings.Contains(cipher, "-poly1305")
	})

	denies := map[string]bool{
		"DenyUsers":        slices.ContainsFunc(values["denyusers"], isUser),
		"AllowUsers":       values["allowusers"] != nil && !slices.ContainsFunc(values["allowusers"], mayBeUser),
		"DenyGroups":       slices.ContainsFunc(values["denygroups"], isGroup),
		"AllowGroups":      values["allowgroups"] != nil && l.groups != nil && !slices.ContainsFunc(values["allowgroups"], isGroup),
		"PermitRootLogin":  l.root && slices.Contains(values["permitrootlogin"], "no"),
		"RefuseConnection": slices.Contains(values["refuseconnection"], "yes"),
		"MaxSessions":      slices.Contains(values["maxsessions"], "0"),
		"ForceCommand":     slices.ContainsFunc(values["forcecommand"], allowsNoCommand),
		"ChrootDirectory":  slices.ContainsFunc(values["chrootdirectory"], confines),
		"UsePAM no":        l.locked && slices.Contains(values["usepam"], "no"),

		"Ciphers":           lacks("ciphers"),
		"MACs":              lacks("macs") && needsMAC,
		"KexAlgorithms":     lacks("kexalgorithms") && !slices.Contains(values["gssapikeyexchange"], "yes"),
		"HostKeyAlgorithms": lacks("hostkeyalgorithms"),
	}
	maps.DeleteFunc(denies, func(_ string, denied bool) bool { return !denied })
	return slices.Sorted(maps.Keys(denies))
}

// usableAlgorithms returns the algorithms in one of sshd's lists that the client may offer.
func (l login) usableAlgorithms(values map[string][]string, option string) []string {
	list, offered := strings.Join(values[option], ","), l.algorithms[option]
	known := len(offered) > 0 && !strings.ContainsAny(list, "+^*?") && !strings.HasPrefix(list, "-")
	return slices.DeleteFunc(strings.Split(list, ","), func(name string) bool { return known && !slices.Contains(offered, name) })
}

// allowsNoCommand reports whether a forced command is known not to run that of the client.
func allowsNoCommand(forced string) bool {
	program, _, _ := strings.Cut(forced, " ")
	return slices.Contains([]string{"false", "internal-sftp", "nologin", "sftp-server"}, path.Base(program))
}

// matches reports whether USER or USER@HOST names the login. It returns unsure for a list of hosts.
func (l login) matches(pattern string, unsure bool) bool {
	at := strings.LastIndexByte(pattern, '@')
	if at < 0 {
		return matchesWildcards(pattern, l.name)
	}

	name, hosts := pattern[:at], pattern[at+1:]
	network, err := netip.ParsePrefix(hosts)
	switch {
	case !matchesWildcards(name, l.name):
		return false
	case strings.ContainsAny(hosts, ",!"):
		return unsure
	case err == nil:
		return network.Contains(l.client)
	}
	if address, err := netip.ParseAddr(hosts); err == nil {
		return address == l.client
	}
	return matchesWildcards(hosts, l.client.String())
}

// matchesWildcards matches a pattern of sshd, in which only * and ? are special.
func matchesWildcards(pattern, text string) bool {
	return matchesAny([]string{strings.NewReplacer(`\`, `\\`, "[", `\[`).Replace(pattern)}, text)
}

func matchesAny(patterns []string, text string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := path.Match(pattern, text) // the patterns are valid
		return matches
	})
}
