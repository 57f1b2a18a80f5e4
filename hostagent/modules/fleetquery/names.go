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
	spelling string             // the package whose name differs only in case
	built    []installedPackage // the packages that are built from a source package of that name
}

// findOtherNames looks a name up in dpkg, rpm or apk. With dpkg, the versions are those of the
// source, as in advisories.
func findOtherNames(ctx context.Context, c *native.Call, name string) (otherNames, error) {
	argv := []string{"rpm", "-qa", "--qf", `installed %{NAME} %{SOURCERPM} %|EPOCH?{%{EPOCH}:}|%{VERSION}-%{RELEASE}\n`}
	if native.Exists(packages.DpkgStatus) {
		argv = []string{"dpkg-query", "-W", "-f", `${db:Status-Status} ${Package} ${source:Package} ${source:Version}\n`}
	} else if database, _ := packages.RPMStamp(); database == "" {
		built, err := apkVersions(apkInstalled, apkSource, name)
		return otherNames{built: built}, err
	}
	if _, ok := c.BinPath(argv[0]); !ok { // some images have only the database
		return otherNames{}, nil
	}
	r, err := c.Run(ctx, &native.Command{Argv: argv, Reads: true})
	if err != nil || r.RC != 0 {
		return otherNames{}, fmt.Errorf("%s cannot list the packages", argv[0])
	}
	return parseOtherNames(string(r.Stdout), name), nil
}

// parseOtherNames reads lines of a state, a package, its source and a version.
func parseOtherNames(listing, name string) (other otherNames) {
	for line := range strings.Lines(listing) {
		fields := strings.Fields(line)
		if len(fields) != 4 || fields[0] == "not-installed" || fields[0] == "config-files" {
			continue
		}
		binary, source := fields[1], fields[2]
		if parts := strings.Split(source, "-"); len(parts) > 2 && strings.HasSuffix(source, ".rpm") {
			source = strings.Join(parts[:len(parts)-2], "-") // without version and release
		}
		if strings.EqualFold(binary, name) {
			other.spelling = binary
		} else if strings.EqualFold(source, name) {
			other.built = append(other.built, installedPackage{binary, fields[3]})
		}
	}
	slices.SortFunc(other.built, func(a, b installedPackage) int { return strings.Compare(a.name, b.name) })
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
