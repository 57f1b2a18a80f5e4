package fleetquery

import (
	"reflect"
	"testing"
)

func TestPackagesAreFoundByCaseAndSource(t *testing.T) {
	const listing = `installed openssl openssl
installed libc6 glibc
installed libc6 glibc
config-files nscd glibc
installed libblkid util-linux-2.37-1.el9.src.rpm
`
	for name, want := range map[string]otherNames{
		"OpenSSL":    {spelling: "openssl"},
		"glibc":      {built: []string{"libc6"}},
		"util-linux": {built: []string{"libblkid"}},
		"util":       {},
		"nscd":       {},
	} {
		if got := parseOtherNames(listing, name); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: expected %v, got %v", name, want, got)
		}
	}
}
