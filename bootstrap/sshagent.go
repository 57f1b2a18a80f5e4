package bootstrap

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"volant/internal/platform"
)

// sshAgentTimeout bounds the start of an ssh-agent and each request to it.
const sshAgentTimeout = 5 * time.Second

// SSHAgent is the ssh-agent that the setting ssh_agent names or starts. It is safe for concurrent use.
type SSHAgent struct {
	Socket string
	PID    int // 0 if it was running already

	stop func()

	mu   sync.Mutex        // guards keys, and makes Add one step
	keys map[[2]string]any // decrypted, by text and passphrase
}

// OpenSSHAgent starts executable if setting is "auto". Otherwise setting is the socket of a running
// ssh-agent. Messages are those of ansible-core. The caller closes the result.
func OpenSSHAgent(ctx context.Context, setting, executable string, warn func(string)) (*SSHAgent, error) {
	a := &SSHAgent{Socket: setting, stop: func() {}, keys: map[[2]string]any{}}
	var err error
	if setting == "auto" {
		err = a.start(ctx, executable, warn)
	}
	if err == nil {
		if err = a.request(func(c agent.Agent) error { _, err := c.List(); return err }); err != nil {
			err = fmt.Errorf("Could not communicate with ssh-agent using auth sock '%s': %w", a.Socket, err) //nolint:staticcheck // shown to users
		}
	}
	if err != nil {
		a.Close()
		return nil, err
	}
	return a, nil
}

//nolint:staticcheck // the errors are shown to users
func (a *SSHAgent) start(ctx context.Context, executable string, warn func(string)) error {
	program, err := exec.LookPath(executable)
	if err != nil {
		return fmt.Errorf("SSH_AGENT set to auto, but cannot find ssh-agent binary: %w", err)
	}
	dir, err := socketDir()
	if err != nil {
		return fmt.Errorf("creating a directory for ssh-agent: %w", err)
	}
	a.Socket, a.stop = filepath.Join(dir, "agent.sock"), func() { _ = os.RemoveAll(dir) }
	out, theirs, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("Could not start ssh-agent: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, program, "-D", "-s", "-a", a.Socket) //nolint:gosec // the configured program
	cmd.Stdout = theirs
	cmd.SysProcAttr = platform.KillWithParent() // it holds keys
	err = cmd.Start()
	_ = theirs.Close()
	a.stop = func() {
		cancel()
		_ = cmd.Wait()
		_ = out.Close()
		_ = os.RemoveAll(dir)
	}
	if err != nil {
		return fmt.Errorf("Could not start ssh-agent: %w", err)
	}
	a.PID = cmd.Process.Pid
	const expected = "SSH_AUTH_SOCK" // printed once the socket exists
	got := make([]byte, len(expected))
	_ = out.SetReadDeadline(time.Now().Add(sshAgentTimeout))
	switch _, err := io.ReadFull(out, got); {
	case errors.Is(err, os.ErrDeadlineExceeded):
		warn("Timed out waiting for expected stdout '" + expected + "' from ssh-agent.")
	case err != nil:
		return errors.New("The ssh-agent terminated prematurely.")
	case string(got) != expected:
		warn(fmt.Sprintf("The ssh-agent output %q did not match expected '%s'.", got, expected))
	}
	return nil
}

func (a *SSHAgent) request(do func(agent.Agent) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), sshAgentTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "unix", a.Socket)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(sshAgentTimeout))
	return do(agent.NewClient(conn))
}

// Add gives the agent a private key for lifetime seconds, or indefinitely for 0, unless it already
// has that key.
func (a *SSHAgent) Add(text, passphrase string, lifetime int) (fingerprint string, added bool, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	key := a.keys[[2]string{text, passphrase}]
	if key == nil {
		if key, err = parseKey(text, passphrase); err != nil {
			return "", false, err
		}
		a.keys[[2]string{text, passphrase}] = key
	}
	signer, err := ssh.NewSignerFromKey(key)
	if err != nil {
		return "", false, err
	}
	public := signer.PublicKey()
	err = a.request(func(c agent.Agent) error {
		held, err := c.List()
		if err != nil || slices.ContainsFunc(held, func(k *agent.Key) bool { return bytes.Equal(k.Blob, public.Marshal()) }) {
			return err
		}
		added = true
		seconds := uint32(min(max(lifetime, 0), math.MaxInt32)) //nolint:gosec // bounded
		return c.Add(agent.AddedKey{PrivateKey: key, Comment: fmt.Sprintf("[added by volant: PID=%d]", os.Getpid()), LifetimeSecs: seconds})
	})
	return ssh.FingerprintSHA256(public), added, err
}

// Close ends the agent if OpenSSHAgent started it.
func (a *SSHAgent) Close() { a.stop() }
