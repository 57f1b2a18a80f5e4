package facts

import (
	"testing"

	"volant/internal/py/value"
)

func TestReleasesBeforeDNFAreRecognized(t *testing.T) {
	for c, want := range map[[2]string]bool{
		{"CentOS", "7"}: true, {"CentOS", "8"}: false, {"Amazon", "2"}: true, {"Amazon", "2023"}: false, {"Fedora", "22"}: true, {"RedHat", "NA"}: false,
	} {
		if got := precedesDNF(value.DictOf("distribution", c[0], "distribution_major_version", c[1])); got != want {
			t.Errorf("%v: got %v, want %v", c, got, want)
		}
	}
}
