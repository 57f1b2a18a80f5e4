package server_test

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"volant/controller/server/setup/settings"
	"volant/internal/testkit/storetest"
)

func TestRemovingTheLastProjectWithAccessOpensNothing(t *testing.T) {
	o, project := options(t), t.TempDir()
	check(t, errors.Join(
		os.WriteFile(filepath.Join(project, "site.yml"), []byte("[]\n"), 0o600),
		os.WriteFile(filepath.Join(project, "volant.yml"), []byte("jobs: {site: {playbook: site.yml}}\n"), 0o600),
	))
	database := ""
	if storetest.OnPostgres() {
		database = storetest.MigratedURL(t)
	}
	s := &teamSite{dir: o.Dir, started: time.Now().Add(-time.Hour)}
	var viewer *routeSite
	var run string
	for _, c := range []struct {
		name, projects string
		visible        bool
	}{
		{"restricted", "{pay: {path: " + project + ", access: {}}}", false},
		{"removed", "{}", false},
		{"opened", "{pay: {path: " + project + "}}", true},
		{"removed while open", "{}", true},
	} {
		t.Run(c.name, func(t *testing.T) { // each has a new server on the same data
			var err error
			o.Settings, err = settings.Parse(o.Dir, []byte("listen: 127.0.0.1:0\nprojects: "+c.projects+"\n"))
			check(t, err)
			o.Settings.Database = database
			address, server := started(t, o)
			if viewer == nil {
				s.routeSite = &routeSite{t: t, address: address, session: administrator(t, address, server)}
				s.db = openDatabase(t, o)
				viewer, run = s.invite("vera", "viewer"), s.write(s.sampleRun("pay/site", "pay"))
			}
			status, body := getBy(t, viewer.session, address+"/api/v2/runs")
			if status != http.StatusOK || strings.Contains(body, run) != c.visible {
				t.Errorf("want the run to be visible: %t, got %d %s", c.visible, status, body)
			}
		})
	}
}
