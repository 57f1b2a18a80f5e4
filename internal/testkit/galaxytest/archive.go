package galaxytest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// Files maps relative paths to contents. In an archive, a file that starts with "#!" is executable.
type Files map[string]string

// ReadDir returns the files below dir, without .git and __pycache__. A link to a file becomes a file; other links are left out.
func ReadDir(t testing.TB, dir string) Files {
	t.Helper()
	root, files := os.DirFS(dir), Files{}
	check(t, fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && (entry.Name() == ".git" || entry.Name() == "__pycache__") {
			return fs.SkipDir
		}
		info, err := fs.Stat(root, name)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || info.IsDir() {
			return err
		}
		data, err := fs.ReadFile(root, name)
		files[name] = string(data)
		return err
	}))
	return files
}

// collectionArchive adds MANIFEST.json and FILES.json, and meta/runtime.yml if there is none.
func collectionArchive(t testing.TB, name, version string, dependencies map[string]string, files Files) []byte {
	t.Helper()
	content := Files{"meta/runtime.yml": "requires_ansible: '>=2.14'\n"}
	maps.Copy(content, files)
	delete(content, "MANIFEST.json")
	delete(content, "FILES.json")

	entries := []object{listEntry(".", content)}
	for _, member := range members(content) {
		entries = append(entries, listEntry(member, content))
	}
	content["FILES.json"] = encode(t, object{"files": entries, "format": 1})
	namespace, short, _ := strings.Cut(name, ".")
	content["MANIFEST.json"] = encode(t, object{
		"collection_info": object{
			"namespace": namespace, "name": short, "version": version, "dependencies": dependencies,
			"authors": []string{namespace}, "readme": "README.md",
		},
		"file_manifest_file": listEntry("FILES.json", content),
		"format":             1,
	})
	return tarball(t, content)
}

// listEntry describes a file or directory as FILES.json does.
func listEntry(name string, files Files) object {
	text, isFile := files[name]
	if !isFile {
		return object{"name": name, "ftype": "dir", "chksum_type": nil, "chksum_sha256": nil, "format": 1}
	}
	return object{"name": name, "ftype": "file", "chksum_type": "sha256", "chksum_sha256": checksum([]byte(text)), "format": 1}
}

// members returns the sorted names of the files and of their directories.
func members(files Files) []string {
	names := map[string]bool{}
	for name := range files {
		for ; name != "."; name = path.Dir(name) {
			names[name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// tarball returns the same bytes for the same files.
func tarball(t testing.TB, files Files) []byte {
	t.Helper()
	var buffer bytes.Buffer
	compressed := gzip.NewWriter(&buffer)
	archive := tar.NewWriter(compressed)
	for _, name := range members(files) {
		text, isFile := files[name]
		header := &tar.Header{Name: name, Typeflag: tar.TypeReg, Mode: 0o644, Size: int64(len(text))}
		if !isFile {
			header.Typeflag = tar.TypeDir
		}
		if !isFile || strings.HasPrefix(text, "#!") {
			header.Mode = 0o755
		}
		check(t, archive.WriteHeader(header))
		_, err := archive.Write([]byte(text))
		check(t, err)
	}
	check(t, archive.Close())
	check(t, compressed.Close())
	return buffer.Bytes()
}

func encode(t testing.TB, value any) string {
	t.Helper()
	data, err := json.MarshalIndent(value, "", " ")
	check(t, err)
	return string(data)
}

func checksum(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
