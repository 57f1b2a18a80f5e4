package fleetquery

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"volant/hostagent/modules/native"
	"volant/hostagent/modules/packages"
)

// otherNames are the installed packages that a name from an advisory can mean.
type otherNames struct {
	spelling string   // the package whose name differs only in case
	built    []string // the packages that are built from a source package of that name
}

// findOtherNames looks a name up in dpkg or rpm. It finds nothing if neither can list its packages.
func findOtherNames(ctx context.Context, c *native.Call, name string) otherNames {
	argv := []string{"rpm", "-qa", "--qf", `installed %{NAME} %{SOURCERPM}\n`}
	if native.Exists(packages.DpkgStatus) {
		argv = []string{"dpkg-query", "-W", "-f", `${db:Status-Status} ${Package} ${source:Package}\n`}
	} else if database, _ := packages.RPMStamp(); database == "" {
		return otherNames{}
	}
	r, err := c.Run(ctx, &native.Command{Argv: argv, Reads: true})
	if err != nil || r.RC != 0 {
		return otherNames{}
	}
	return parseOtherNames(string(r.Stdout), name)
}

// parseOtherNames reads lines of a state, a package and its source.
func parseOtherNames(listing, name string) (other otherNames) {
	for line := range strings.Lines(listing) {
		fields := strings.Fields(line)
		if len(fields) != 3 || fields[0] == "not-installed" || fields[0] == "config-files" {
			continue
		}
		binary, source := fields[1], fields[2]
		if parts := strings.Split(source, "-"); len(parts) > 2 && strings.HasSuffix(source, ".rpm") {
			source = strings.Join(parts[:len(parts)-2], "-") // without version and release
		}
		if strings.EqualFold(binary, name) {
			other.spelling = binary
		} else if strings.EqualFold(source, name) {
			other.built = append(other.built, binary)
		}
	}
	slices.Sort(other.built)
	other.built = slices.Compact(other.built)
	return other
}

// abbreviatedList joins at most maxVersions texts, and counts the rest.
func abbreviatedList(texts []string) string {
	if len(texts) <= maxVersions {
		return strings.Join(texts, ", ")
	}
	return fmt.Sprintf("%s, and %d others", strings.Join(texts[:maxVersions], ", "), len(texts)-maxVersions)
}
