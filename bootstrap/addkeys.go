package bootstrap

import (
	"bytes"
	"os"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

// fileKey is a private key that was read from a file.
type fileKey struct {
	path   string
	key    any
	public ssh.PublicKey
}

// addUsedToAgent adds the key that logged in to the user's ssh-agent if AddKeysToAgent is set, so
// that its passphrase is not asked for again. As in ssh, a refusal by the agent is not an error.
func (a *authenticator) addUsedToAgent() {
	lifetime, confirm, wanted := addKeysToAgent(a.s.addKeys)
	used := a.used.last()
	if !wanted || a.lender == nil || used == nil {
		return
	}
	if cert, ok := used.(*ssh.Certificate); ok {
		used = cert.Key
	}
	for _, k := range a.loaded {
		if !bytes.Equal(k.public.Marshal(), used.Marshal()) {
			continue
		}
		comment := k.path
		if b, err := os.ReadFile(k.path + ".pub"); err == nil {
			if _, c, _, _, err := ssh.ParseAuthorizedKey(b); err == nil && c != "" {
				comment = c
			}
		}
		_ = a.lender.Add(agent.AddedKey{PrivateKey: k.key, Comment: comment, LifetimeSecs: lifetime, ConfirmBeforeUse: confirm})
		return
	}
}

// addKeysToAgent parses the value as "ssh -G" prints it: yes, confirm, a number of seconds, or the
// last two. With "ask", which needs a prompt each time, no key is added.
func addKeysToAgent(v string) (lifetime uint32, confirm, wanted bool) {
	for w := range strings.FieldsSeq(v) {
		switch seconds, err := strconv.ParseUint(w, 10, 32); {
		case w == "yes", w == "true":
			wanted = true
		case w == "confirm":
			confirm, wanted = true, true
		case err == nil && seconds > 0:
			lifetime, wanted = uint32(seconds), true
		}
	}
	return lifetime, confirm, wanted
}
