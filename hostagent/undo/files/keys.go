package files

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/resource"
	"volant/internal/lazyregexp"
)

// maxKeyFile bounds the files that are parsed as authorized keys.
const maxKeyFile = 1 << 20

var keyType = lazyregexp.New(`^(ssh|ecdsa|rsa|sk|webauthn)-[a-z0-9@.-]+$`)

// keyOf returns the public key of a line of an authorized_keys file, or "".
func keyOf(line string) string {
	if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
		return ""
	}
	quoted, typed := false, false
	for word := range strings.FieldsSeq(line) {
		if typed {
			return word
		}
		typed = !quoted && keyType.MatchString(word)
		quoted = quoted != (strings.Count(strings.ReplaceAll(word, `\"`, ""), `"`)%2 == 1)
	}
	return ""
}

// listsKeys reports whether a name is that of authorized keys, such as
// ~/.ssh/authorized_keys2 or /etc/ssh/authorized_keys/alice.
func listsKeys(name string) bool {
	return strings.HasPrefix(filepath.Base(name), "authorized_keys") || strings.HasPrefix(filepath.Base(filepath.Dir(name)), "authorized_keys")
}

// withholdKeys takes the keys that the present file lacks out of the content to restore, unless
// credentials were asked for. It returns ErrNotReversed as withheld if there were any.
func (x *restorer) withholdKeys(r resource.Restoration) (withheld, err error) {
	if r.Credentials || !x.to.regular() || x.to.Unsaved || x.from.sameContent(x.to) || !x.to.Keys && !x.from.Keys {
		return nil, nil
	}
	if x.to.Size > maxKeyFile || x.from.Size > maxKeyFile {
		return nil, fmt.Errorf("%w: the file is too large to compare its SSH keys; use --restore-credentials", resource.ErrNotReversed)
	}
	old, err := io.ReadAll(io.LimitReader(x.content, maxKeyFile))
	if err != nil {
		return nil, fmt.Errorf("reading the old content: %w", err)
	}
	if sum := sha256.Sum256(old); !bytes.Equal(sum[:], x.to.Digest) {
		return nil, errDamaged
	}
	present := map[string]bool{"": true}
	if x.held != nil && x.held.kind() == unix.S_IFREG {
		var now strings.Builder
		f, err := x.held.open(unix.O_RDONLY)
		if err != nil {
			return nil, err
		}
		defer f.Close() //nolint:errcheck // only read
		if _, err := io.Copy(&now, io.LimitReader(f, maxKeyFile)); err != nil {
			return nil, err
		}
		for line := range strings.Lines(now.String()) {
			present[keyOf(line)] = true
		}
	}
	var kept []byte
	revoked := 0
	for line := range strings.Lines(string(old)) {
		if present[keyOf(line)] {
			kept = append(kept, line...)
		} else {
			revoked++
		}
	}
	x.content = bytes.NewReader(kept)
	if revoked == 0 {
		return nil, nil
	}
	sum := sha256.Sum256(kept)
	x.to.Size, x.to.Digest, x.to.Mtime = int64(len(kept)), sum[:], [2]int64{}
	what := fmt.Sprintf("%d SSH keys that the run removed come", revoked)
	if revoked == 1 {
		what = "an SSH key that the run removed comes"
	}
	return fmt.Errorf("%w: %s back only with --restore-credentials", resource.ErrNotReversed, what), nil
}
