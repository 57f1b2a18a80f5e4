package undo

import (
	"bytes"

	"volant/hostagent/undo/decide"
	"volant/wire"
)

// maxPasswords bounds the passwords that are followed through the files of a run.
const maxPasswords = 100

// rewrittenFile is a file of the run with the beginning of its old and its present content.
type rewrittenFile struct {
	*decide.Item
	old, now []byte
}

// addChangedValues notes the passwords and addresses that the run wrote into files, since a server
// and its client get the same ones. A file whose password was replaced stays if the run also had a
// program with unknown effects, which may have given that password to a database.
func (p *plan) addChangedValues() {
	const reason = "the run replaced a password in it, and a command may have changed that password elsewhere too; " +
		"it is restored only with --restore-credentials"
	mayBeElsewhere := p.sim.req.UnknownEffects && !p.host.Credentials

	rewritten := p.rewrittenFiles()
	var gained []string
	for _, f := range rewritten {
		f.NewValues = decide.NewAddresses(f.old, f.now)
		passwords, replaced := decide.NewPasswords(f.old, f.now)
		gained = append(gained, passwords...)
		if replaced && mayBeElsewhere && f.Obstacle == nil {
			f.Obstacle = &decide.Action{Status: wire.UndoNotReversed, Reason: reason}
		}
	}

	// A client may have the password under any name, or in a URL.
	for _, password := range gained[:min(len(gained), maxPasswords)] {
		for _, f := range rewritten {
			if bytes.Count(f.now, []byte(password)) > bytes.Count(f.old, []byte(password)) {
				f.NewValues = append(f.NewValues, password)
			}
		}
	}
}

// rewrittenFiles returns the text files that the run changed, and the configuration that it
// created. It leaves out the files of access, which have rules of their own.
func (p *plan) rewrittenFiles() (list []rewrittenFile) {
	budget := maxMentionBytes
	for i := range p.host.Items {
		it := &p.host.Items[i]
		chain := p.sim.chains[subject{it.Kind, it.Name}]
		switch {
		case it.Kind != wire.ChangeFile, it.Origin != decide.ThisStore, it.Absent, it.Done, it.Access:
		case it.New && (it.Packaged || !decide.IsConfig(it.Name)):
		case budget > 0 && rewrites(chain) && !p.isData(it.Name):
			f := rewrittenFile{Item: it, now: readStart(it.Name)}
			f.old, _ = p.oldContent(chain)
			budget -= max(len(f.old)+len(f.now), minMentionCost)
			if bytes.IndexByte(f.now, 0) < 0 {
				list = append(list, f)
			}
		}
	}
	return list
}
