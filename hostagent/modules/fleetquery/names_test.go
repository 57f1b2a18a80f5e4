package fleetquery

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"volant/hostagent/modules/packages"
)

func TestPackagesAreFoundByCaseAndSource(t *testing.T) {
	const listing = `installed openssl openssl 3-1
installed libc6 glibc 2.41-1
installed libc6 glibc 2.41-1
config-files nscd glibc 2.36-1
installed libblkid util-linux-2.37-1.el9.src.rpm 2.37-1.el9
`
	for name, want := range map[string]otherNames{
		"OpenSSL":    {spelling: "openssl"},
		"glibc":      {built: []installedPackage{{"libc6", "2.41-1"}}},
		"util-linux": {built: []installedPackage{{"libblkid", "2.37-1.el9"}}},
		"util":       {},
		"nscd":       {},
	} {
		if got := parseOtherNames(listing, name); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: expected %v, got %v", name, want, got)
		}
	}
}

func TestAnswerNeverContradictsThePackagesOfASource(t *testing.T) {
	built := []installedPackage{{"openssh-client", "1:9.2p1-2"}}
	for _, c := range []struct {
		op, version      string
		matches, unknown bool
	}{
		{op: "<", version: "9.8", unknown: true},
		{op: ">=", version: "9", unknown: true},
		{op: "!=", version: "9.2p1", unknown: true},
		{op: "<", version: "9"},
		{op: "missing", matches: true},
	} {
		got, err := answerAbsent("openssh", c.op, c.version, built, packages.CompareDeb)
		if got.matches != c.matches || errors.As(err, new(errUnknown)) != c.unknown {
			t.Errorf("expected %+v, got %+v, %v", c, got, err)
		}
	}
}

func TestApkPackagesAreFoundByNameAndSource(t *testing.T) {
	database := filepath.Join(t.TempDir(), "installed")
	if err := os.WriteFile(database, []byte("P:libssl3\nV:3.3-r0\no:openssl\n\nP:musl\nV:1.2-r1\no:musl\n\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	want := []installedPackage{{"libssl3", "3.3-r0"}}
	for key, pattern := range map[string]string{apkName: "lib*", apkSource: "openssl"} {
		if got, err := apkVersions(database, key, pattern); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: expected %v, got %v, %v", pattern, want, got, err)
		}
	}
}
