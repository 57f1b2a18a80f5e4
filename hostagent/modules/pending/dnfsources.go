package pending

import (
	"context"
	"encoding/xml"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// corePackages identify the repositories of the distribution itself.
var corePackages = []string{"rpm", "glibc", "kernel"}

// publicationTime returns the date that the repository cached in dir gives its own package list,
// or the zero time.
func publicationTime(dir string) time.Time {
	var index struct {
		Data []struct {
			Type      string  `xml:"type,attr"`
			Timestamp float64 `xml:"timestamp"`
		} `xml:"data"`
	}
	text, err := readHead(filepath.Join(dir, "repodata", "repomd.xml"))
	if err != nil || xml.Unmarshal([]byte(text), &index) != nil {
		return time.Time{}
	}
	for _, data := range index.Data {
		if data.Type == "primary" && data.Timestamp > 0 {
			return time.Unix(int64(data.Timestamp), 0)
		}
	}
	return time.Time{}
}

// distributionRepos returns the repositories that offer one of corePackages.
func (h *Host) distributionRepos(ctx context.Context, dnf []string) ([]string, error) {
	ran, err := h.run(ctx, slices.Concat(dnf, []string{"--quiet", "repoquery", `--qf=%{repoid}\n`}, corePackages))
	if err != nil {
		return nil, err
	}
	return strings.Fields(string(ran.Stdout)), nil
}

// frozenDistribution returns why the repositories may lack the distribution's updates, or "".
//
// Only the newest of the distribution's repositories must be recent, because Fedora's release and
// many third parties are old by design. A recent third party, such as EPEL, proves nothing.
func frozenDistribution(lists dnfLists, ofDistribution []string, installed map[string][]rpmPackage, now time.Time) string {
	repos := ofDistribution
	if len(repos) == 0 && len(installed["glibc"]) > 0 { // as on RHEL without a subscription
		return "no enabled repository has the packages of the distribution"
	}
	if len(repos) == 0 {
		repos = slices.Sorted(maps.Keys(lists.advisories))
	}
	if len(repos) == 0 {
		repos = slices.Sorted(maps.Keys(lists.published))
	}
	newest := slices.MaxFunc(repos, func(a, b string) int { return lists.published[a].Compare(lists.published[b]) })
	return frozenReason("the repository "+newest, lists.published[newest], now, maxSourceAge)
}

// releaseLock returns why the system below root is not offered later releases, or "". Amazon Linux
// publishes updates only as new releases, and by default stays with the installed one. Its lists
// can therefore lack updates however recent they are.
func releaseLock(root string) string {
	description, _ := readHead(firstFile(root, "/etc/os-release", "/usr/lib/os-release"))
	isAmazon := false
	for line := range strings.Lines(description) {
		if id, ok := strings.CutPrefix(line, "ID="); ok {
			isAmazon = strings.Trim(id, "\"'\n") == "amzn"
		}
	}
	release, _ := readHead(firstFile(root, "/etc/dnf/vars/releasever", "/etc/yum/vars/releasever"))
	if !isAmazon || strings.TrimSpace(release) == "latest" {
		return ""
	}
	return "Amazon Linux is locked to one release, because /etc/dnf/vars/releasever does not contain latest"
}
