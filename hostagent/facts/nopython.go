package facts

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/internal/fileio"
)

// incomplete handles facts that cannot be gathered natively. It returns a *HandBack if the Python
// module can take over. Otherwise it notes what is missing and returns nil.
func (r *run) incomplete(what string, cause error) error {
	if !r.host.NoPython || r.ctx.Err() != nil {
		if back := (*HandBack)(nil); errors.As(cause, &back) {
			return back
		}
		return &HandBack{Reason: fmt.Sprintf("collecting %s: %v", what, cause)}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.missing = append(r.missing, fmt.Sprintf("%s (%v)", what, cause))
	return nil
}

// warnOfMissing adds one warning for everything that incomplete has noted.
func (r *run) warnOfMissing() {
	if len(r.missing) > 0 {
		slices.Sort(r.missing)
		r.warn("Some facts are missing or incomplete because the Python setup module cannot run: %s.", strings.Join(r.missing, "; "))
	}
}

// shellBits is the word size of the system's programs, from the ELF header of its shell.
func shellBits() string {
	if f, err := fileio.Open("/bin/sh"); err == nil {
		defer func() { _ = f.Close() }()
		var head [5]byte
		if n, _ := f.Read(head[:]); n == len(head) && string(head[:4]) == "\x7fELF" {
			return strconv.Itoa(32 * int(head[4]))
		}
	}
	return strconv.Itoa(strconv.IntSize)
}

// resolveName is socket.getfqdn() with DNS as the only name service besides /etc/hosts.
func resolveName(ctx context.Context, node string) string {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	addresses, _ := net.DefaultResolver.LookupHost(ctx, node)
	if len(addresses) == 0 {
		return node
	}
	names, _ := net.DefaultResolver.LookupAddr(ctx, addresses[0])
	for _, name := range names {
		if name = strings.TrimSuffix(name, "."); strings.Contains(name, ".") {
			return name
		}
	}
	return node
}
