package undo

import (
	"bytes"
	"context"
	"crypto/tls"
	"io/fs"
	"path/filepath"
	"slices"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/files"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// maxKeyNeighbors bounds the files beside a private key that are examined for its certificate.
const maxKeyNeighbors = 1000

var certificateSuffixes = []string{".cer", ".cert", ".crt", ".pem"}

// addBindings notes which files the other changes of their services must fit: settings, links,
// replaced content and changed owners. Files that a service only writes do not count.
func (p *plan) addBindings() {
	for i := range p.host.Items {
		it := &p.host.Items[i]
		if it.Kind == wire.ChangeCheckout {
			it.Binds = it.Origin == decide.ThisStore
		}
		if it.Kind != wire.ChangeFile || it.Origin != decide.ThisStore || it.Absent || it.Keys || system.Owns(it.Name) {
			continue
		}

		chain := p.sim.chains[subject{it.Kind, it.Name}]
		configures := it.Link || decide.IsConfig(it.Name)
		if it.New {
			it.Binds = it.Edited && configures
			continue
		}

		oldOwner := files.Owner(chain[0].Before)
		if owner := files.Owner(chain[len(chain)-1].After); owner != oldOwner {
			it.NewOwner = p.accounts.UserNames[owner]
		}
		replaced := rewrites(chain) && !p.isData(it.Name)
		it.Binds = it.NewOwner != "" || (!it.Dir && (configures || replaced))
	}
}

// findServices describes the running services, and those that the run acted on.
func (p *plan) findServices(ctx context.Context) []*usage.Service {
	var units []string
	for key := range p.sim.chains {
		switch key.kind {
		case wire.ChangeUnit, wire.ChangeRestart, wire.ChangeReload:
			units = append(units, key.name)
		case wire.ChangeFile:
			if name := decide.ServiceOf(key.name); name != "" {
				units = append(units, name)
			}
		default:
		}
	}
	return usage.Services(ctx, p.processes(), units, p.accounts.UserNames)
}

// addServices gives the decision the host's services, once. It reports whether it did so now.
func (p *plan) addServices() bool {
	if p.host.Services != nil {
		return false
	}

	p.host.Services = []decide.Service{}
	for _, s := range p.services() {
		p.host.Services = append(p.host.Services, s.Service)
	}

	// A deployed application need not have a service of its own, as with PHP.
	for _, it := range p.host.Items {
		dir := filepath.Dir(it.Name)
		if it.Link && filepath.Base(it.Name) == "current" && !it.New && !it.Private && !usage.IsShared(dir) {
			p.host.Services = append(p.host.Services, decide.Service{Name: filepath.Base(dir), Paths: map[string]bool{dir: true}})
		}
	}
	return true
}

// oldServicesOf returns the services that use a file and that the run did not add.
func (p *plan) oldServicesOf(file string) (list []*usage.Service) {
	for _, s := range p.services() {
		if s.Uses(file) && !p.addsService(s.Name) {
			list = append(list, s)
		}
	}
	return list
}

// addsService reports whether the run installed a service.
func (p *plan) addsService(name string) bool {
	defines := func(file string) bool { return decide.ServiceOf(file) == name && decide.UnitName(file) == name }
	return slices.ContainsFunc(p.host.Items, func(it decide.Item) bool {
		if !it.New || it.Link {
			return false
		}
		overrides := func() bool { return usage.Stat("/lib/systemd/system/"+filepath.Base(it.Name)) != nil }
		return slices.ContainsFunc(it.Files, defines) || (defines(it.Name) && !overrides())
	})
}

// addKeyPairs keeps a private key if a certificate that was issued for it since the run does not
// fit the old key. The service would notice that only at its next start.
func (p *plan) addKeyPairs(ctx context.Context) {
	for it, chain := range p.undecided(wire.ChangeFile) {
		if it.New || !rewrites(chain) {
			continue
		}
		key := readStart(it.Name)
		if !bytes.Contains(key, []byte("PRIVATE KEY-----")) {
			continue
		}

		old, _ := p.oldContent(chain)
		for _, file := range p.newerCertificates(ctx, it) {
			certificate := readStart(file)
			if isKeyPair(certificate, key) && !isKeyPair(certificate, old) {
				it.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: "a newer certificate stays and does not fit the old key"}
			}
		}
	}
}

// newerCertificates returns the certificates of the run, of a key's directory and of its services
// that were written after the key and are not restored.
func (p *plan) newerCertificates(ctx context.Context, key *decide.Item) (paths []string) {
	for _, it := range p.host.Items {
		paths = append(paths, it.Name)
	}
	for _, s := range p.oldServicesOf(key.Name) {
		paths = append(paths, s.SortedPaths()...)
	}
	usage.Walk(ctx, filepath.Dir(key.Name), 1, maxKeyNeighbors, func(path string, _ fs.DirEntry) bool {
		paths = append(paths, path)
		return false
	})

	return slices.DeleteFunc(paths, func(path string) bool {
		if !slices.Contains(certificateSuffixes, filepath.Ext(path)) || p.asWritten(path) {
			return true
		}
		st := usage.Stat(path)
		return st == nil || st.Ctim.Nano() < key.Time
	})
}

func isKeyPair(certificate, key []byte) bool {
	_, err := tls.X509KeyPair(certificate, key)
	return err == nil
}
