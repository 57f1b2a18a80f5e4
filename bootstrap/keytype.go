package bootstrap

import (
	"bytes"
	"crypto/rsa"
	"encoding/pem"
	"io"
	"os"
	"slices"

	"golang.org/x/crypto/ssh"
)

// unsupportedKey names a private key that only the ssh program can use. If there are other keys, the
// built-in client tries those first.
func unsupportedKey(set *settings) string {
	if !set.publicKey {
		return ""
	}
	others := set.authSock != ""
	name := ""
	for _, id := range set.identities {
		switch kind := keyUse(id.path); {
		case kind == usable:
			others = true
		case kind != absent && name == "":
			name = kind + " " + id.path
		}
	}
	if name != "" && others && set.password == "" {
		set.otherKey = name
		return ""
	}
	return name
}

// Results of keyUse. Any other result is the reason why the built-in client cannot use the key.
const (
	absent = ""
	usable = "usable"
)

// keyUse reports whether the built-in client can use a private key.
func keyUse(path string) string {
	if path == givenKeyFile {
		return usable
	}
	st, err := os.Stat(path)
	if err != nil || !st.Mode().IsRegular() {
		return absent
	}
	return useOf(path)
}

// useOf determines the type of a key file, even if it is encrypted.
func useOf(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return usable // a later message tells why it is not
	}
	defer func() { _ = f.Close() }()
	b, err := io.ReadAll(io.LimitReader(f, 1<<20))
	if err != nil {
		return usable
	}
	block, _ := pem.Decode(b)
	switch {
	case block == nil:
		return usable
	case block.Type == "ENCRYPTED PRIVATE KEY", block.Type == "DSA PRIVATE KEY":
		return "the key"
	case block.Type != "OPENSSH PRIVATE KEY":
		return usable
	}
	rest, ok := bytes.CutPrefix(block.Bytes, []byte("openssh-key-v1\x00"))
	var head struct {
		Cipher, KDF, Options string
		Count                uint32
		Public               []byte
		Rest                 []byte `ssh:"rest"`
	}
	var public struct {
		Type string
		Rest []byte `ssh:"rest"`
	}
	if !ok || ssh.Unmarshal(rest, &head) != nil || ssh.Unmarshal(head.Public, &public) != nil {
		return usable
	}
	switch public.Type {
	case ssh.KeyAlgoSKED25519, ssh.KeyAlgoSKECDSA256:
		return "the FIDO key"
	case ssh.KeyAlgoRSA, ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521:
		if slices.Contains([]string{"none", "aes256-ctr", "aes256-cbc"}, head.Cipher) {
			return usable
		}
	}
	return "the key"
}

// rsaBits returns the length of an RSA key or certificate, and 0 for other types.
func rsaBits(key ssh.PublicKey) int {
	if cert, ok := key.(*ssh.Certificate); ok {
		key = cert.Key
	}
	if k, ok := key.(ssh.CryptoPublicKey); ok {
		if r, ok := k.CryptoPublicKey().(*rsa.PublicKey); ok {
			return r.N.BitLen()
		}
	}
	return 0
}
