package lockout

import (
	"bytes"
	"context"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/usage"
	"volant/internal/lazyregexp"
)

const (
	maxNaming       = 3 // the length of a chain of files in which each names the next
	maxInputBytes   = 1 << 20
	maxInputDepth   = 4
	maxInputEntries = 2000
)

// hookPrefixes begin the entries of /etc that can make a login, the network or root use a file.
var hookPrefixes = []string{
	"NetworkManager", "bash", "cron", "csh", "dhcp", "environment", "fail2ban", "ferm", "firewalld", "fish", "ipsec", "iptables", "ld.so.conf",
	"netplan", "network", "nftables", "openvpn", "pam.d", "profile", "rc.local", "security", "shells", "shorewall", "ssh", "sudo",
	"sysconfig/network", "ufw", "update-motd.d", "wireguard", "zsh",
}

// Modules of PAM and sources of NSS that ask no application. That holds for sss only without SSSD.
var (
	localModules = strings.Fields(`access cap console cracklib deny echo env faildelay faillock filter fprintd group issue keyinit lastlog
		lastlog2 limits listfile localuser loginuid mail mkhomedir motd namespace nologin permit pwhistory pwquality rootok securetty
		selinux sepermit shells sss succeed_if systemd systemd_home tally2 time tmpdir umask unix usertype warn wheel wtmpdb xauth`)
	localSources = []string{"altfiles", "compat", "files", "sss", "systemd"}
)

var (
	pamModule   = lazyregexp.New(`(?m)^[^#\n]*?([\w-]+)\.so\b`)
	nssSources  = lazyregexp.New(`(?m)^\s*(?:passwd|group|shadow|initgroups|sudoers)\s*:([^#\n]*)`)
	sshdCommand = lazyregexp.New(`(?mi)^\s*(?:(?:AuthorizedKeys|AuthorizedPrincipals|Force)Command[\s=]|KerberosAuthentication[\s=]+yes)`)
)

// loginInputs are the paths that a login may use, and those of them that only cron jobs name.
type loginInputs struct{ all, ofJobs []string }

// readLoginInputs returns the paths that a login may use. It returns none if a login may also need
// a service, such as a directory.
func (g *guard) readLoginInputs(ctx context.Context, home string) loginInputs {
	if home == "" || slices.Contains(g.Services, "sssd.service") {
		return loginInputs{}
	}

	patterns := []string{"/etc/nsswitch.conf", "/var/spool/cron"}
	for _, prefix := range hookPrefixes {
		patterns = append(patterns, "/etc/"+prefix+"*")
	}
	for _, name := range []string{".*profile", ".*rc", ".*login", ".*env", ".bash_aliases", ".config/fish", ".ssh"} {
		patterns = append(patterns, filepath.Join(home, name), "/root/"+name)
	}

	inputs := pathSet{}
	ofJobs := pathSet{}
	inputs.add(g.path(home), 0)
	jobs := cronJobs{guard: g, ordinary: map[string]bool{"root": false}}
	local := true
	visit := func(path string, _ fs.DirEntry) bool {
		target, _ := usage.Follow(path)
		content := usage.Head(target, maxInputBytes)
		local = local && !asksService(path, string(content))
		inputs.add(path, 0)
		if strings.HasPrefix(path, g.path("/etc/cron")) || strings.HasPrefix(path, g.path("/var/spool/cron")) {
			ofJobs.addNamed(jobs.privileged(ctx, path, content), maxNaming)
		} else {
			inputs.addNamed(content, maxNaming)
		}
		return local
	}
	for _, pattern := range patterns {
		matches, _ := filepath.Glob(g.path(pattern)) // a home with a bracket has no matches
		for _, path := range matches {
			visit(path, nil)
			complete := !usage.IsDir(path) || usage.Walk(ctx, path, maxInputDepth, maxInputEntries, visit)
			if !complete || !local {
				return loginInputs{}
			}
		}
	}

	onlyJobs := slices.DeleteFunc(slices.Sorted(maps.Keys(ofJobs)), inputs.has)
	return loginInputs{all: append(slices.Sorted(maps.Keys(inputs)), onlyJobs...), ofJobs: onlyJobs}
}

// asksService reports whether a file of PAM, NSS or sshd may make a login depend on a service.
func asksService(path, content string) bool {
	switch {
	case strings.Contains(path, "/etc/pam.d/"):
		return slices.ContainsFunc(pamModule.FindAllStringSubmatch(content, -1), func(match []string) bool {
			return !slices.Contains(localModules, strings.TrimPrefix(match[1], "pam_"))
		})
	case strings.HasSuffix(path, "/etc/nsswitch.conf"):
		isRemote := func(word string) bool { return !strings.Contains(word, "=") && !slices.Contains(localSources, word) }
		return slices.ContainsFunc(nssSources.FindAllStringSubmatch(content, -1), func(match []string) bool {
			return slices.ContainsFunc(strings.Fields(match[1]), isRemote)
		})
	default:
		return strings.Contains(path, "/etc/ssh/") && sshdCommand.MatchString(content)
	}
}

// isDirect reports whether no process of this host can be carrying the connection: it comes from
// another host, and this one has no tunnel.
func (c connection) isDirect() bool {
	links, err := net.Interfaces()
	isTunnel := func(link net.Interface) bool {
		return link.Flags&net.FlagPointToPoint != 0 || exists("/sys/class/net/"+link.Name+"/tun_flags")
	}
	if err != nil || !c.Client.IsValid() || c.Client.IsLoopback() || slices.ContainsFunc(links, isTunnel) {
		return false
	}

	addresses, err := net.InterfaceAddrs()
	return err == nil && !slices.ContainsFunc(addresses, func(address net.Addr) bool {
		own, err := netip.ParsePrefix(address.String())
		return err != nil || own.Addr() == c.Client.Unmap().WithZone("")
	})
}

// pathSet has existing paths, each with the depth to which the names in it have been followed.
type pathSet map[string]int

func (s pathSet) has(path string) bool {
	_, ok := s[path]
	return ok
}

func (s pathSet) addNamed(text []byte, depth int) {
	for _, word := range decide.Words(text) {
		s.add(word, depth)
	}
}

// add adds a path, the links on its way, and what it names if it is a script or configuration.
func (s pathSet) add(path string, depth int) {
	path = filepath.Clean(path)
	followed, known := s[path]
	if !filepath.IsAbs(path) || filepath.Dir(path) == "/" || (known && followed >= depth) {
		return
	}

	target, links := usage.Follow(path)
	ofKernel := func(dir string) bool { return strings.HasPrefix(target, dir) }
	if slices.ContainsFunc([]string{"/dev/", "/proc/", "/sys/"}, ofKernel) || usage.Stat(target) == nil {
		return
	}
	for _, name := range append(links, path, target) {
		s[name] = max(s[name], depth)
	}
	if depth == 0 {
		return
	}

	isText := decide.IsConfig(target) || slices.Contains([]string{".service", ".sh"}, filepath.Ext(target))
	if isText || bytes.Equal(usage.Head(target, 2), []byte("#!")) {
		s.addNamed(usage.Head(target, maxInputBytes), depth-1)
	}
}
