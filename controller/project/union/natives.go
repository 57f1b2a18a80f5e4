package union

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"volant/controller/project/compat"
)

// nativeKind is how much of a collection's module a native module does.
type nativeKind uint8

const (
	notNative     nativeKind = iota
	whenUnchanged            // see hostagent/modules/unchanged
	withChanges
)

// nativeModule is a collection's module that a native stands in for, from the version first on and
// below end. Those versions are known to do the same.
type nativeModule struct {
	name, first, end string
	kind             nativeKind
}

var nativeModules = []nativeModule{
	{"ansible.posix.authorized_key", "1.6.2", "2.3", withChanges},
	{"ansible.posix.mount", "1.6.2", "2.2", withChanges},
	{"ansible.posix.sysctl", "1.6.2", "2.3", withChanges},
	{"community.crypto.openssh_keypair", "3.0", "3.8", whenUnchanged},
	{"community.general.alternatives", "10.1", "14.2", whenUnchanged},
	{"community.general.dpkg_divert", "10.0", "14.2", whenUnchanged},
	{"community.general.ini_file", "10.7", "14.2", whenUnchanged},
	{"community.general.locale_gen", "10.2", "14.2", whenUnchanged},
	{"community.general.modprobe", "10.0", "14.2", whenUnchanged},
	{"community.general.pam_limits", "10.0", "14.2", whenUnchanged},
	{"community.general.pamd", "10.0", "14.2", whenUnchanged},
	{"community.general.timezone", "10.0", "14.2", whenUnchanged},
}

// nativeFor returns notNative unless a found file is a collection's that has a native, of a version
// we know.
func (u *Union) nativeFor(f *found) nativeKind {
	i := slices.IndexFunc(nativeModules, func(m nativeModule) bool { return m.name == f.name })
	if i < 0 || !u.isKnownVersion(f, nativeModules[i]) {
		return notNative
	}
	return nativeModules[i].kind
}

func (u *Union) isKnownVersion(f *found, known nativeModule) bool {
	m := collectionFQN.FindStringSubmatch(filepath.ToSlash(f.path))
	if m == nil {
		return false
	}
	parts := strings.Split(m[1], "/")
	if f.name != parts[1]+"."+parts[2]+"."+parts[len(parts)-1] {
		return false
	}
	return versionIn(filepath.Dir(filepath.Dir(filepath.Dir(f.path))), known.first, known.end) && !u.importsDeprecated(f.path)
}

// importsDeprecated reports whether a module may import something that the installed ansible-core
// warns about. A native module would not give those warnings.
func (u *Union) importsDeprecated(path string) bool {
	if core := u.Core(); core == nil || !compat.Of(core.Version).Has(compat.LegacyImportsDeprecated) {
		return false
	}
	source, err := os.ReadFile(path)
	return err != nil || bytes.Contains(source, []byte("module_utils._text")) || bytes.Contains(source, []byte("module_utils.six"))
}

// VersionIn reports whether a collection is installed in a version from first on and below end.
func (u *Union) VersionIn(collection, first, end string) bool {
	root := u.CollectionDir(collection)
	return root != "" && versionIn(root, first, end)
}

func versionIn(root, first, end string) bool {
	b, err := os.ReadFile(filepath.Join(root, "MANIFEST.json"))
	if err != nil {
		return false // a checkout, of a state in between
	}
	var manifest struct {
		Info struct {
			Version string `json:"version"`
		} `json:"collection_info"`
	}
	if json.Unmarshal(b, &manifest) != nil {
		return false
	}
	return !versionBelow(manifest.Info.Version, first) && versionBelow(manifest.Info.Version, end)
}

// versionBelow compares dotted numbers; what is no number counts as too new.
func versionBelow(a, b string) bool {
	x, y := strings.Split(a, "."), strings.Split(b, ".")
	for i := range y {
		want, _ := strconv.Atoi(y[i])
		have := 0
		if i < len(x) {
			n, err := strconv.Atoi(x[i])
			if err != nil {
				return false
			}
			have = n
		}
		if have != want {
			return have < want
		}
	}
	return false
}
