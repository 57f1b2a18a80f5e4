package bootstrap

import (
	"fmt"
	"math/rand/v2"
	"os"

	"volant/internal/py/shlex"
)

// smallAgent is a build with this version: a script that runs the test binary. Its upload takes
// many SSH packets but fits into one window, so it does not depend on how fast the host reads.
type smallAgent string

func (a smallAgent) Version() string { return string(a) }

func (a smallAgent) Open(string) (Binary, error) {
	self, err := os.Executable()
	if err != nil {
		return Binary{}, err
	}

	const script = `#!/bin/sh
[ "$2" != --digest ] || exec sha256sum <"$0"
exec %s "$@"
# %s %x
`
	padding := make([]byte, 512<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(padding) // it never fails
	z, d, err := Pack(fmt.Appendf(nil, script, shlex.Quote(self), a, padding), string(a), 1)
	return Binary{Gzip: z, Size: d.Size, SHA256: d.SHA256}, err
}
