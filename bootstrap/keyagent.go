package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"volant/internal/unixsock"
)

// KeyAgent lets the system's ssh log in with a private key that stays in the memory of this process.
type KeyAgent struct {
	Socket    string // for SSH_AUTH_SOCK
	PublicKey string // a file for ssh's option -i

	stop func()
}

// NewKeyAgent serves the key to processes of this user until Close.
func NewKeyAgent(text, passphrase string) (*KeyAgent, error) {
	key, err := parseKey(text, passphrase)
	if err != nil {
		return nil, fmt.Errorf("reading the private key: %w", err)
	}
	signer, err := ssh.NewSignerFromKey(key)
	if err != nil {
		return nil, fmt.Errorf("reading the private key: %w", err)
	}
	ring := agent.NewKeyring()
	if err := ring.Add(agent.AddedKey{PrivateKey: key}); err != nil {
		return nil, fmt.Errorf("reading the private key: %w", err)
	}
	dir, err := os.MkdirTemp("", "volant-key-")
	if err != nil {
		return nil, fmt.Errorf("creating a socket for ssh: %w", err)
	}
	a := &KeyAgent{Socket: filepath.Join(dir, "agent"), PublicKey: filepath.Join(dir, "key.pub")}
	var l *net.UnixListener
	if err = os.WriteFile(a.PublicKey, ssh.MarshalAuthorizedKey(signer.PublicKey()), 0o600); err == nil {
		l, err = unixsock.Listen(a.Socket)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("creating a socket for ssh: %w", err), os.RemoveAll(dir))
	}
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	serving.Go(func() { // ends when the listener is closed
		for {
			c, err := unixsock.Accept(l)
			if err != nil {
				return
			}
			serving.Go(func() { // ends with the connection
				defer context.AfterFunc(ctx, func() { _ = c.Close() })()
				_ = agent.ServeAgent(ring, c)
				_ = c.Close()
			})
		}
	})
	a.stop = func() {
		cancel()
		_ = l.Close()
		serving.Wait()
		_ = os.RemoveAll(dir)
	}
	return a, nil
}

// Close stops serving the key and removes the files.
func (a *KeyAgent) Close() { a.stop() }
