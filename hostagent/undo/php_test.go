package undo

import (
	"math"
	"testing"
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
