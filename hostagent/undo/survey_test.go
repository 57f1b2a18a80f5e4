package undo

import (
	"testing"

	"golang.org/x/sys/unix"

	"volant/hostagent/undo/decide"
	"volant/wire"
)

func TestReadOnlyFilesStay(t *testing.T) {
	for name, c := range map[string]struct {
		readOnly                    string
		link, mount, lockout, stays bool
	}{
		"writable":                      {},
		"read-only":                     {readOnly: "/etc/app/env", stays: true},
		"link to a read-only file":      {readOnly: "/etc/app/env", link: true},
		"link in a read-only directory": {readOnly: "/etc/app", link: true, stays: true},
		"the run changed a mount":       {readOnly: "/etc/app/env", mount: true},
		"lockout revert":                {readOnly: "/etc/app/env", lockout: true},
	} {
		file := decide.Item{Key: decide.Key{Kind: wire.ChangeFile, Name: "/etc/app/env"}, Link: c.link}
		p := &plan{sim: &undoer{}, host: decide.Host{Options: decide.Options{Lockout: c.lockout}, Items: []decide.Item{file}}}
		if c.mount {
			p.host.Items = append(p.host.Items, decide.Item{Key: decide.Key{Kind: wire.ChangeMount, Name: "/etc/app"}})
		}

		addReadOnlyFiles(p, func(path string, _ uint32) error {
			if path == c.readOnly {
				return unix.EROFS
			}
			return nil
		})
		if stays := p.host.Items[0].Has(wire.CauseIrreversible); stays != c.stays {
			t.Errorf("%s: expected stays=%t, got %t", name, c.stays, stays)
		}
	}
}
