package system

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/internal/filelock"
)

const storeRoot = "/var/lib/selinux"

// packagePriorities are those of the modules that belong to the distribution's packages.
var packagePriorities = []string{"100", "200"}

// policyStore is the name of a store of libsemanage, such as "targeted".
type policyStore string

// localPolicy has the files that administrators change in a store, by their relative paths.
type localPolicy map[string][]byte

// unbuilt is in a store while it has settings from which the policy has not been compiled yet.
type unbuilt struct {
	Commit []byte      // libsemanage's counter of transactions
	Built  localPolicy // the settings of the compiled policy
}

func (s policyStore) active(file string) string {
	return filepath.Join(storeRoot, string(s), "active", file)
}

func (s policyStore) marker() string { return s.active("../volant-undo.unbuilt") }

func (s policyStore) commit() []byte {
	f, _ := readSmall(s.active("commit_num")) // reading the settings reports the error
	return f.Data
}

func (s policyStore) read() (localPolicy, error) {
	local := localPolicy{}
	root := s.active("")
	err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		file := strings.TrimPrefix(path, root+"/")
		module, ofModule := strings.CutPrefix(file, "modules/")
		switch {
		case err != nil:
			return err
		case ofModule && slices.Contains(packagePriorities, module):
			return filepath.SkipDir
		case e.IsDir(), !ofModule && filepath.Ext(file) != ".local":
			return nil
		}
		f, err := readSmall(path)
		local[file] = f.Data
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the policy store: %w", err)
	}
	return local, nil
}

// effective returns the settings of the compiled policy. They differ from those in the store only
// after an undo was killed, whose repetition then finds its work still to do.
func (s policyStore) effective() (localPolicy, error) {
	marker, _ := readSmall(s.marker()) // there usually is none
	if pending, err := decode[unbuilt](marker.Data); err == nil && len(marker.Data) > 0 && bytes.Equal(pending.Commit, s.commit()) {
		return pending.Built, nil
	}
	return s.read()
}

// replace gives the store other settings, and compiles and loads the policy. If that fails, the
// store keeps the settings of the compiled policy.
func (s policyStore) replace(ctx context.Context, wanted localPolicy) error {
	built, err := s.effective()
	if err != nil {
		return err
	}
	marker := smallFile{Exists: true, Mode: 0o600, Data: encode(unbuilt{Commit: s.commit(), Built: built})}
	if err := marker.write(ctx, s.marker(), resource.State{}); err != nil {
		return err
	}

	if err = s.write(ctx, wanted); err == nil {
		err = s.build(ctx)
	}
	if err != nil {
		if errBack := s.write(ctx, built); errBack != nil {
			return errors.Join(err, errBack)
		}
	}
	return errors.Join(err, os.Remove(s.marker()))
}

func (s policyStore) build(ctx context.Context) error {
	// --refresh links the modules only if they have changed. It needs libsemanage 3.5.
	if act(ctx, "semodule", "--store", string(s), "--refresh") == nil {
		return nil
	}
	argv := []string{"semodule", "--store", string(s), "--build"}
	if _, err := os.Stat(s.active("disable_dontaudit")); err == nil {
		argv = append(argv, "--disable_dontaudit")
	}
	return act(ctx, argv...)
}

// write replaces the local files under the lock that libsemanage takes for a transaction.
func (s policyStore) write(ctx context.Context, wanted localPolicy) error {
	lock, err := os.OpenFile(s.active("../semanage.trans.LOCK"), os.O_RDONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer lock.Close() //nolint:errcheck // only locked

	if err := filelock.TryLock(lock); err != nil {
		return fmt.Errorf("locking the policy store: %w", err)
	}
	now, err := s.read()
	if err != nil {
		return err
	}

	put := func(file string, data []byte) error {
		if err := os.MkdirAll(filepath.Dir(s.active(file)), 0o700); err != nil {
			return err
		}
		f, err := readSmall(s.active(file))
		if err != nil {
			return err
		}
		if !f.Exists {
			f = smallFile{Exists: true, Mode: 0o600}
		}
		f.Data = data
		return f.write(ctx, s.active(file), resource.State{})
	}
	for file := range now {
		switch _, stays := wanted[file]; {
		case stays:
		case strings.HasPrefix(file, "modules/disabled/"):
			err = errors.Join(err, os.Remove(s.active(file)))
		case strings.HasPrefix(file, "modules/"):
			err = errors.Join(err, os.Remove(s.active(file)))
			_ = os.Remove(filepath.Dir(s.active(file))) // it fails until the module's last file is gone
		default: // libsemanage would leave the copy of a missing file in /etc/selinux
			err = errors.Join(err, put(file, nil))
		}
	}
	for file, data := range wanted {
		if old, exists := now[file]; filepath.IsLocal(file) && (!exists || !bytes.Equal(old, data)) {
			err = errors.Join(err, put(file, data))
		}
	}
	return err
}
