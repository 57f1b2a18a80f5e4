package decide

import (
	"iter"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// HostUse is a word of configuration that may be a host. Port is 0 if none follows it.
type HostUse struct {
	Host string
	Port uint16
}

// statements returns the statements of configuration outside comments.
func statements(content []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		for line := range strings.Lines(string(content)) {
			if isComment(strings.TrimSpace(line)) {
				continue
			}
			for statement := range strings.FieldsFuncSeq(line, func(r rune) bool { return r == ';' || r == '{' }) {
				if !yield(strings.TrimSpace(statement)) {
					return
				}
			}
		}
	}
}

func hostsIn(statement string) (uses []HostUse) {
	separates := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(".:[]_-", r)
	}
	for word := range strings.FieldsFuncSeq(statement, separates) {
		host, port, _ := net.SplitHostPort(word) // then there is no number
		if number, err := strconv.ParseUint(port, 10, 16); err == nil {
			uses = append(uses, HostUse{Host: host, Port: uint16(number)})
		} else {
			uses = append(uses, HostUse{Host: strings.Trim(word, "[]")})
		}
	}
	return uses
}

// HostUses returns the possible hosts in the statements that do not say where a service listens.
func HostUses(content []byte) (uses []HostUse) {
	for statement := range statements(content) {
		if !listening.MatchString(statement) {
			uses = append(uses, hostsIn(statement)...)
		}
	}
	return uses
}

// ChangesListening reports whether two versions of a file differ in a statement that says where a
// service listens, or that names one of its addresses.
func ChangesListening(old, now []byte, addresses []string) bool {
	named := func(use HostUse) bool { return slices.Contains(addresses, use.Host) }
	relevant := func(content []byte) (list []string) {
		for statement := range statements(content) {
			if listening.MatchString(statement) || slices.ContainsFunc(hostsIn(statement), named) {
				list = append(list, statement)
			}
		}
		return list
	}
	return !slices.Equal(relevant(old), relevant(now))
}

// HostAddresses returns the addresses of the names in the content of /etc/hosts.
func HostAddresses(content []byte) map[string][]netip.Addr {
	addresses := map[string][]netip.Addr{}
	for line := range strings.Lines(string(content)) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		if address, err := netip.ParseAddr(fields[0]); err == nil {
			for _, name := range fields[1:] {
				addresses[name] = append(addresses[name], address)
			}
		}
	}
	return addresses
}
