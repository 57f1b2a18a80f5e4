package undo

import (
	"bytes"
	"context"
	"net/netip"
	"slices"
	"strconv"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// maxPasswords bounds the passwords that are followed through the files of a run.
const maxPasswords = 100

const hostsFile = "/etc/hosts"

// rewrittenFile is a file of the run with the beginning of its old and its present content.
type rewrittenFile struct {
	*decide.Item
	old, now []byte
}

// addChangedValues notes the distinctive words that the run wrote into files, since a server
// and its client get the same ones.
func (p *plan) addChangedValues(ctx context.Context) {
	rewritten := p.rewrittenFiles()
	p.addRemovedNames(ctx, rewritten)

	var gained []string
	for _, f := range rewritten {
		p.addNewWords(f)
		dataSurvey{p}.addSwitchedDatabase(f)
		passwords, _ := decide.NewPasswords(f.old, f.now)
		gained = append(gained, passwords...)
	}

	addAdoptedValues(p, rewritten)

	// A client may have the password under any name, or in a URL.
	for _, password := range gained[:min(len(gained), maxPasswords)] {
		for _, f := range rewritten {
			if bytes.Count(f.now, []byte(password)) > bytes.Count(f.old, []byte(password)) {
				f.NewValues = append(f.NewValues, password)
			}
		}
	}
}

// addSwitchedDatabase keeps a file that the run pointed at another database of a local MariaDB or
// MySQL. Those write their tables late, so the times of the files do not show newer rows.
func (p dataSurvey) addSwitchedDatabase(f rewrittenFile) {
	if p.host.Lockout { // the database may have the accounts of a directory service or a VPN
		return
	}

	for _, name := range decide.SwitchedDatabases(f.old, f.now) {
		if data := localDatabase(p.plan, name); data != "" && f.Obstacle == nil {
			keepForData(f.Item, data, otherDatabase)
		}
	}
}

// localDatabase returns the directory of a database of this host's MariaDB or MySQL, or "".
func localDatabase(p *plan, name string) string {
	for _, dir := range mysqlDirs(p) {
		if usage.IsDir(dir + "/" + name) {
			return dir + "/" + name
		}
	}
	return ""
}

// addNewWords sorts the words that a file has gained by what they can tie it to.
func (p *plan) addNewWords(f rewrittenFile) {
	for _, word := range decide.NewWords(f.old, f.now) {
		switch {
		case f.Name == hostsFile:
			if _, err := netip.ParseAddr(word); err != nil {
				f.Provides = append(f.Provides, word)
			}
		case decide.IsEndpoint(word):
			f.NewValues = append(f.NewValues, word)
		case decide.IsDistinctive(word) && !p.host.Lockout: // there, only what is certainly needed stays
			f.NewNames = append(f.NewNames, word)
		}
	}
}

// dropKnownNames removes the NewNames that the host's configuration had before the run, such as
// "index.html". Unrelated files share those. It does so once, and reports whether it did so now.
func (p *plan) dropKnownNames() bool {
	if p.namesFiltered {
		return false
	}
	p.namesFiltered = true

	files := map[string]int{} // by name
	for _, it := range p.host.Items {
		for _, name := range it.NewNames {
			files[name]++
		}
	}
	shared := func(name string) bool { return files[name] > 1 }
	if !slices.ContainsFunc(p.host.Items, func(it decide.Item) bool { return slices.ContainsFunc(it.NewNames, shared) }) {
		return false
	}

	budget := maxMentionBytes
	for _, file := range p.surroundings().files {
		if budget <= 0 || !decide.IsConfig(file) {
			continue
		}
		if !modifiedBefore(file, p.sim.h.steps[0].time) {
			continue
		}
		content := readStart(file)
		budget -= max(len(content), minMentionCost)
		for _, word := range decide.Words(content) {
			delete(files, word)
		}
	}

	for i := range p.host.Items {
		it := &p.host.Items[i]
		it.NewNames = slices.DeleteFunc(it.NewNames, func(name string) bool { return !shared(name) })
	}
	return true
}

// keepListeners keeps the services that the run added if a file that stays names one of their
// ports.
func (s *services) keepListeners(ctx context.Context) {
	p := s.plan
	isPort := func(word string) bool { return decide.IsEndpoint(decide.WithoutURL(word)) }
	namesPort := func(it decide.Item) bool { return slices.ContainsFunc(it.Mentions, isPort) }
	if p.host.Lockout || !slices.ContainsFunc(p.host.Items, namesPort) {
		return
	}

	actions := s.planned()
	listening, _ := system.AddPorts(slices.Clone(s.list))
	p.host.Listeners = map[string][]string{}
	for _, v := range listening {
		for _, port := range v.Ports {
			word := strconv.Itoa(int(port.Number))
			if !s.servedByAnother(&v, port) && decide.IsEndpoint(word) && hasAction(actions, v.Name, verbStop, verbRemove) {
				p.host.Listeners[word] = append(p.host.Listeners[word], decide.UnitName(v.Name))
			}
		}
	}
	p.decide(ctx)
}

// servedByAnother reports whether another service had a port before the run. Those of the run's
// first package may have started before its first change was recorded.
func (s *services) servedByAnother(v *system.ServiceStatus, port system.Port) bool {
	before := s.beforeRun
	return before != nil && slices.Contains(before.Ports, port) && !slices.ContainsFunc(before.Services, v.Is)
}

// rewrittenFiles returns the text files that the run changed, and the configuration that it
// created. It leaves out the files of access, which have rules of their own.
func (p *plan) rewrittenFiles() (list []rewrittenFile) {
	budget := maxMentionBytes
	for i := range p.host.Items {
		it := &p.host.Items[i]
		chain := p.sim.chains[subject{it.Kind, it.Name}]
		switch {
		case it.Kind != wire.ChangeFile, it.Origin != decide.ThisStore, it.Absent, it.Done:
		case it.Access && it.Name != hostsFile:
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
