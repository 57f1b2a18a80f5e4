package system

import (
	"bytes"
	"context"
	"io"
	"syscall"

	"volant/hostagent/undo/files"
	"volant/hostagent/undo/resource"
	"volant/wire"
)

// Files wraps the kind of files. Of the files that Owns names, the result reads and restores only the
// attributes, so that their content is never rolled back as a whole.
func Files(plain resource.Kind) resource.Kind { return fileKind{plain} }

type fileKind struct{ resource.Kind }

func (k fileKind) Read(ctx context.Context, name string, content io.Writer) (resource.State, error) {
	if !Owns(name) {
		return k.Kind.Read(ctx, name, content)
	}
	state, err := k.Kind.Read(ctx, name, nil)
	return files.WithoutContent(state), err
}

func regular(s resource.State) bool { return files.Mode(s)&syscall.S_IFMT == syscall.S_IFREG }

func (k fileKind) Restore(ctx context.Context, r resource.Restoration) error {
	if !Owns(r.Name) {
		return k.Kind.Restore(ctx, r)
	}
	if regular(r.To) && !regular(r.From) {
		return notReversed("account files are not restored as a whole")
	}
	if r.Check {
		return nil
	}
	if r.Name != lockFile {
		unlock, err := lockAccounts(ctx)
		if err != nil {
			return err
		}
		defer unlock()
	}
	now, err := k.Kind.Read(ctx, r.Name, nil)
	switch {
	case err != nil:
		return err
	case !files.WithoutContent(now).Equal(r.From):
		return conflict("it changed during the undo")
	case regular(r.To):
		r.To = files.WithContentOf(r.To, now)
	case regular(now) && files.Size(now) > 0:
		return conflict("it still has entries")
	}
	r.From = now
	return k.Kind.Restore(ctx, r)
}

// compareAttributes lists the account files whose attributes differ. A backup that was written anew has those of its file.
func compareAttributes(before, after snapshot) (list []resource.Observation) {
	for _, file := range accountFiles {
		for _, name := range []string{file, file + "-"} {
			a, b := before[name], after[name]
			rewritten := name != file && b.Exists && (!bytes.Equal(a.Data, b.Data) || !bytes.Equal(before[file].Data, after[file].Data))
			if !rewritten && !a.attributes.Equal(b.attributes) {
				list = append(list, resource.Observation{Kind: wire.ChangeFile, Name: name, Before: a.attributes, After: b.attributes})
			}
		}
	}
	return list
}
