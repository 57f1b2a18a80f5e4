package pullcmd

import (
	"context"
	"net"
	"os"
	"slices"
	"strings"
	"time"
)

// Host has the names of this machine.
type Host struct{ node, Full string }

// resolving is the timeout for looking up the domain name.
const resolving = 5 * time.Second

// ThisHost finds the names of this machine.
func ThisHost(ctx context.Context, fullName func(string) (string, bool)) *Host {
	node, _ := os.Hostname()
	h := &Host{node: node, Full: node}
	if name, ok := fullName(node); ok {
		h.Full = name
		return h
	}
	ctx, cancel := context.WithTimeout(ctx, resolving)
	defer cancel()
	addresses, err := net.DefaultResolver.LookupHost(ctx, node)
	if err != nil || len(addresses) == 0 {
		return h
	}
	names, _ := net.DefaultResolver.LookupAddr(ctx, addresses[0]) // without one, the name stays
	if i := slices.IndexFunc(names, func(n string) bool { return strings.Contains(strings.TrimSuffix(n, "."), ".") }); i >= 0 {
		h.Full = strings.TrimSuffix(names[i], ".")
	}
	return h
}

// limit matches this machine in any inventory.
func (h *Host) limit() string {
	names := []string{"localhost"}
	for _, n := range []string{h.Full, h.node} {
		short, _, _ := strings.Cut(n, ".")
		for _, n := range []string{n, short} {
			if n != "" && !slices.Contains(names, n) {
				names = append(names, n)
			}
		}
	}
	return strings.Join(append(names, "127.0.0.1"), ",")
}
