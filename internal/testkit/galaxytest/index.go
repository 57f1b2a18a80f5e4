package galaxytest

import (
	"archive/zip"
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/csv"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Index is a Python package index (PEP 503). Its methods may be called concurrently.
type Index struct {
	// URL is the value for --index-url, without credentials.
	URL string

	t              testing.TB
	mu             sync.Mutex
	user, password string
	wheels         map[string]map[string][]byte // by normalized project name and file name
}

// NewIndex starts an empty index, which stops when the test ends.
func NewIndex(t testing.TB) *Index {
	x := &Index{t: t, wheels: map[string]map[string][]byte{}}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /simple/{project}/{file...}", x.serve)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	x.URL = server.URL + "/simple/"
	return x
}

// RequirePassword makes the index refuse other requests, and returns its URL with these credentials.
func (x *Index) RequirePassword(user, password string) string {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.user, x.password = user, password
	return strings.Replace(x.URL, "://", "://"+user+":"+password+"@", 1)
}

// Publish adds a wheel with the files, which depends on the requirements, such as "six>=1". The name is lowercase, with hyphens.
// Without files, the wheel has one module that defines VERSION, named like the package with underscores.
// Publishing a version again replaces its wheel and the advertised checksum.
func (x *Index) Publish(name, version string, files Files, requirements ...string) {
	x.t.Helper()
	module := strings.ReplaceAll(name, "-", "_")
	content := Files{}
	maps.Copy(content, files)
	if len(files) == 0 {
		content[module+".py"] = fmt.Sprintf("VERSION = %q\n", version)
	}
	info := module + "-" + version + ".dist-info/"
	content[info+"WHEEL"] = "Wheel-Version: 1.0\nGenerator: galaxytest\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
	content[info+"METADATA"] = "Metadata-Version: 2.1\nName: " + name + "\nVersion: " + version + "\n"
	for _, requirement := range requirements {
		content[info+"METADATA"] += "Requires-Dist: " + requirement + "\n"
	}
	x.add(info, "py3-none-any", content)
}

// PublishInstalled publishes the packages of a virtual environment, such as ansible-core and its dependencies.
// A test can then use this index alone, and needs no network.
func (x *Index) PublishInstalled(venv string) {
	x.t.Helper()
	records, err := filepath.Glob(filepath.Join(venv, "lib/python3*/site-packages/*.dist-info/RECORD"))
	if err != nil || len(records) == 0 {
		x.t.Fatalf("expected Python packages in %s (%v)", venv, err)
	}
	for _, path := range records {
		site, info := filepath.Split(filepath.Dir(path))
		list, err := os.ReadFile(path)
		check(x.t, err)
		rows, err := csv.NewReader(bytes.NewReader(list)).ReadAll()
		check(x.t, err)
		content := Files{}
		for _, row := range rows {
			name, hash := row[0], row[1]
			if hash == "" || strings.HasPrefix(name, "../") || name == info+"/INSTALLER" || name == info+"/REQUESTED" {
				continue // pip created the file
			}
			data, err := os.ReadFile(filepath.Join(site, name))
			check(x.t, err)
			content[name] = string(data)
		}
		_, tag, _ := strings.Cut(content[info+"/WHEEL"], "Tag: ")
		tag, _, _ = strings.Cut(tag, "\n")
		x.add(info+"/", strings.Replace(strings.TrimSpace(tag), "py2-", "py3-", 1), content)
	}
}

// add publishes a wheel whose metadata is in the directory info, which has the form "NAME-VERSION.dist-info/".
func (x *Index) add(info, tag string, content Files) {
	x.t.Helper()
	content[info+"RECORD"] = record(content) + info + "RECORD,,\n"
	wheel := zipped(x.t, content)
	stem := strings.TrimSuffix(info, ".dist-info/")
	name, _, _ := strings.Cut(stem, "-")
	name = strings.NewReplacer("_", "-", ".", "-").Replace(strings.ToLower(name))

	x.mu.Lock()
	defer x.mu.Unlock()
	if x.wheels[name] == nil {
		x.wheels[name] = map[string][]byte{}
	}
	x.wheels[name][stem+"-"+tag+".whl"] = wheel
}

// serve sends a wheel, or without a file name the list of a project's wheels.
func (x *Index) serve(w http.ResponseWriter, r *http.Request) {
	x.mu.Lock()
	wheels := maps.Clone(x.wheels[r.PathValue("project")])
	user, password, _ := r.BasicAuth()
	allowed := x.password == "" || (user == x.user && password == x.password)
	x.mu.Unlock()

	file := r.PathValue("file")
	switch {
	case !allowed:
		w.Header().Set("WWW-Authenticate", `Basic realm="index"`)
		w.WriteHeader(http.StatusUnauthorized)
	case wheels[file] != nil:
		w.Header().Set("Content-Type", "application/octet-stream")
		_, _ = w.Write(wheels[file]) // the client may be gone
	case wheels != nil && file == "":
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintln(w, "<!DOCTYPE html>")
		for _, name := range slices.Sorted(maps.Keys(wheels)) {
			fmt.Fprintf(w, "<a href=\"%s#sha256=%s\">%[1]s</a>\n", name, checksum(wheels[name]))
		}
	default:
		http.NotFound(w, r)
	}
}

// record returns the lines of a wheel's RECORD file.
func record(files Files) string {
	var lines strings.Builder
	for _, name := range slices.Sorted(maps.Keys(files)) {
		sum := sha256.Sum256([]byte(files[name]))
		fmt.Fprintf(&lines, "%s,sha256=%s,%d\n", name, base64.RawURLEncoding.EncodeToString(sum[:]), len(files[name]))
	}
	return lines.String()
}

func zipped(t testing.TB, files Files) []byte {
	t.Helper()
	var buffer bytes.Buffer
	archive := zip.NewWriter(&buffer)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		w, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store})
		check(t, err)
		_, err = w.Write([]byte(files[name]))
		check(t, err)
	}
	check(t, archive.Close())
	return buffer.Bytes()
}
