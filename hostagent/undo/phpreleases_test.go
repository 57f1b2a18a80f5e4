package undo

import (
	"testing"

	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
)

func TestPHPIsReloadedForARestoredLinkToScripts(t *testing.T) {
	h := hostWithRelease(t)
	for _, want := range []bool{false, true} {
		s := servicesOf(nil)
		s.plan, s.list = h.plan(), []system.ServiceStatus{serving("php-fpm")}
		s.refreshPHP(t.Context())
		verb := map[bool]string{true: verbReload, false: verbReport}[mayControl("php-fpm")]
		if hasAction(s.added, "php-fpm", verb) != want {
			t.Errorf("expected to %s = %t, got %+v", verb, want, s.added)
		}
		h.write("v2/index.php", "<?php")
	}
}

func TestLinkThatNginxResolvesIsNotCached(t *testing.T) {
	h := newHost(t)
	nginx := []*usage.Service{{NamedIn: map[string][]string{"/srv/current/public": {h.path("site")}}}}
	nginx[0].Name = "nginx"
	for setting, want := range map[string]bool{
		"fastcgi_param SCRIPT_FILENAME $realpath_root/index.php;":   true,
		"# fastcgi_param SCRIPT_FILENAME $realpath_root/index.php;": false,
		"fastcgi_param SCRIPT_FILENAME $document_root/index.php;":   false,
	} {
		h.put("site", setting)
		if got := resolvedByNginx(nginx, "/srv/current"); got != want {
			t.Errorf("%s: got %t, want %t", setting, got, want)
		}
	}
}

func TestReloadSettlesOnlyCachedLinks(t *testing.T) {
	u := unresolved{Actions: []serviceAction{{Name: "php-fpm", CachesLinks: true}, {Name: "php-fpm", Reason: stillRuns}}}
	u.dropReloaded(t.Context(), []serviceAction{{Name: "php-fpm", Verb: verbReload}})
	if len(u.Actions) != 1 || u.Actions[0].Reason != stillRuns {
		t.Errorf("expected only the need for a restart, got %+v", u.Actions)
	}
}
