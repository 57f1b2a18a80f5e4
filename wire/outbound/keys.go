package outbound

import (
	"crypto/ed25519"

	"volant/wire/session"
)

// KeyList names the controllers of a server that an agent is to serve.
type KeyList struct {
	Controllers []Controller `json:"controllers"`
	// Restricted says that the server keeps some of its controllers from some hosts.
	Restricted bool `json:"restricted,omitempty"`
}

// Controller is a key that an agent is to serve.
type Controller struct {
	Key  []byte `json:"key"`
	Name string `json:"name"`
}

// SignedKeys follows the Welcome as a line of JSON, and again whenever the list changes. It is
// signed by a controller that the agent already serves, so the relay's key alone opens no host.
type SignedKeys struct {
	List      []byte            `json:"list"` // a KeyList as JSON
	Signer    ed25519.PublicKey `json:"signer"`
	Signature []byte            `json:"signature"`
	Vouchers  []session.Voucher `json:"vouchers,omitempty"` // for the signer, by other servers
}

// MaxSignedKeys bounds a SignedKeys, in bytes.
const MaxSignedKeys = 256 << 10

// SignKeys signs a list for the connection whose Hello had the nonce.
func SignKeys(key ed25519.PrivateKey, nonce string, list []byte) SignedKeys {
	return SignedKeys{List: list, Signer: key.Public().(ed25519.PublicKey), Signature: ed25519.Sign(key, signedText(nonce, list))}
}

// Valid reports whether the signer made the list for the connection with the nonce.
func (s *SignedKeys) Valid(nonce string) bool {
	return len(s.Signer) == ed25519.PublicKeySize && ed25519.Verify(s.Signer, signedText(nonce, s.List), s.Signature)
}

// signedText ends with the list, which as JSON has no NUL: an agent chooses the nonce.
func signedText(nonce string, list []byte) []byte {
	return append([]byte("volant controller keys\x00"+nonce+"\x00"), list...)
}
