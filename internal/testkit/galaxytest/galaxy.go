// Package galaxytest provides local servers that ansible-galaxy and pip install from: a Galaxy server and a Python package index.
package galaxytest

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// Server has Galaxy's API: v3 for collections and v1 for roles. Its methods may be called concurrently.
type Server struct {
	// URL is the value for ANSIBLE_GALAXY_SERVER, or for url in a galaxy_server section.
	URL string

	t           testing.TB
	mu          sync.Mutex
	token       string
	onDownload  func(file string)
	updated     time.Time                     // ansible-galaxy caches the versions of a collection until this changes
	collections map[string]map[string]release // by name and version
	roles       map[string]map[string]release
	archives    map[string][]byte // by file name
}

type release struct {
	file         string
	dependencies map[string]string
}

// New starts an empty server, which stops when the test ends.
func New(t testing.TB) *Server {
	s := &Server{
		t: t, updated: time.Now().UTC(), archives: map[string][]byte{},
		collections: map[string]map[string]release{}, roles: map[string]map[string]release{},
	}
	mux := http.NewServeMux()
	for pattern, answer := range map[string]func(*http.Request) any{
		"/api/{$}": s.apiRoot,
		"/api/v3/collections/{namespace}/{name}/{$}":                    s.collection,
		"/api/v3/collections/{namespace}/{name}/versions/{$}":           s.collectionVersions,
		"/api/v3/collections/{namespace}/{name}/versions/{version}/{$}": s.collectionVersion,
		"/api/v1/roles/{$}":               s.findRole,
		"/api/v1/roles/{id}/versions/{$}": s.roleVersions,
	} {
		mux.HandleFunc("GET "+pattern, s.private(s.api(answer)))
	}
	mux.HandleFunc("GET /collections/{file}", s.private(s.download))
	mux.HandleFunc("GET /roles/{file}", s.download) // ansible-galaxy sends no token for the archive of a role
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	s.URL = server.URL
	return s
}

// Env returns the environment variables that make this the only server of ansible-galaxy. They include the token.
func (s *Server) Env() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	env := []string{"ANSIBLE_GALAXY_SERVER=" + s.URL}
	if s.token == "" {
		return env
	}
	return append(env, "ANSIBLE_GALAXY_SERVER_LIST=test", "ANSIBLE_GALAXY_SERVER_TEST_URL="+s.URL, "ANSIBLE_GALAXY_SERVER_TEST_TOKEN="+s.token)
}

// RequireToken makes the server refuse requests without the token, except those for archives of roles.
func (s *Server) RequireToken(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.token = token
}

// OnDownload calls f before each archive is sent, so that a test can count or delay downloads. A nil f ends that.
func (s *Server) OnDownload(f func(file string)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.onDownload = f
}

// PublishCollection adds a version of the collection NAMESPACE.NAME. The dependencies map names to version ranges.
// Publishing a version again replaces its archive and the advertised checksum.
func (s *Server) PublishCollection(name, version string, dependencies map[string]string, files Files) {
	s.t.Helper()
	if dependencies == nil {
		dependencies = map[string]string{}
	}
	file := strings.Replace(name, ".", "-", 1) + "-" + version + ".tar.gz"
	s.publish(s.collections, name, version, release{file, dependencies}, collectionArchive(s.t, name, version, dependencies, files))
}

// PublishInstalled publishes the collection in dir with the name, version and dependencies of its MANIFEST.json.
func (s *Server) PublishInstalled(dir string) {
	s.t.Helper()
	files := ReadDir(s.t, dir)
	var manifest struct {
		Info struct {
			Namespace, Name, Version string
			Dependencies             map[string]string
		} `json:"collection_info"`
	}
	if err := json.Unmarshal([]byte(files["MANIFEST.json"]), &manifest); err != nil {
		s.t.Fatalf("reading MANIFEST.json in %s: %v", dir, err)
	}
	info := manifest.Info
	s.PublishCollection(info.Namespace+"."+info.Name, info.Version, info.Dependencies, files)
}

// PublishRole adds or replaces a version of the role OWNER.NAME. A role without meta/main.yml gets one.
func (s *Server) PublishRole(name, version string, files Files) {
	s.t.Helper()
	top := name + "-" + version
	content := Files{top + "/meta/main.yml": "dependencies: []\n"}
	for path, text := range files {
		content[top+"/"+path] = text
	}
	s.publish(s.roles, name, version, release{file: top + ".tar.gz"}, tarball(s.t, content))
}

func (s *Server) publish(kind map[string]map[string]release, name, version string, r release, archive []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if kind[name] == nil {
		kind[name] = map[string]release{}
	}
	kind[name][version] = r
	s.archives[r.file] = archive
	s.updated = s.updated.Add(time.Second)
}

func (s *Server) private(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		token := s.token
		s.mu.Unlock()
		if token != "" && r.Header.Get("Authorization") != "Token "+token {
			http.Error(w, `{"errors": [{"code": "not_authenticated", "title": "The token is missing or wrong."}]}`, http.StatusUnauthorized)
			return
		}
		next(w, r)
	}
}

// api calls answer with the mutex held, and sends its result as JSON. A nil result means "not found".
func (s *Server) api(answer func(*http.Request) any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		body := answer(r)
		s.mu.Unlock()
		if body == nil {
			http.Error(w, `{"errors": [{"code": "not_found", "title": "Not found."}]}`, http.StatusNotFound)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(body) // the client may be gone
	}
}

func (s *Server) download(w http.ResponseWriter, r *http.Request) {
	file := r.PathValue("file")
	s.mu.Lock()
	archive, notify := s.archives[file], s.onDownload
	s.mu.Unlock()
	if archive == nil {
		http.NotFound(w, r)
		return
	}
	if notify != nil {
		notify(file)
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(archive)))
	_, _ = w.Write(archive) // the client may be gone
}

type object = map[string]any

func (s *Server) apiRoot(*http.Request) any {
	return object{"available_versions": object{"v1": "v1/", "v3": "v3/"}}
}

func (s *Server) requested(r *http.Request) map[string]release {
	return s.collections[r.PathValue("namespace")+"."+r.PathValue("name")]
}

func (s *Server) collection(r *http.Request) any {
	if s.requested(r) == nil {
		return nil
	}
	return object{"namespace": r.PathValue("namespace"), "name": r.PathValue("name"), "updated_at": s.updated}
}

func (s *Server) collectionVersions(r *http.Request) any {
	var list []object
	for _, version := range slices.Sorted(maps.Keys(s.requested(r))) {
		list = append(list, object{"version": version, "href": r.URL.Path + version + "/"})
	}
	if list == nil {
		return nil
	}
	return object{"meta": object{"count": len(list)}, "links": object{"next": nil}, "data": list}
}

func (s *Server) collectionVersion(r *http.Request) any {
	found, ok := s.requested(r)[r.PathValue("version")]
	if !ok {
		return nil
	}
	return object{
		"href":         r.URL.Path,
		"namespace":    object{"name": r.PathValue("namespace")},
		"collection":   object{"name": r.PathValue("name")},
		"version":      r.PathValue("version"),
		"download_url": s.URL + "/collections/" + found.file,
		"artifact":     object{"filename": found.file, "sha256": checksum(s.archives[found.file])},
		"metadata":     object{"dependencies": found.dependencies},
	}
}

// findRole uses the full name of a role as its id.
func (s *Server) findRole(r *http.Request) any {
	query := r.URL.Query()
	name := query.Get("owner__username") + "." + query.Get("name")
	results := []object{}
	if s.roles[name] != nil {
		results = append(results, object{"id": name, "name": query.Get("name")})
	}
	return object{"results": results}
}

func (s *Server) roleVersions(r *http.Request) any {
	versions := s.roles[r.PathValue("id")]
	results := []object{}
	for _, version := range slices.Sorted(maps.Keys(versions)) {
		results = append(results, object{"name": version, "download_url": s.URL + "/roles/" + versions[version].file})
	}
	return object{"results": results}
}
