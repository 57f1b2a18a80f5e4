package summary

import (
	"slices"
	"strings"

	"volant/controller/report/record"
	"volant/internal/py/shlex"
	"volant/wire"
)

// Limits of the commands with --keep. Beyond them, the causes have the names.
const (
	maxKeptNames    = 10
	maxKeptCommands = 3
)

// Request is an undo as it was requested.
type Request struct {
	Run string
	// Options are the unquoted words that another undo has to repeat, such as --on and its URL.
	// They exclude --limit, --exact and the options below.
	Options               []string
	Keep                  []string
	Override, Credentials bool
}

// Suggestion is a command, with the words that introduce it.
type Suggestion struct{ Purpose, Command string }

// Overrides returns the commands that undo the hosts that were left alone. If a cause stopped one,
// the first command has --override.
func Overrides(r Request, results []*record.Undone) (list []Suggestion) {
	among := func(is func(*record.Undone) bool) []*record.Undone {
		return slices.DeleteFunc(slices.Clone(results), func(u *record.Undone) bool { return !is(u) })
	}

	if refused := among((*record.Undone).Refused); len(refused) > 0 {
		override := r
		override.Override = true
		list = append(list, Suggestion{"To override", override.command(refused)})
	}

	revoked := among(func(u *record.Undone) bool { return slices.Contains(u.Causes, wire.CauseCredential) })
	if len(revoked) > 0 {
		restore := r
		restore.Credentials = true
		restore.Override = slices.ContainsFunc(revoked, func(u *record.Undone) bool { return len(u.Causes) > 1 })
		list = append(list, Suggestion{"To also bring back the revoked credentials", restore.command(revoked)})
	}

	list = append(list, keepCommands(r, results)...)

	if mixed := among(func(u *record.Undone) bool { return u.State == record.HostLeftAlone && !u.Refused() }); len(mixed) > 0 {
		list = append(list, Suggestion{"To undo the mixed hosts too", r.command(mixed)})
	}
	return list
}

// keepCommands returns a command for the hosts on which the same items have to be kept.
func keepCommands(r Request, results []*record.Undone) (list []Suggestion) {
	var order []string
	hosts := map[string][]*record.Undone{}
	for _, u := range results {
		key := strings.Join(namesToKeep(u), "\x00")
		if key == "" {
			continue
		}
		if hosts[key] == nil {
			order = append(order, key)
		}
		hosts[key] = append(hosts[key], u)
	}

	for _, key := range order[:min(len(order), maxKeptCommands)] {
		keep := r
		keep.Keep = slices.Concat(r.Keep, strings.Split(key, "\x00"))
		list = append(list, Suggestion{"To keep the listed items as they are and undo the rest", keep.command(hosts[key])})
	}
	return list
}

// namesToKeep returns the values of --keep that lift all causes of a host. It returns nil if there
// are none, if the override leaves the same items, or if nothing else would be reversed.
func namesToKeep(u *record.Undone) (names []string) {
	var differs, hasRest bool
	for _, it := range u.Items {
		if !u.Stops(it) {
			repeats := it.Change.Kind == wire.ChangeRestart || it.Change.Kind == wire.ChangeReload
			hasRest = hasRest || (isRestored(it) && !repeats)
			continue
		}

		name := it.Change.Name
		isPrintable := name != "" && name == record.Cell(name) && !strings.Contains(name, record.Hidden)
		if !isPrintable || it.Private || it.Change.Kind == wire.ChangeExternal || len(names) > maxKeptNames {
			return nil
		}
		differs = differs || it.Status == wire.UndoRestored
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if !differs || !hasRest || len(names) > maxKeptNames {
		return nil
	}
	slices.Sort(names)
	return names
}

// command returns the request as a command line for some hosts.
func (r Request) command(hosts []*record.Undone) string {
	words := []string{"volant", "undo", r.Run}
	if r.Override {
		words = append(words, "--override")
	}
	if r.Credentials {
		words = append(words, "--restore-credentials")
	}
	for _, name := range r.Keep {
		// A name that only other hosts have would be an error.
		if anyItem(hosts, func(it wire.UndoItem) bool { return wire.Keeps([]string{name}, it.Change) }) {
			words = append(words, "--keep", name)
		}
	}
	words = append(words, "--limit", strings.Join(hostsWith(hosts, func(*record.Undone) bool { return true }), ","))
	words = append(words, r.Options...)

	for i, word := range words {
		words[i] = shlex.Quote(word)
	}
	return strings.Join(words, " ")
}
