package directory

import (
	"testing"
	"time"

	"github.com/go-ldap/ldap/v3"
)

func TestDisabledEntriesAreRecognized(t *testing.T) {
	for _, c := range []struct {
		attribute, value string
		want             bool
	}{
		{"userAccountControl", "512", false},
		{"userAccountControl", "514", true},
		{"accountExpires", "0", false},
		{"accountExpires", "9223372036854775807", false},
		{"accountExpires", "132223104000000000", true},  // 2020-01-01
		{"accountExpires", "132539328000000000", false}, // 2021-01-01
		{"pwdAccountLockedTime", "000001010000Z", true},
		{"pwdAccountLockedTime", "20200531120000Z", false},
		{"nsaccountlock", "TRUE", true},
	} {
		entry := ldap.NewEntry("uid=ana", map[string][]string{c.attribute: {c.value}})
		if got := disabled(entry, time.Date(2020, 6, 1, 0, 0, 0, 0, time.UTC)); got != c.want {
			t.Errorf("%s: %s: disabled = %v, want %v", c.attribute, c.value, got, c.want)
		}
	}
}
