package bootstrap

import (
	"bytes"
	"os"

	"golang.org/x/crypto/ssh"

	"volant/internal/fileio"
)

// maxKeyFile bounds the file of a key or certificate, in bytes.
const maxKeyFile = 1 << 20

// readPublicKey returns the public key or certificate in the file path or else in path.pub, as ssh
// looks for them. It returns nil if there is none.
func readPublicKey(path string) ssh.PublicKey {
	for _, file := range []string{path, path + ".pub"} {
		if st, err := os.Stat(file); err != nil || !st.Mode().IsRegular() { // a pipe would block
			continue
		}
		var text bytes.Buffer
		if fileio.CopyFile(&text, file, maxKeyFile) != nil {
			continue
		}
		if key, _, _, _, err := ssh.ParseAuthorizedKey(text.Bytes()); err == nil {
			return key
		}
	}
	return nil
}

// asCertificate returns nil unless key is a certificate. Those of an ssh-agent have another type.
func asCertificate(key ssh.PublicKey) *ssh.Certificate {
	if key == nil {
		return nil
	}
	parsed, _ := ssh.ParsePublicKey(key.Marshal()) // nil for a type that only ssh knows
	cert, _ := parsed.(*ssh.Certificate)
	return cert
}
