package pending

import (
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"volant/internal/lazyregexp"
)

// maxReleaseAge takes the place of maxSourceAge on a host without a source of security updates.
// Debian's main suite changes only with a point release, every two to four months.
const maxReleaseAge = 180 * day

// updatesSuite matches the suite in which a distribution publishes its ordinary updates.
var updatesSuite = lazyregexp.New(`^[a-z]+-updates$`)

// aptSource is one suite of a repository, as its Release file describes it.
type aptSource struct {
	name             string
	origin, suite    string
	security         bool
	published, until time.Time // zero if the file does not have them
	// unverified says why the host's copy cannot be shown to be that of the source, or is empty.
	unverified string
}

func newAptSource(name, release string) aptSource {
	return aptSource{
		name: name, origin: field(release, "Origin"), suite: field(release, "Suite"), security: isSecurity(release),
		published: releaseTime(release, "Date"), until: releaseTime(release, "Valid-Until"),
	}
}

// checkUnsigned returns why the list of a target without a signature is no evidence, or "". copied
// is the host's copy of its Release file, or of the list if it has none.
//
// Anyone on the way to a server can forge or withhold such a list, and apt leaves no trace of
// whether a refresh has confirmed it. A directory of the host can be examined directly.
func checkUnsigned(target, copied string) string {
	uri, err := url.Parse(field(target, "URI"))
	if err != nil || (uri.Scheme != "file" && uri.Scheme != "copy") {
		return sourceName(target) + " is not signed, or its signature cannot be verified"
	}

	if !isCopyOf(uri.Path, field(target, "MetaKey"), copied) {
		return sourceName(target) + " has changed or disappeared since its package list was read"
	}
	return ""
}

// isCopyOf reports whether copied is still current. list is the path of the list in a directory of
// the host, and key is its path below the Release file.
func isCopyOf(list, key, copied string) bool {
	if !strings.HasSuffix(copied, "_Release") { // apt copies a list without one at every refresh
		info, err := os.Stat(firstFile(list, listSuffixes...))
		return err == nil && !info.ModTime().After(changeTime(copied))
	}

	original, err := readHead(firstFile(strings.TrimSuffix(list, key), "InRelease", "Release"))
	content, copyErr := readHead(copied)
	return err == nil && copyErr == nil && strings.Contains(original, strings.TrimSpace(content))
}

// aptDoubts examines the signatures and dates of the sources.
//
// An expiry counts even if apt is set to ignore it, as it is for snapshots. Only the suites that
// change continuously must be recent, because a release or a third party's repository is old by
// design. One recent source of security updates suffices: after the end of its standard support,
// an Ubuntu release gets them from another one.
func aptDoubts(sources []aptSource, now time.Time) doubts {
	var found doubts
	var security []aptSource
	for _, source := range sources {
		if source.unverified != "" {
			found.add(DoubtUnsigned, source.unverified, source.security)
		}
		if !source.until.IsZero() && source.until.Before(now) {
			found.add(DoubtFrozen, "the package list of "+source.name+" has expired", source.security)
		}
		if source.security {
			security = append(security, source)
		}
	}

	if len(security) == 0 {
		if newest := newestSource(sources); !newest.published.IsZero() {
			found.add(DoubtFrozen, frozenReason(newest.name, newest.published, now, maxReleaseAge), false)
		}
		return found
	}
	newest := newestSource(security)
	found.add(DoubtFrozen, frozenReason(newest.name, newest.published, now, maxSourceAge), true)

	// A host may get security updates from the distribution, and the others from a stopped mirror.
	maintained := map[string]bool{}
	for _, source := range security {
		if now.Sub(source.published) < maxSourceAge {
			maintained[source.origin] = true
		}
	}
	for _, source := range sources {
		if maintained[source.origin] && updatesSuite.MatchString(source.suite) {
			found.add(DoubtFrozen, frozenReason(source.name, source.published, now, maxSourceAge), false)
		}
	}
	return found
}

// newestSource returns the most recently published of one or more sources.
func newestSource(sources []aptSource) aptSource {
	return slices.MaxFunc(sources, func(a, b aptSource) int { return a.published.Compare(b.published) })
}

// releaseTime returns the time in a field of a Release file, or the zero time.
func releaseTime(release, name string) time.Time {
	text := strings.Join(strings.Fields(field(release, name)), " ") // Ubuntu pads hours with a space
	if at, err := time.Parse("Mon, 2 Jan 2006 15:04:05 MST", text); err == nil {
		return at
	}
	at, _ := time.Parse("Mon, 2 Jan 2006 15:04:05 -0700", text)
	return at
}
