package undo

import (
	"math"
	"testing"

	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
)

func TestOnlyNewerCallersKeepAPHPExtension(t *testing.T) {
	h := newHost(t)
	h.put("bcmath.so", "\x00bcadd\x00")
	h.put("index.php", "<?php phpinfo();")
	h.put("cart.php", "<?php echo bcadd(1, 2);")
	scripts := []string{h.path("index.php"), h.path("cart.php")}
	provides := func() nameTest { return stringsOfExtension(h.path("bcmath.so")) }

	for since, want := range map[int64]string{0: h.path("cart.php"), math.MaxInt64: ""} {
		if got := callerOfExtension(provides, scripts, since); got != want {
			t.Errorf("since %d: got %q, want %q", since, got, want)
		}
	}
}

func TestOPcacheWithoutTimestampsIsRecognized(t *testing.T) {
	h := newHost(t)
	for setting, want := range map[string]bool{
		"opcache.validate_timestamps=0":                     true,
		"php_admin_flag[opcache.validate_timestamps] = Off": true,
		";opcache.validate_timestamps=0":                    false,
		"opcache.validate_timestamps=1":                     false,
	} {
		h.put("php.ini", setting)
		if got := disablesTimestamps(h.path("*.ini")); got != want {
			t.Errorf("%s: got %v, want %v", setting, got, want)
		}
	}
}

func TestOnlyTheNamesThatPHPListsKeepAnExtension(t *testing.T) {
	h := newHost(t)
	provides := func() nameTest { return listedNames("pdo_mysql", []string{"bcadd", `BcMath\Number`}) }

	for code, want := range map[string]bool{
		"array(strlen($a))": false, "$bcadd->bcadd(1)": false,
		"BCAdd(1, 2)": true, "array_map('bcadd', $a)": true, `use BcMath\Number;`: true, "new PDO($dsn)": true,
	} {
		h.put("index.php", "<?php "+code)
		if got := callerOfExtension(provides, []string{h.path("index.php")}, 0); (got != "") != want {
			t.Errorf("%s: expected a use = %t, got %q", code, want, got)
		}
	}
}

func TestPHPIsReloadedOrKeepsItsRelease(t *testing.T) {
	h := hostWithRelease(t)
	fpm := &system.ServiceStatus{Name: "php-fpm"}
	s := &services{plan: planOf(h, h.request("run"))}
	if links := s.cachedLinks(t.Context(), fpm); len(links) > 0 {
		t.Errorf("expected no links without scripts, got %q", links)
	}

	h.write("v2/index.php", "<?php")
	for _, c := range []struct{ risk, verb, kept string }{
		{"", verbReload, ""},
		{"only root can restart it", verbReport, "v2 v2/app.py v2/index.php"},
	} {
		s := &services{plan: planOf(h, h.request("run"))}
		s.reloadOrKeep(t.Context(), fpm.Name, s.cachedLinks(t.Context(), fpm), c.risk)
		actions, _ := s.actions(t.Context())
		if kept := keptBy(h, s.plan); kept != c.kept || !hasAction(actions, fpm.Name, c.verb) {
			t.Errorf("%+v: got %+v, and %q stays", c, actions, kept)
		}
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
	u := unresolved{Actions: []serviceAction{{Name: "php-fpm", Reason: cachesLinks}, {Name: "php-fpm", Reason: stillRuns}}}
	u.dropReloaded(t.Context(), []serviceAction{{Name: "php-fpm", Verb: verbReload}})
	if len(u.Actions) != 1 || u.Actions[0].Reason != stillRuns {
		t.Errorf("expected only the need for a restart, got %+v", u.Actions)
	}
}

func TestReleaseStaysForPHPThatAnotherStoreDoesNotReload(t *testing.T) {
	h := hostWithRelease(t)
	h.write("v2/index.php", "<?php")
	req := h.request("run")
	req.Keep = withCachingServices(nil, []serviceAction{{Name: "apache2", Verb: verbReport, Reason: cachesLinks + "a risk"}})
	s := &services{plan: planOf(h, req)}
	s.refreshPHPLinks(t.Context())
	if got, want := keptBy(h, s.plan), "apache2 v2 v2/app.py v2/index.php"; got != want {
		t.Errorf("expected %q to stay, got %q", want, got)
	}
}
