package sites

import (
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"volant/hostagent/undo/usage"
	"volant/internal/lazyregexp"
)

// Bounds of the configuration that is read for one web server.
const (
	maxFiles     = 1000
	maxFileBytes = 256 << 10
)

var (
	nginxToken = lazyregexp.New(`#.*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[;{}]|(?:\$\{\w+\}|[^\s;{}])+`)
	plainName  = lazyregexp.New(`^[A-Za-z0-9][\w.-]*$`)
)

func read(file string) string {
	target, _ := filepath.EvalSymlinks(file) // after an error, nothing is read
	return string(usage.Head(target, maxFileBytes))
}

// listeningOn returns the site of a PORT or ADDRESS:PORT. Anything else gives the port 0.
func listeningOn(text string) Site {
	address, port, err := net.SplitHostPort(text)
	if err != nil {
		port = text
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return Site{}
	}
	return Site{Address: address, Port: uint16(number), TLS: number == 443}
}

// nginxReader collects the servers of the http block.
type nginxReader struct {
	dir    string
	files  int
	blocks []string // that are open
	// sockets and name are those of the open server.
	sockets []Site
	name    string
	sites   []Site
}

func nginxSites(dir string) []Site {
	r := nginxReader{dir: dir}
	r.include("nginx.conf")
	return r.sites
}

func (r *nginxReader) include(pattern string) {
	if !filepath.IsAbs(pattern) {
		pattern = filepath.Join(r.dir, pattern)
	}
	files, _ := filepath.Glob(pattern) // a malformed one matches nothing
	for _, file := range files {
		if r.files++; r.files <= maxFiles {
			r.parse(file)
		}
	}
}

func (r *nginxReader) parse(file string) {
	var words []string
	for _, token := range nginxToken.FindAllString(read(file), -1) {
		switch token[0] {
		case '#':
			continue
		case '{':
			r.blocks = append(r.blocks, strings.Join(words, " "))
		case '}':
			if r.inServer() {
				r.endServer(file)
			}
			r.blocks = r.blocks[:max(len(r.blocks)-1, 0)]
		case ';':
			r.directive(words)
		default:
			words = append(words, strings.Trim(token, `"'`))
			continue
		}
		words = nil
	}
}

func (r *nginxReader) inServer() bool { return slices.Equal(r.blocks, []string{"http", "server"}) }

func (r *nginxReader) directive(words []string) {
	switch {
	case len(words) < 2:
	case words[0] == "include":
		r.include(words[1])
	case !r.inServer():
	case words[0] == "listen":
		s := listeningOn(words[1])
		s.TLS = s.TLS || slices.Contains(words, "ssl")
		if slices.Contains(words, "proxy_protocol") || slices.Contains(words, "quic") {
			s.Port = 0
		}
		r.sockets = append(r.sockets, s)
	case words[0] == "server_name":
		for _, name := range words[1:] {
			if name = strings.TrimPrefix(name, "."); r.name == "" && plainName.MatchString(name) {
				r.name = name
			}
		}
	}
}

func (r *nginxReader) endServer(file string) {
	if len(r.sockets) == 0 {
		r.sockets = []Site{{Port: 80}}
	}
	for _, s := range r.sockets {
		s.Name = r.name
		s.File = file
		r.sites = append(r.sites, s)
	}
	r.sockets = nil
	r.name = ""
}

// apacheSites returns the virtual hosts in the directories that distributions include.
func apacheSites(dir string) (list []Site) {
	var files []string
	for _, sub := range []string{"sites-enabled", "conf.d", "vhosts.d"} {
		found, _ := filepath.Glob(filepath.Join(dir, sub, "*.conf")) // the pattern is valid
		files = append(files, found...)
	}

	for _, file := range files[:min(len(files), maxFiles)] {
		var s Site
		for line := range strings.Lines(strings.ToLower(read(file))) {
			words := strings.FieldsFunc(line, func(c rune) bool { return c <= ' ' || c == '>' || c == '"' })
			switch {
			case slices.Equal(words, []string{"</virtualhost"}):
				s.File = file
				list = append(list, s)
			case len(words) < 2:
			case words[0] == "<virtualhost":
				s = listeningOn(words[1])
			case words[0] == "servername" && plainName.MatchString(words[1]):
				s.Name = words[1]
			case words[0] == "sslengine":
				s.TLS = words[1] == "on"
			}
		}
	}
	return list
}
