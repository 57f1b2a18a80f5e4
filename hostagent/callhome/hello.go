package callhome

import (
	"os"
	"os/user"
	"strings"

	"volant/internal/shorten"
	"volant/wire/outbound"
)

// maxName bounds the texts that describe a host.
const maxName = 253

// Hello returns the description of this host for a server.
func Hello(release string) outbound.Hello {
	name, err := os.Hostname()
	if err != nil || name == "" {
		name = "localhost"
	}
	h := outbound.Hello{Name: shorten.Text(name, maxName, ""), Release: release, User: "root", Streams: true}
	if u, err := user.Current(); err == nil {
		h.User = u.Username
	}
	text, _ := os.ReadFile("/etc/os-release") // a host without it has no name for its system
	for line := range strings.Lines(string(text)) {
		if v, ok := strings.CutPrefix(strings.TrimSpace(line), "PRETTY_NAME="); ok {
			h.System = strings.Trim(v, `"'`)
			h.System = shorten.Text(h.System, maxName, "")
		}
	}
	return h
}
