package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"io"

	"golang.org/x/crypto/ssh"
)

// maxTries is how often a passphrase is asked for, as NumberOfPasswordPrompts.
const maxTries = 3

// unlocked is a decrypted key, or why it could not be decrypted. It lasts for the run, so
// that the user is asked once for a thousand hosts.
type unlocked struct {
	signer ssh.Signer // nil: nobody could say the passphrase
	key    any        // the private key itself
	why    string
}

// unlock decrypts a private key with the passphrase that is set, or that the
// user says. why is for the message where that fails.
func (a *authenticator) unlock(path string, pem []byte) (signer ssh.Signer, why string) {
	if a.s.passphrase != "" {
		key, signer, err := decrypt(pem, a.s.passphrase)
		if err == nil {
			a.loaded = append(a.loaded, fileKey{path, key, signer.PublicKey()})
			return signer, ""
		}
		return nil, fmt.Sprintf("Load key %q: incorrect passphrase supplied to decrypt private key", path)
	}
	if a.ask == nil || a.s.batch {
		return nil, fmt.Sprintf("The key %s needs a passphrase, and Volant cannot prompt for it here. Add the key to ssh-agent with ssh-add.", path)
	}
	a.shared.keyMu.Lock()
	defer a.shared.keyMu.Unlock()
	if k := a.shared.keys[path]; k != nil {
		a.unlocked(path, k)
		return k.signer, k.why
	}
	k := &unlocked{why: fmt.Sprintf("Load key %q: incorrect passphrase supplied to decrypt private key", path)}
	for range maxTries {
		said, err := a.ask(a.ctx, fmt.Sprintf("Enter passphrase for key '%s': ", path))
		if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
			return nil, k.why // another host may ask again
		}
		if err != nil || said == "" {
			k.why = fmt.Sprintf("The key %s needs a passphrase, and Volant cannot prompt for it here. Add the key to ssh-agent with ssh-add.", path)
			break
		}
		if k.key, k.signer, err = decrypt(pem, said); err == nil {
			break
		}
	}
	if a.shared.keys == nil {
		a.shared.keys = map[string]*unlocked{}
	}
	a.shared.keys[path] = k
	a.unlocked(path, k)
	return k.signer, k.why
}

// unlocked notes a key that AddKeysToAgent may be about.
func (a *authenticator) unlocked(path string, k *unlocked) {
	if k.signer != nil {
		a.loaded = append(a.loaded, fileKey{path, k.key, k.signer.PublicKey()})
	}
}

// decrypt reads an encrypted private key.
func decrypt(pem []byte, passphrase string) (key any, signer ssh.Signer, err error) {
	if key, err = ssh.ParseRawPrivateKeyWithPassphrase(pem, []byte(passphrase)); err != nil {
		return nil, nil, err
	}
	if signer, err = ssh.NewSignerFromKey(key); err != nil {
		return nil, nil, err
	}
	return key, signer, nil
}

// lockedKey is an encrypted key whose passphrase is asked for when the host wants
// a signature of it: for a key that no host takes nobody is asked.
type lockedKey struct {
	a      *authenticator
	path   string
	pem    []byte
	public ssh.PublicKey
}

var _ ssh.AlgorithmSigner = (*lockedKey)(nil)

// PublicKey implements ssh.Signer.
func (k *lockedKey) PublicKey() ssh.PublicKey { return k.public }

// Sign implements ssh.Signer.
func (k *lockedKey) Sign(rand io.Reader, data []byte) (*ssh.Signature, error) {
	return k.SignWithAlgorithm(rand, data, "")
}

// SignWithAlgorithm implements ssh.AlgorithmSigner.
func (k *lockedKey) SignWithAlgorithm(rand io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	signer, why := k.a.unlock(k.path, k.pem)
	if signer == nil {
		k.a.notes = append(k.a.notes, why)
		return nil, errors.New(why)
	}
	if s, ok := signer.(ssh.AlgorithmSigner); ok && algorithm != "" {
		return s.SignWithAlgorithm(rand, data, algorithm)
	}
	return signer.Sign(rand, data)
}
