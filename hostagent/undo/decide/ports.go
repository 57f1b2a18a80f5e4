package decide

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"volant/internal/lazyregexp"
)

var (
	// hostAndPort has the host, the port, and the colon that follows in a container's port mapping.
	hostAndPort = lazyregexp.New(`(\[[0-9a-fA-F:]+\]|[\w.-]+):(\d{1,5})\b(:?)`)
	listening   = lazyregexp.New(`(?i)^[^/:=]*(listen|bind|virtualhost)|--(listen|bind)`)
)

// IsLocal reports whether a name or address is of this host. local are its names and
// addresses, besides those of the loopback interface.
func IsLocal(host string, local []string) bool {
	address, err := netip.ParseAddr(host)
	return (err == nil && address.IsLoopback()) || host == "localhost" || slices.Contains(local, host)
}

// MayListenOn reports whether configuration names a port other than in the address of a server to
// which it connects.
func MayListenOn(content []byte, port uint16) bool {
	number := strconv.Itoa(int(port))
	for line := range strings.Lines(string(content)) {
		if !strings.Contains(line, number) || isComment(strings.TrimSpace(line)) {
			continue
		}
		for statement := range strings.FieldsFuncSeq(line, func(r rune) bool { return r == ';' || r == '{' }) {
			if !listening.MatchString(statement) && !strings.Contains(statement, "0.0.0.0:") {
				statement = hostAndPort.ReplaceAllString(statement, " ")
			}
			if slices.Contains(Words([]byte(statement)), number) {
				return true
			}
		}
	}
	return false
}
