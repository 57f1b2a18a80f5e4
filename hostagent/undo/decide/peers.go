package decide

import (
	"net/netip"
	"slices"
	"strings"

	"volant/internal/lazyregexp"
)

var (
	// peerOption has the value of a setting for a server's name or port, or the host of a URL.
	peerOption = lazyregexp.New(`(?i)(?:(?:\b|_)(?:host|port|server)["']?[\s=:>,]+["']?|://(?:[^\s/]*@)?)([\w.-]+)`)
	// peerAddress matches a host with a port, or an IPv4 address.
	peerAddress = lazyregexp.New(`([\w.\]-]+:\d{2,5}|\b\d+\.\d+\.\d+\.\d+)\b`)
)

// ChangesConnection reports whether a file has gained or lost an address, a port or a login, on
// which a server and its clients on other hosts have to agree.
func ChangesConnection(old, now []byte) bool {
	return SwitchesLogin(old, now) || !slices.Equal(connectionValues(old), connectionValues(now))
}

func connectionValues(content []byte) []string {
	values := slices.Concat(
		settingValues(content, peerOption.FindAllStringSubmatch),
		settingValues(content, peerAddress.FindAllStringSubmatch),
	)
	values = slices.DeleteFunc(values, func(value string) bool {
		host, _, _ := strings.Cut(value, ":")
		address, _ := netip.ParseAddr(host) // a name is not a loopback address
		return host == "localhost" || address.IsLoopback()
	})
	values = append(values, passwords(content)...)
	slices.Sort(values)
	return slices.Compact(values)
}
