package plugins

import (
	"fmt"

	"volant/internal/masking"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

const (
	// secretsKey lists new registered secrets in a frame, in either direction.
	secretsKey = "~secrets"
	// maxSecretBytes bounds the secrets of one frame. The rest follow with the next ones.
	maxSecretBytes = 4 << 20
)

// unsentSecrets returns the registered secrets that the process does not have, and the value of
// p.secretsSent once it has them.
func (p *process) unsentSecrets() (list []any, sent int) {
	sent, size := p.secretsSent, 0
	for _, e := range p.masker.Since(sent) {
		if size > maxSecretBytes {
			break
		}
		sent++
		// Python would mask a host's short secret anywhere, also in the JSON that a callback prints.
		if e.Host == "" || len(e.Text) >= masking.MinLength || !p.callbacks {
			list, size = append(list, e.Text), size+len(e.Text)
		}
	}
	return list, sent
}

// takeSecrets registers the secrets that a frame from the process carries.
func (p *process) takeSecrets(frame *value.Dict) {
	if list, ok := frame.Get(secretsKey); ok {
		p.masker.Register(texts(list)...)
		frame.Delete(secretsKey)
	}
}

// takeSecrets registers the secrets of a module that ansible-core ran over a connection of its own.
// The frame has no list if they do not fit into it.
func (b *bridge) takeSecrets(frame *value.Dict) error {
	err := masking.ErrLimit
	if list, ok := frame.Lookup("texts").(*value.List); ok {
		err = b.r.Masker.RegisterFrom(b.r.Hostname, texts(list)...)
	}
	if err != nil {
		return fmt.Errorf("the module ran, but its result was discarded: %w", err)
	}
	return nil
}

// sendSecrets gives the callbacks the secrets that were registered since the last event.
func (c *Callbacks) sendSecrets() {
	list, sent := c.p.unsentSecrets()
	c.p.secretsSent = sent
	if len(list) == 0 {
		return
	}
	if data, err := pyjson.Encode(value.DictOf("op", "secrets", secretsKey, value.ListOf(list...))); err == nil {
		c.feed.add(data, nil)
	}
}
