package schedules_test

import (
	"flag"
	"os"
	"path/filepath"

	"volant/controller/server/setup/settings"
	"volant/controller/server/storage/secrets"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testwait"
)

var servers = flag.Int("serve.servers", 0, "how many servers share PostgreSQL; 0: one on SQLite")

// share moves the bench to PostgreSQL and prepares the further servers. They learn the hosts'
// pins from the first.
func (b *bench) share() {
	if *servers == 0 {
		return
	}
	b.database = storetest.Start(b.t).Database(b.t)
	b.configure()
	if _, err := secrets.NewSealed(b.dir, settings.Defaults()).Derive("makes the key"); err != nil {
		b.t.Fatal(err)
	}
	key, err := os.ReadFile(filepath.Join(b.dir, settings.SealKeyName))
	if err != nil {
		b.t.Fatal(err)
	}
	for range *servers - 1 {
		o := &bench{t: b.t, bin: b.bin, dir: b.t.TempDir(), project: b.project, database: b.database, seen: b.seen}
		o.put(o.dir, settings.SealKeyName, string(key))
		o.configure()
		b.others = append(b.others, o)
	}
}

// startOthers starts the further servers when the first has shared its pins.
func (b *bench) startOthers() {
	if len(b.others) == 0 {
		return
	}
	db := storetest.Connect(b.t, b.database)
	testwait.Until(b.t, "a pin of every host in the database", func() bool {
		return storetest.Value[int](b.t, db, "SELECT count(*) FROM shared_values WHERE kind = 'pin'") >= hosts
	})
	for _, o := range b.others {
		o.start()
	}
}
