package wire

import (
	"fmt"
	"runtime/debug"
	"strings"
	"time"
)

// Number is the version of this source tree: the first heading of CHANGELOG.md. scripts/version.sh reads it.
const Number = "0.6.0"

// archived is the time and hash of the commit in a source archive; git archive fills it in (see .gitattributes).
const archived = "$Format:%cI %H$"

// Build is the release of this binary, linked in by the Makefile.
var Build = ""

// Release is the release of this binary: the one linked in, or else the one that scripts/version.sh prints for its source.
func Release() string {
	if Build != "" {
		return Build
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	return releaseOf(info, archived)
}

// releaseOf names a build by its tag if that has reached Number, else Number-TIME-COMMIT, else Number-devel.
func releaseOf(info *debug.BuildInfo, archived string) string {
	vcs := map[string]string{}
	if at, commit, _ := strings.Cut(archived, " "); !strings.HasPrefix(at, "$") {
		vcs["vcs.time"], vcs["vcs.revision"] = at, commit
	} else {
		if v := strings.TrimPrefix(info.Main.Version, "v"); NewerRelease(v, Number+"-1") {
			return v
		}
		for _, s := range info.Settings {
			vcs[s.Key] = s.Value
		}
	}
	at, err := time.Parse(time.RFC3339, vcs["vcs.time"])
	if err != nil {
		return Number + "-devel"
	}
	release := fmt.Sprintf("%s-%s-%.12s", Number, at.UTC().Format("20060102150405"), vcs["vcs.revision"])
	if vcs["vcs.modified"] == "true" {
		release += "+dirty"
	}
	return release
}
