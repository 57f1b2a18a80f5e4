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

	for since, want := range map[int64]string{0: h.path("cart.php"), math.MaxInt64: ""} {
		if got := callerOfExtension(h.path("bcmath.so"), scripts, since); got != want {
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
