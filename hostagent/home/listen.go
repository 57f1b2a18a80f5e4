package home

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"

	"volant/hostagent/limits"
)

// ListenSettings are the port, address and limits of the last enrollment, for the agent's next
// start.
type ListenSettings struct {
	Port   int    `json:"port,omitempty"`
	Listen string `json:"listen,omitempty"`
	// Unneeded is set if Listen is "none" only because every controller stays inside SSH.
	Unneeded bool `json:"unneeded,omitempty"`

	Limits limits.Limits `json:"limits,omitzero"`
}

func (h Home) saveListenSettings(w ListenSettings) error {
	b, err := json.Marshal(w)
	if err != nil {
		return fmt.Errorf("recording the enrollment: %w", err)
	}
	return writeFile(h.Path("serve.json"), b)
}

// ListenSettings reads them. Without a readable file they are empty.
func (h Home) ListenSettings() (w ListenSettings) {
	if b, err := os.ReadFile(h.Path("serve.json")); err == nil {
		_ = json.Unmarshal(b, &w)
	}
	return w
}

// HasAddress reports whether an IP address is one of this host's now.
func HasAddress(address string) bool {
	c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(address)})
	if err == nil {
		_ = c.Close()
	}
	return !errors.Is(err, syscall.EADDRNOTAVAIL)
}

// SavePort records the agent's UDP port for its next start.
func (h Home) SavePort(port int) error {
	return writeFile(h.Path("port"), []byte(strconv.Itoa(port)+"\n"))
}

// SavedPort is that port, or 0.
func (h Home) SavedPort() int {
	b, err := os.ReadFile(h.Path("port"))
	if err != nil {
		return 0
	}
	port, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil || port <= 0 || port >= 65536 {
		return 0
	}
	return port
}

// ErrListenSettings is the cause of an enrollment that fails because of its port or address.
var ErrListenSettings = errors.New("cannot listen as configured")

// checkListen returns an error if no agent could bind the address and port, so that s is not
// stopped for one that cannot start. s may be nil.
func checkListen(address string, port int, s *Serving) error {
	if address == "none" {
		return nil
	}
	ip := net.ParseIP(address)
	if address != "" && ip == nil {
		return fmt.Errorf("%w: agent_listen is not an address: %q", ErrListenSettings, address)
	}
	if port == 0 || (s != nil && s.Port == port) {
		return nil
	}
	c, err := net.ListenUDP("udp", &net.UDPAddr{IP: ip, Port: port})
	if err == nil {
		return c.Close()
	}
	mayBeReleased := s == nil && errors.Is(err, syscall.EADDRINUSE) // by an agent that is exiting
	if mayBeReleased || errors.Is(err, syscall.EADDRNOTAVAIL) {     // an agent waits for its address
		return nil
	}
	return fmt.Errorf("%w: binding agent_port: %w", ErrListenSettings, err)
}
