package undo

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/internal/lazyregexp"
	"volant/wire"
)

// maxRedisFiles bounds the files that are read of one configuration.
const maxRedisFiles = 100

const systemUnitDir = "/etc/systemd/system"

// unitSetting matches the line of a command or a variable. Its groups are the name and the value.
var unitSetting = lazyregexp.New(`^(ExecStart|Environment|[A-Z_]+)\s*=(.*)`)

// isRedis reports whether a program is Redis or one of its forks. Unlike other databases, they
// have their data in memory, and write it to disk when they stop, or never.
func isRedis(program string) bool {
	family, _, _ := strings.Cut(filepath.Base(program), "-")
	return slices.Contains([]string{"keydb", "redis", "valkey"}, family)
}

// redisSettings is what a configuration of Redis says about holding and writing its data.
type redisSettings struct {
	noSnapshots, appendOnly bool
	maxMemory               uint64   // in bytes; 0 is no limit
	eviction                string   // the policy at that limit, unless it is the default
	password                string   // quoted as in the file, which commands accept too
	databases               int      // 0 is the default
	primary                 string   // host and port, if it is a replica
	snapshot                string   // the name of that file, unless it is the default
	files                   []string // that were read
	returning               []string // files that are absent now, and that a pattern can include
}

func (c *redisSettings) onlyInMemory() bool { return c.noSnapshots && !c.appendOnly }

func (c *redisSettings) databaseCount() int {
	const byDefault = 16
	return cmp.Or(c.databases, byDefault)
}

// add applies a file, and those that it includes.
func (c *redisSettings) add(file string, read func(string) []byte) {
	if len(c.files) >= maxRedisFiles {
		return
	}
	file, _ = usage.Follow(file)
	c.files = append(c.files, file)

	for line := range strings.Lines(string(read(file))) {
		c.set(strings.Fields(line), read)
	}
}

// set applies an option and its arguments.
func (c *redisSettings) set(fields []string, read func(string) []byte) {
	if len(fields) < 2 {
		return
	}

	argument := strings.Trim(fields[1], `"'`)
	switch strings.ToLower(fields[0]) {
	case "save":
		c.noSnapshots = argument == ""
	case "appendonly":
		c.appendOnly = strings.EqualFold(argument, "yes")
	case "databases":
		c.databases, _ = strconv.Atoi(argument) // Redis does not start with another text
	case "dbfilename":
		c.snapshot = argument
	case "maxmemory":
		c.maxMemory = redisSize(argument)
	case "maxmemory-policy":
		c.eviction = strings.ToLower(argument)
	case "requirepass":
		c.password = strings.Join(fields[1:], " ")
	case "replicaof", "slaveof":
		c.primary = redisPrimary(fields[1:])
	case "include":
		for _, other := range c.matching(argument) {
			c.add(other, read)
		}
	}
}

// matching returns the present and the returning files that match a pattern, in order.
func (c *redisSettings) matching(pattern string) []string {
	found, _ := filepath.Glob(pattern) // a malformed pattern matches nothing
	for _, file := range c.returning {
		if matches, _ := filepath.Match(pattern, file); matches {
			found = append(found, file)
		}
	}
	slices.Sort(found)
	return found
}

// readUnit returns the command line of a service, followed by the values of its variables.
func (c *redisSettings) readUnit(v *system.ServiceStatus, read func(string) []byte) (texts []string) {
	var command string
	sources := append([]string{v.Unit.File}, c.matching(filepath.Join(systemUnitDir, system.UnitFileName(v.Name)+".d", "*.conf"))...)
	for _, word := range decide.Words([]byte(v.Unit.Settings)) { // other drop-ins, and files of variables
		if filepath.IsAbs(word) && decide.IsConfig(word) && !slices.Contains(sources, word) {
			sources = append(sources, word)
		}
	}

	for _, file := range sources {
		c.files = append(c.files, file)
		for line := range strings.Lines(strings.ReplaceAll(string(read(file)), "\\\n", " ")) {
			switch match := unitSetting.FindStringSubmatch(strings.TrimSpace(line)); {
			case match == nil:
			case match[1] == "ExecStart":
				command = match[2]
			default:
				texts = append(texts, match[2])
			}
		}
	}
	return append([]string{command}, texts...)
}

// redisPrimary returns the host and port that the arguments of replicaof name, or "" for none.
func redisPrimary(arguments []string) string {
	unquote := strings.NewReplacer(`"`, "", "'", "")
	primary := strings.ToLower(unquote.Replace(strings.Join(arguments, " ")))
	if primary == "no one" {
		return ""
	}
	return primary
}

// redisSize returns the bytes of a size such as "64mb", or 0 if it is not one.
func redisSize(text string) uint64 {
	units := map[string]uint64{"": 1, "b": 1, "k": 1e3, "kb": 1 << 10, "m": 1e6, "mb": 1 << 20, "g": 1e9, "gb": 1 << 30}
	text = strings.ToLower(text)
	digits := strings.TrimRight(text, "bgkm")
	number, _ := strconv.ParseUint(digits, 10, 64) // Redis would not start, which the check notices
	return number * units[text[len(digits):]]
}

// lossOnReturn returns why Redis would lose data with its old settings, or "". memory is what it
// holds now, or 0 if that is unknown.
func lossOnReturn(old, now *redisSettings, memory uint64) string {
	lowered := old.maxMemory > 0 && (now.maxMemory == 0 || old.maxMemory < now.maxMemory)
	fits := memory > 0 && memory <= old.maxMemory
	switch {
	case old.primary != "" && old.primary != now.primary:
		return "its service would become a replica of its old primary, whose data would replace its own"
	case now.onlyInMemory() && old.onlyInMemory(): // see keepUnsavedKeys
	case now.onlyInMemory():
		return "its service has its data only in memory since the run, so a restart would lose that data"
	case old.appendOnly && !now.appendOnly:
		return "its service would load its old append-only file, and lose what was written since the run"
	case lowered && !fits:
		return "its service may hold more than the old maxmemory, so it would evict keys or refuse writes"
	}
	return ""
}

// memoryOf returns the memory of the largest process of a service, or 0 if none is visible.
func (s *services) memoryOf(v *system.ServiceStatus) (memory uint64) {
	for _, process := range s.plan.processes() {
		if process.Unit == system.UnitFileName(v.Name) {
			memory = max(memory, process.Memory)
		}
	}
	return memory
}

// redisSettingsOf reads the configuration files and the command line of a running Redis. It is
// empty for other services.
func redisSettingsOf(v *system.ServiceStatus, read func(string) []byte, returning ...string) (c redisSettings) {
	words := decide.Words([]byte(v.Unit.Settings))
	if !v.Up() || !slices.ContainsFunc(words, isRedis) {
		return c
	}

	c.returning = returning
	texts := c.readUnit(v, read)
	isFile := func(word string) bool {
		return filepath.IsAbs(word) && filepath.Ext(word) == ".conf"
	}
	hasContent := func(word string) bool { return isFile(word) && len(read(word)) > 0 }
	if named := decide.Words([]byte(texts[0])); slices.ContainsFunc(named, hasContent) {
		words = named // the run may have changed it
	}
	for _, word := range words {
		if isFile(word) {
			c.add(word, read)
		}
	}

	for _, text := range texts {
		for _, option := range strings.Split(text, "--")[1:] {
			c.set(strings.Fields(option), read)
		}
	}
	return c
}

// keepDataInMemory keeps the files with which the run ended the persistence or replication of a
// service, or raised a limit that it has outgrown since. It would run well without that data.
func (s *services) keepDataInMemory(ctx context.Context) {
	p := s.plan
	restored := func(file string) (int, bool) {
		i, ok := p.index[subject{wire.ChangeFile, file}]
		return i, ok && p.decided.Items[i].Verb == decide.Restore && rewrites(p.sim.chains[subject{wire.ChangeFile, file}])
	}
	readOld := func(file string) []byte {
		if _, ok := restored(file); !ok {
			return readStart(file)
		}
		old, _ := p.oldContent(p.sim.chains[subject{wire.ChangeFile, file}])
		return old
	}

	for at := range s.list {
		v := &s.list[at]
		now := redisSettingsOf(v, readStart)
		if len(now.files) == 0 || hasAction(s.planned(), v.Name, verbStop, verbRemove) {
			continue
		}
		old := redisSettingsOf(v, readOld, absentFiles(p)...)
		loss := lossOnReturn(&old, &now, s.memoryOf(v))
		losesDatabases := old.databaseCount() < now.databaseCount()
		if loss == "" && losesDatabases && p.host.Lockout { // an undo would notice, and put it back
			loss = "its service may use more databases than the old settings allow, so it may not start"
		}
		if loss == "" {
			continue
		}

		for _, file := range slices.Concat(now.files, old.files) {
			i, ok := restored(file)
			mayCauseLockout := ok && p.host.Lockout && p.host.Items[i].Access
			if ok && !mayCauseLockout {
				keepForData(&p.host.Items[i], "", loss)
			}
		}
		p.decide(ctx)
	}
}

// absentFiles returns the files of the run that do not exist now.
func absentFiles(p *plan) (names []string) {
	for _, it := range p.host.Items {
		if it.Kind == wire.ChangeFile && it.Absent {
			names = append(names, it.Name)
		}
	}
	return names
}

// restartedWithoutData returns the services that lose data when they are restarted. That restart
// may be left from an earlier attempt, or be part of a change that keepUnsavedKeys cannot keep.
func (s *services) restartedWithoutData(ctx context.Context, actions []serviceAction) (names []string) {
	for at := range s.list {
		v := &s.list[at]
		if !hasAction(actions, v.Name, verbRestart) {
			continue
		}
		if lossAtRestart(ctx, v) != "" {
			names = append(names, v.Name)
		}
	}
	return names
}

// reportDiscarded adds an item for the data of each service, so that the host is not exact.
func (t *transaction) reportDiscarded(services []string) {
	for _, name := range services {
		private := t.serviceEntry(wire.ChangeRestart, name).Private
		e := &entry{Kind: wire.ChangeExternal, Name: "data of the service " + name, Reversal: wire.ReversalNone, Private: private}
		t.report(e, outcome{err: notReversed("it is only in memory, so the restart discards it")})
	}
}

// addUnsavedData keeps a new directory that is empty only until its service stops.
func (p dataSurvey) addUnsavedData() {
	for it := range p.undecided(wire.ChangeFile) {
		savesThere := func(process usage.Process) bool { return process.Dir == it.Name && isRedis(process.Program) }
		if it.New && it.Dir && slices.ContainsFunc(p.processes(), savesThere) {
			it.Obstacle = &decide.Action{Status: wire.UndoConflict, Reason: "a service writes its data there when it stops"}
		}
	}
}
