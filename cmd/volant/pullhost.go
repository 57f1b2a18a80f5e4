package main

import (
	"context"
	"net"
	"os"
	"slices"
	"strings"
	"time"
)

// pullHost is what this machine is called.
type pullHost struct{ node, full string }

// resolving is how long the name service may take to tell the domain.
const resolving = 5 * time.Second

// thisHost finds the names of this machine.
func thisHost(ctx context.Context, fullName func(string) (string, bool)) *pullHost {
	node, _ := os.Hostname()
	h := &pullHost{node: node, full: node}
	if name, ok := fullName(node); ok {
		h.full = name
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
		h.full = strings.TrimSuffix(names[i], ".")
	}
	return h
}

// limit matches this machine in any inventory.
func (h *pullHost) limit() string {
	names := []string{"localhost"}
	for _, n := range []string{h.full, h.node} {
		short, _, _ := strings.Cut(n, ".")
		for _, n := range []string{n, short} {
			if n != "" && !slices.Contains(names, n) {
				names = append(names, n)
			}
		}
	}
	return strings.Join(append(names, "127.0.0.1"), ",")
}
