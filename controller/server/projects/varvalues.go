package projects

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"go.yaml.in/yaml/v4"
)

// maxVariableFile bounds the size of a file that VariableDigests parses.
const maxVariableFile = 4 << 20

// FileVariable is a variable that group_vars or host_vars defines for a group or host.
type FileVariable struct{ Owner, Name string }

// VariableDigests has a digest of the definitions of each variable.
type VariableDigests map[FileVariable][sha256.Size]byte

// VariableDigests reads the group_vars and host_vars beside the playbooks and inventories of a job.
// It leaves out files that it cannot parse, such as encrypted ones.
func (m *Manager) VariableDigests(p *Project, job string) (VariableDigests, error) {
	j, err := p.Job(job)
	if err != nil {
		return nil, err
	}

	digests := VariableDigests{}
	err = m.state(p.Name).user.Do(func() error {
		var dirs []string
		for _, source := range slices.Concat(j.Inventory, j.Playbook) {
			if !filepath.IsAbs(source.Value) && filepath.IsLocal(filepath.Join(p.Directory, source.Value)) {
				dirs = append(dirs, variableDirsIn(baseOf(p.Path, source.Value))...)
			}
		}

		for _, dir := range slices.Compact(slices.Sorted(slices.Values(dirs))) {
			w := &walk{root: filepath.Join(p.Path, dir), visited: map[[2]uint64]bool{}}
			if err := w.visit("."); err != nil {
				return err
			}
			for _, e := range w.entries {
				if !e.mode.IsRegular() {
					continue
				}
				first, _, _ := strings.Cut(e.path, "/")
				for name, value := range readVariables(filepath.Join(w.root, e.path)) {
					v := FileVariable{ownerOf(first), name}
					digests[v] = sha256.Sum256(fmt.Appendf(nil, "%x %T %[2]v", digests[v], value))
				}
			}
		}
		return nil
	})
	return digests, err
}

// readVariables returns the variables of a file, or nil.
func readVariables(path string) (variables map[string]any) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // it may have become a FIFO
	if err != nil {
		return nil
	}
	defer f.Close() //nolint:errcheck // only read

	text, err := io.ReadAll(io.LimitReader(f, maxVariableFile+1))
	if err != nil || len(text) > maxVariableFile || yaml.Unmarshal(text, &variables) != nil {
		return nil
	}
	return variables
}
