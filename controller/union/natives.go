package union

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"volant/controller/compat"
)

// nativeModules are the collections' modules that natives stand in for: from
// the first version of the collection on and below the second, which are those
// that are known to do the same.
var nativeModules = map[string][2]string{
	"ansible.posix.authorized_key": {"1.6.2", "2.3"},
	"ansible.posix.mount":          {"1.6.2", "2.2"},
	"ansible.posix.sysctl":         {"1.6.2", "2.3"},
}

// nativeMayStandIn reports whether a found file is a collection's that
// has a native, of a version we know.
func (u *Union) nativeMayStandIn(f *found) bool {
	known, ok := nativeModules[f.name]
	if !ok {
		return false
	}
	m := collectionFQN.FindStringSubmatch(filepath.ToSlash(f.path))
	if m == nil {
		return false
	}
	parts := strings.Split(m[1], "/")
	if f.name != parts[1]+"."+parts[2]+"."+parts[len(parts)-1] {
		return false
	}
	return versionIn(filepath.Dir(filepath.Dir(filepath.Dir(f.path))), known[0], known[1]) && !u.importsDeprecated(f.path)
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
