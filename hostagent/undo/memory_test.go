package undo

import (
	"testing"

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
