package home

import (
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"
)

// CallsFile has the servers that the agent calls.
const CallsFile = "calls.json"

// Call is a server that the agent connects to, because the host accepts no inbound connections.
type Call struct {
	Addresses []string          `json:"addresses"` // of its relay: host:port
	Relay     ed25519.PublicKey `json:"relay"`     // the key that the relay has to prove
	// Controllers are the keys of the server's runs. The connection renews their leases.
	Controllers []Called `json:"controllers"`
	// Token admits the agent on first contact. It is kept, since an image may be made of this host.
	Token string `json:"token,omitempty"`
	// Proxy is the URL of an HTTP proxy that leads to the relay. It may contain a password.
	Proxy string `json:"proxy,omitempty"`
	// OverSSH is set if a controller that logged in over SSH requested the call. That controller's SSH access
	// is still checked.
	OverSSH bool `json:"over_ssh,omitempty"`
	// Restricted says that Controllers are only some of the server's; see ReplaceKeys.
	Restricted bool `json:"restricted,omitempty"`
}

// Called is a controller whose server the agent calls.
type Called struct {
	Key  ed25519.PublicKey `json:"key"`
	Name string            `json:"name,omitempty"`
}

// Check returns an error for an invalid call.
func (c *Call) Check() error {
	if len(c.Addresses) == 0 || len(c.Relay) != ed25519.PublicKeySize || len(c.Controllers) == 0 {
		return errors.New("a server entry requires an address, a relay key and a controller key")
	}
	for _, k := range c.Controllers {
		if len(k.Key) != ed25519.PublicKeySize {
			return errors.New("the key of a controller has the wrong length")
		}
	}
	return nil
}

// Calls are the servers that the agent calls.
func (h Home) Calls() ([]Call, error) {
	b, err := os.ReadFile(h.Path(CallsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the list of servers: %w", err)
	}
	var list []Call
	if err := json.Unmarshal(b, &list); err != nil {
		return nil, fmt.Errorf("reading the list of servers: %w", err)
	}
	return slices.DeleteFunc(list, func(c Call) bool { return c.Check() != nil }), nil
}

// AddCall adds a server to call, or replaces its entry. Other controllers of the same server stay.
func (h Home) AddCall(c Call) error {
	if err := c.Check(); err != nil {
		return err
	}
	list, err := h.Calls()
	if err != nil {
		list = nil // damaged
	}
	for _, o := range list {
		if !o.Relay.Equal(c.Relay) {
			continue
		}
		if c.OverSSH { // a controller does not know the host's proxy
			c.Proxy = o.Proxy
		}
		c.OverSSH, c.Restricted = c.OverSSH && o.OverSSH, c.Restricted || o.Restricted
		for _, k := range o.Controllers {
			if !slices.ContainsFunc(c.Controllers, func(n Called) bool { return n.Key.Equal(k.Key) }) {
				c.Controllers = append(c.Controllers, k)
			}
		}
	}
	list = slices.DeleteFunc(list, func(o Call) bool { return o.Relay.Equal(c.Relay) })
	return h.saveCalls(append(list, c))
}

// forgetCalls removes the servers that a controller requested over SSH, since that controller knows a
// different host. It keeps those that the host was enrolled to call, as images are.
func (h Home) forgetCalls() error {
	list, err := h.Calls()
	if err != nil || len(list) == 0 {
		return err
	}
	if err := ForgetJoin(h); err != nil {
		return err
	}
	return h.saveCalls(slices.DeleteFunc(list, func(c Call) bool { return c.OverSSH }))
}

// endCalls forgets controllers that were revoked, and servers that have no other.
func (h Home) endCalls(revoked func(Controller) bool) error {
	list, err := h.Calls()
	if err != nil || len(list) == 0 {
		return err
	}
	for i := range list {
		list[i].Controllers = slices.DeleteFunc(list[i].Controllers, func(k Called) bool {
			return revoked(Controller{Key: k.Key, Name: k.Name, Local: true})
		})
	}
	return h.saveCalls(slices.DeleteFunc(list, func(c Call) bool { return len(c.Controllers) == 0 }))
}

func (h Home) saveCalls(list []Call) error {
	b, err := json.MarshalIndent(list, "", "  ")
	if err != nil {
		return fmt.Errorf("writing the list of servers: %w", err)
	}
	return writeFile(h.Path(CallsFile), b)
}

// Renew renews the leases of a server's controllers while the agent is connected to it.
func (h Home) Renew(c Call) error {
	return h.changeControllers(func(list []Controller) []Controller {
		if calls, err := h.Calls(); err == nil { // controllers come and go while the connection lasts
			if i := slices.IndexFunc(calls, func(o Call) bool { return o.Relay.Equal(c.Relay) }); i >= 0 {
				c = calls[i]
			}
		}
		return c.renew(list)
	})
}

func (c *Call) renew(list []Controller) []Controller {
	now := time.Now().UTC().Truncate(time.Second)
	for _, k := range c.Controllers {
		i := slices.IndexFunc(list, func(o Controller) bool { return o.Key.Equal(k.Key) })
		switch {
		case i >= 0:
			list[i].Expires = now.Add(DefaultLease)
		case !c.OverSSH:
			list = append(list, Controller{Key: k.Key, Name: k.Name, Local: true, Renewed: now, Expires: now.Add(DefaultLease)})
		}
	}
	return list
}

// JoinedFile holds the last answer of each server.
const JoinedFile = "called.json"

// Joined is what a server answered to the agent.
type Joined struct {
	Relay   ed25519.PublicKey `json:"relay"`
	Name    string            `json:"name,omitempty"` // of this host there
	Refused string            `json:"refused,omitempty"`
	At      time.Time         `json:"at"`
	// Renamed says why the host did not get its own name.
	Renamed string `json:"renamed,omitempty"`
	// LinkUnused says that the host had already enrolled with another link.
	LinkUnused bool `json:"link_unused,omitempty"`
	// Temporary says that the refusal is due to an error of the server.
	Temporary bool `json:"temporary,omitempty"`
}

// SaveJoined saves a server's answer.
func (h Home) SaveJoined(j Joined) error {
	list := slices.DeleteFunc(h.readJoined(), func(o Joined) bool { return o.Relay.Equal(j.Relay) })
	b, err := json.MarshalIndent(append(list, j), "", "  ")
	if err != nil {
		return fmt.Errorf("saving the server's response: %w", err)
	}
	return writeFile(h.Path(JoinedFile), b)
}

// Joined returns a server's last answer, or nil if there is none yet.
func (h Home) Joined(relay ed25519.PublicKey) *Joined {
	for _, j := range h.readJoined() {
		if j.Relay.Equal(relay) {
			return &j
		}
	}
	return nil
}

func (h Home) readJoined() (list []Joined) {
	b, err := os.ReadFile(h.Path(JoinedFile))
	if err != nil || json.Unmarshal(b, &list) != nil {
		return nil
	}
	return list
}
