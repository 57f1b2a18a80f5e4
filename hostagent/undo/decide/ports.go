package decide

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"volant/internal/lazyregexp"
)

// PortUse is a place where configuration names a port on this host, and does not say that it
// listens there.
type PortUse struct {
	Number uint16
	// Option is the first word of the line.
	Option string
	// Addressed says that a host precedes the port. Otherwise only the option says that it is one.
	Addressed bool
}

// NamesServer reports whether the use has a host, or an option such as DB_PORT with a port that is
// unlikely to be there by chance.
func (u PortUse) NamesServer() bool {
	return u.Addressed || (!strings.EqualFold(u.Option, "port") && IsEndpoint(strconv.Itoa(int(u.Number))))
}

var (
	// hostAndPort has the host, the port, and the colon that follows in a container's port mapping.
	hostAndPort = lazyregexp.New(`(\[[0-9a-fA-F:]+\]|[\w.-]+):(\d{1,5})\b(:?)`)
	// portOption has the name of an option for a port, and its value.
	portOption = lazyregexp.New(`(?i)^["']?((?:[\w.-]*[_.-])?port)["']?[\s=:]+["']?(\d{1,5})\b`)
	listening  = lazyregexp.New(`(?i)^[^/:=]*(listen|bind|virtualhost)|--(listen|bind)`)
)

// PortUses returns the uses of ports outside comments. local are the host's names and addresses,
// besides those of the loopback interface.
func PortUses(content []byte, local []string) (uses []PortUse) {
	for line := range strings.Lines(string(content)) {
		if isComment(strings.TrimSpace(line)) {
			continue
		}
		for statement := range strings.FieldsFuncSeq(line, func(r rune) bool { return r == ';' || r == '{' }) {
			uses = append(uses, usesInStatement(strings.TrimSpace(statement), local)...)
		}
	}
	return uses
}

func usesInStatement(statement string, local []string) (uses []PortUse) {
	const maxAddresses = 100
	if !strings.ContainsAny(statement, "123456789") || listening.MatchString(statement) {
		return nil
	}

	add := func(option, port string, addressed bool) {
		if number, err := strconv.ParseUint(port, 10, 16); err == nil {
			uses = append(uses, PortUse{Number: uint16(number), Option: option, Addressed: addressed})
		}
	}
	if match := portOption.FindStringSubmatch(statement); match != nil {
		add(match[1], match[2], false)
	}
	option := statement[:max(strings.IndexAny(statement, " \t=:"), 0)]
	for _, match := range hostAndPort.FindAllStringSubmatch(statement, maxAddresses) {
		if match[3] == "" && IsLocal(strings.Trim(match[1], "[]"), local) {
			add(option, match[2], true)
		}
	}
	return uses
}

// IsLocal reports whether a name or address is of this host. See PortUses for local.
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

// RequiredUnits returns the units without which systemd does not start the unit of a file.
func RequiredUnits(content []byte) (units []string) {
	for line := range strings.Lines(string(content)) {
		option, value, _ := strings.Cut(line, "=")
		if slices.Contains([]string{"BindsTo", "Requires", "Requisite"}, strings.TrimSpace(option)) {
			units = append(units, strings.Fields(value)...)
		}
	}
	return units
}
