package guides

import (
	"context"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/freeport"
	"volant/internal/testkit/storetest"
	"volant/internal/testkit/testneed"
	"volant/internal/testkit/testwait"
)

func TestDatabaseGuide(t *testing.T) {
	testneed.SystemTier(t)
	t.Parallel()
	postgres := storetest.Start(t)
	s := newSite(t, newShell(t, harness.ProjectWith(t, nil)))
	s.alias("postgres://volant@db.example.com/volant?sslmode=verify-full", strings.Replace(postgres.Database(t), ":"+postgres.Password, "", 1))
	s.write("~/.local/state/volant/postgres.password", postgres.Password+"\n")
	second := freeport.Address(t).String()
	s.nameServer("ctl2:8440", second)
	s.vary(`^ctl[12]:8440 +\w+ +up`) // the list is in the order of the ports
	s.vary(`SHA256:\S+`)

	p := s.open("database.md")
	s.stop()
	p.until("volant serve servers")
	s.start("volant serve")
	s.await("account", `"name":"ana"`)
	s.must("mkdir ~/second && cp -p ~/.local/state/volant/{server.yml,postgres.password,seal.key} ~/second")
	other := harness.StartServer(t, s.command(context.Background(), "exec volant serve --dir ~/second --listen "+second))
	s.await("servers", `"status":"up".*"status":"up"`)
	p.rest()
	testwait.Until(t, "the evicted server has stopped", other.Ended)
}
