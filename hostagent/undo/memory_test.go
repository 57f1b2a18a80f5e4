package undo

import (
	"slices"
	"testing"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
)

func TestRedisWithoutSnapshotsOrLogHasItsDataOnlyInMemory(t *testing.T) {
	h := newHost(t)
	h.put("conf.d/cache.conf", "save ''\n")
	v := &system.ServiceStatus{Condition: system.ServiceUp}
	v.Unit.Settings = "argv[]=/usr/bin/redis-server " + h.path("server.conf")
	for content, want := range map[string]bool{
		`save ""`:                          true,
		`# save ""`:                        false,
		"save \"\"\nsave 60 1":             false,
		"save \"\"\nappendonly yes":        false,
		"include " + h.path("conf.d/*"):    true,
		"include " + h.path("server.conf"): false,
	} {
		h.put("server.conf", content)
		if got := redisSettingsOf(v, readStart); got.onlyInMemory() != want {
			t.Errorf("%q: expected %t, got %+v", content, want, got)
		}
	}
}

func TestRedisKeepsALimitThatItHasOutgrown(t *testing.T) {
	settings := func(content string) *redisSettings {
		c := &redisSettings{}
		c.add("/redis.conf", func(string) []byte { return []byte(content) })
		return c
	}
	for _, c := range []struct {
		old, now string
		memory   uint64
		stays    bool
	}{
		{"maxmemory 3mb", "maxmemory 64mb", 3<<20 + 1, true},
		{"maxmemory 3MB", "maxmemory 64mb", 3 << 20, false},
		{"maxmemory 3m", "maxmemory 1g", 3 << 20, true},
		{"maxmemory 3145728", "# no limit", 4 << 20, true},
		{"maxmemory 3mb", "maxmemory 64mb", 0, true},
		{"maxmemory 3mb", "maxmemory 3mb", 4 << 20, false},
		{"maxmemory 3mb", "maxmemory 2mb", 4 << 20, false},
		{"maxmemory 0", "maxmemory 64mb", 4 << 20, false},
		{"save ''\nmaxmemory 3mb", "save ''", 4 << 20, false},
		{"", "save ''", 1, true},
	} {
		if loss := lossOnReturn(settings(c.old), settings(c.now), c.memory); (loss != "") != c.stays {
			t.Errorf("%+v: expected stays = %t, got %q", c, c.stays, loss)
		}
	}
}

func TestRedisKeepsSettingsWhoseReturnWouldReplaceItsData(t *testing.T) {
	for _, c := range []struct {
		old, now string
		stays    bool
	}{
		{"replicaof db1 6379", "# replicaof db1 6379", true},
		{"SLAVEOF db1 6379", "replicaof no one", true},
		{"replicaof db1 6379", "replicaof db2 6379", true},
		{"replicaof db1 6379", "replicaof db1 6380", true},
		{"save ''\nreplicaof db1 6379", "save ''", true},
		{"slaveof 'db1' 6379", "replicaof db1  6379", false},
		{"replicaof db1 6379\nreplicaof NO ONE", "", false},
		{"", "replicaof db1 6379", false},
		{"appendonly yes", "appendonly no", true},
		{"appendonly yes", "", true},
		{"appendonly yes", "appendonly yes", false},
	} {
		var old, now redisSettings
		old.add("/redis.conf", func(string) []byte { return []byte(c.old) })
		now.add("/redis.conf", func(string) []byte { return []byte(c.now) })
		if loss := lossOnReturn(&old, &now, 1); (loss != "") != c.stays {
			t.Errorf("%+v: expected stays = %t, got %q", c, c.stays, loss)
		}
	}
}

func TestRedisSettingsComeFromItsUnitAndFromRemovedFiles(t *testing.T) {
	h := newHost(t)
	const dropIn = systemUnitDir + "/volant-test-redis.service.d/replica.conf"
	conf, other, included := h.path("server.conf"), h.path("other.conf"), h.path("conf.d/replica.conf")
	unit, variables := h.path("redis.service"), h.path("etc/default/redis")
	start := "ExecStart=/usr/bin/redis-server " + conf
	v := &system.ServiceStatus{Name: "volant-test-redis", Condition: system.ServiceUp}
	v.Unit = system.Unit{File: unit, Settings: "argv[]=/usr/bin/redis-server " + conf + "\n" + variables}
	h.put("server.conf", "include "+h.path("conf.d/*.conf"))
	h.put("other.conf", "appendonly yes")
	h.put("redis.service", start)

	for _, c := range []struct {
		file, old string
		stays     bool
	}{
		{unit, start + " \\\n  --replicaof db1 6379 --port 7000", true},
		{unit, start + " --port 7000", false},
		{unit, "#" + start + " --appendonly yes\n" + start, false},
		{unit, start + "\nEnvironment=\"OPTIONS=--appendonly yes\"", true},
		{unit, "ExecStart=/usr/bin/redis-server " + other, true},
		{variables, `OPTIONS="--replicaof db1 6379"`, true},
		{dropIn, "ExecStart=\n" + start + " --replicaof db1 6379", true},
		{included, "replicaof db1 6379", true},
	} {
		readOld := func(file string) []byte {
			if file == c.file {
				return []byte(c.old)
			}
			return readStart(file)
		}
		old, now := redisSettingsOf(v, readOld, dropIn, included), redisSettingsOf(v, readStart)
		stays := lossOnReturn(&old, &now, 1) != "" && slices.Contains(old.files, c.file)
		if stays != c.stays {
			t.Errorf("%+v: expected stays = %t, got the old settings %+v", c, c.stays, old)
		}
	}
}

func TestPromotedRedisKeepsItsSettingsInAnUndoAndInALockoutRevert(t *testing.T) {
	h := newHost(t)
	h.put("server.conf", "replicaof db1 6379")
	h.write("server.conf", "")
	req := h.request("run")
	d := must(h.store.openDir(false))
	defer d.close()
	log := must(readHistory(d, logName("run", "web")))
	defer log.close()
	h.check(log.decrypt(req.Keys))

	redis := system.ServiceStatus{Name: "volant-test-redis", Condition: system.ServiceUp}
	redis.Unit.Settings = "argv[]=/usr/bin/redis-server " + h.path("server.conf")
	for _, req.Lockout = range []bool{false, true} {
		p := newPlan(t.Context(), newUndoer(h.store, log, &req, Options{Check: true}), d, logName("run", "web"))
		before := p.decided.Items[0].Verb
		(&services{plan: p, list: []system.ServiceStatus{redis}}).keepDataInMemory(t.Context())
		if got := p.decided.Items[0]; before != decide.Restore || got.Verb != decide.Keep {
			t.Errorf("lockout = %t: expected the file to stay for the data of Redis, got %+v", req.Lockout, got)
		}
	}
}

func TestRedisDatabaseCount(t *testing.T) {
	for content, want := range map[string]int{"": 16, "databases 4\nDATABASES 32": 32} {
		var c redisSettings
		c.add("/redis.conf", func(string) []byte { return []byte(content) })
		if got := c.databaseCount(); got != want {
			t.Errorf("%q: %d databases, want %d", content, got, want)
		}
	}
}

func TestRedisWithoutPersistenceIsRestartedOnlyIfItIsEmpty(t *testing.T) {
	for reply, stays := range map[string]bool{
		"# Keyspace\r\n\r\n+OK\r\n":               false,
		"# Keyspace\r\ndb0:keys=1\r\n\r\n+OK\r\n": true,
		"-NOAUTH\r\n+OK\r\n":                      true,
		"":                                        true,
	} {
		if loss := (&redisSettings{noSnapshots: true}).unsavedKeys(reply); (loss != "") != stays {
			t.Errorf("%q: expected stays = %t, got %q", reply, stays, loss)
		}
	}
}

func TestRedisSettingsFromConfigSetAreNoticed(t *testing.T) {
	const version6 = "cmdstat_config:calls=1,\r\nmaxmemory_policy:noeviction\r\n"
	for reply, want := range map[string]bool{
		"cmdstat_config|set:calls=1,usec=9\r\n":   true,
		"cmdstat_config|set:calls=0,usec=0\r\n":   false,
		"cmdstat_config|get:calls=1,usec=9\r\n":   false,
		version6 + "maxmemory:0\r\n":              false,
		version6 + "maxmemory:1024\r\n":           true,
		version6 + "maxmemory:0\r\naof_enabled:1": true,
	} {
		if got := new(redisSettings).changedAtRuntime(reply); got != want {
			t.Errorf("%q: got %t, want %t", reply, got, want)
		}
	}
}
