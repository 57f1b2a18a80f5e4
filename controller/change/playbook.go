package change

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"

	"volant/internal/fileio"
)

// Identify sets wire.UndoScope.PlaybookID and PlaybookSum, by which hosts recognize a repetition of
// the run. origin is its job, or else where its playbooks are. Call it before Scope. t may be nil.
func (t *Tracker) Identify(origin string, playbooks []string) {
	if t == nil || t.Off != "" {
		return
	}
	id := sha256.Sum256([]byte(origin))
	t.scope.PlaybookID = shortDigest(id[:])
	t.scope.PlaybookSum = playbookSum(playbooks)
}

// playbookSum is the same in every copy of a project. It is 0 unless all playbooks are files.
func playbookSum(playbooks []string) int64 {
	const limit = 1 << 20
	if len(playbooks) == 0 {
		return 0
	}

	sum := sha256.New()
	for _, file := range playbooks {
		info, err := os.Stat(file)
		if err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
			return 0
		}
		sum.Write(fmt.Appendf(nil, "%q %d\n", filepath.Base(file), info.Size()))
		if fileio.CopyFile(sum, file, limit) != nil {
			return 0
		}
	}
	return shortDigest(sum.Sum(nil))
}

func shortDigest(sum []byte) int64 {
	return int64(binary.BigEndian.Uint64(sum) >> 1) //nolint:gosec // it has 63 bits
}
