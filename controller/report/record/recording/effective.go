package recording

import (
	"context"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"volant/controller/engine/run"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/playbook"
	"volant/controller/report/events"
	"volant/controller/report/record"
	"volant/internal/py/value"
)

// maxSSHConfig bounds what is read of the file that the option -F of ssh names.
const maxSSHConfig = 16 << 20

// destinationSettings are the options of the ssh plugin that ansible.cfg or the environment can
// set, and that say how hosts are reached.
var destinationSettings = []string{"port", "remote_user", "private_key_file", "ssh_args", "ssh_common_args", "ssh_extra_args"}

// EffectiveListing returns the listing that record.EffectiveVariables asks for.
func EffectiveListing(ctx context.Context, j *run.Project, prepared *run.Prepared, plays []*playbook.Play) (*record.Listing, error) {
	key := digestKey(j)
	if key == nil {
		return nil, errNoKey
	}
	d := &digester{project: j, key: key, dirs: withoutProjectDirs(j), shared: map[any]string{}, sshConfigs: map[string]string{}}
	settings, err := d.settings()
	if err != nil {
		return nil, err
	}

	l := &record.Listing{Hosts: []string{}, Values: record.Values{}}
	index := map[string]int{}
	places := map[string]rangesByName{}
	err = prepared.EachHostValues(ctx, plays, func(v run.HostValues) {
		index[v.Host] = len(l.Hosts)
		l.Hosts = append(l.Hosts, v.Host)
		digests := d.ofHost(v)
		maps.Copy(digests, settings)
		for name, digest := range digests {
			if places[name] == nil {
				places[name] = rangesByName{}
			}
			places[name].add(digest, index[v.Host])
		}
	})
	if err != nil {
		return nil, err
	}

	for name, byDigest := range places {
		l.Values[name] = byDigest.texts()
	}
	l.Groups = groupRanges(j.Inventory, index)
	for _, g := range j.Inventory.Groups() {
		if _, hasHosts := l.Groups[g.Name]; !hasHosts && g.Name != "all" {
			l.Groups[g.Name] = ""
		}
	}
	return l, nil
}

// digester makes the digests of an effective listing.
type digester struct {
	project    *run.Project
	key        []byte
	dirs       *strings.Replacer
	shared     map[any]string    // by list or dict, which the hosts of a group share
	sshConfigs map[string]string // by path
}

// ofHost returns the digests of a host by their names in the listing.
func (d *digester) ofHost(v run.HostValues) map[string]string {
	digests := combinedDigests(v.Variables, d.ofValue)
	maps.DeleteFunc(digests, func(name, _ string) bool {
		return name == "inventory_dir" || name == "inventory_file" || inventory.IsEnrollmentVariable(name)
	})

	outside := combinedDigests([]map[string]any{v.Connection}, d.ofConnectionValue)
	for name, digest := range outside {
		digests[record.ConnectionPrefix+name] = digest
	}
	for name, digest := range combinedDigests(v.InPlays, d.ofConnectionValue) {
		if digest != outside[name] {
			digests[record.ConnectionPrefix+name+record.PlaySuffix] = digest
		}
	}
	return digests
}

// combinedDigests joins the distinct digests that each name has in some sets of variables.
func combinedDigests(sets []map[string]any, digestOf func(any) string) map[string]string {
	all := map[string][]string{}
	for _, set := range sets {
		for name, v := range set {
			all[name] = append(all[name], digestOf(v))
		}
	}

	joined := make(map[string]string, len(all))
	for name, digests := range all {
		slices.Sort(digests)
		joined[name] = strings.Join(slices.Compact(digests), "+")
	}
	return joined
}

func (d *digester) ofValue(v any) string {
	switch v.(type) {
	case *value.List, *value.Dict:
		if d.shared[v] == "" {
			d.shared[v] = d.ofText(events.Dump(stillEncrypted(v, 0), -1, false))
		}
		return d.shared[v]
	}
	return d.ofText(events.Dump(stillEncrypted(v, 0), -1, false))
}

func (d *digester) ofText(text string) string { return keyed(d.key, []byte(d.dirs.Replace(text))) }

// ofConnectionValue does not tell a number from its text, and covers a file that -F names.
func (d *digester) ofConnectionValue(v any) string {
	text := value.Str(stillEncrypted(v, 0))
	words := strings.Fields(text)
	for i, word := range words {
		path, namesConfig := strings.CutPrefix(word, "-F")
		if namesConfig && path == "" && i+1 < len(words) {
			path = words[i+1]
		}
		if namesConfig {
			text += "\x00" + d.ofSSHConfig(strings.Trim(path, `"'`))
		}
	}
	return d.ofText(text)
}

// ofSSHConfig returns the digest of a file, which is that of an empty one if ssh cannot read it
// either.
func (d *digester) ofSSHConfig(path string) string {
	if d.sshConfigs[path] != "" {
		return d.sshConfigs[path]
	}

	var content []byte
	if f, err := os.Open(d.project.Absolute(path)); err == nil {
		content, _ = io.ReadAll(io.LimitReader(f, maxSSHConfig))
		_ = f.Close() // nothing was written
	}
	d.sshConfigs[path] = d.ofText(string(content))
	return d.sshConfigs[path]
}

// settings returns the digests of destinationSettings by their names in the listing.
func (d *digester) settings() (map[string]string, error) {
	digests := map[string]string{}
	for _, option := range destinationSettings {
		v, err := d.project.Config.Option("connection", "ssh", option, nil, nil)
		if err != nil {
			return nil, err
		}
		digests[record.ConnectionPrefix+option+" in ansible.cfg"] = d.ofConnectionValue(v.Value)
	}
	return digests, nil
}
